package election

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/claims"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/dirtylog"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/heartbeat"
	"github.com/vipd/vipd/election/join"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/outdated"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/timing"
)

// localHost is what all nodes on this host share: identity, port, heartbeats and membership of the cluster. It is also
// the [role] of the default group, with which it starts and stops.
type localHost struct {
	shared   *group.Host
	peers    *rpc.Peers // of the default group, like the next two
	voter    *member.StoreVote
	handlers *atomic.Pointer[Handlers]

	pki           *pki.Certificates
	access        *rpc.Access
	detectChanger *timing.Changer
	joiner        *join.Joiner
	claims        *claims.Claims
	dirty         *dirtylog.Log
	port          *peerport.Port
	dial          peerport.Dialer // without a handshake
	beat          *heartbeat.Beat
	roster        *member.Roster
	outdated      *outdated.Watch
	bootstrap     *join.Bootstrap
	timing        *timing.Stepper
	marks         *restore.Marks
	pairing       *castingvote.Pairing
}

func (h *localHost) load() { h.access.LoadRemoved() }

func (h *localHost) run(ctx context.Context, g *errgroup.Group, background *sync.WaitGroup, routes *rpc.Router) {
	g.Go(func() error {
		h.roster.KeepPromoting(ctx)
		return nil
	})
	g.Go(func() error {
		h.detectChanger.CompleteDetectChanges(ctx)
		return nil
	})
	g.Go(func() error { return rpc.Serve(ctx, h.peers.Port.Unauthenticated(), routes.Uncertified) })
	g.Go(func() error { return h.marks.AwaitDivergence(ctx) })
	g.Go(func() error { return h.pairing.AwaitRewind(ctx) })
	background.Go(func() { h.marks.Keep(ctx) })
	background.Go(func() { h.pairing.Run(ctx) })
	background.Go(h.serveBeats)
	background.Go(func() { h.outdated.Run(ctx) })
	background.Go(func() { h.pki.Maintain(ctx) })
	background.Go(func() { h.bootstrap.Run(ctx) })
	background.Go(func() { h.claims.SyncLoop(ctx) })
	background.Go(func() { h.timing.Follow(ctx) })
	background.Go(func() { h.timing.KeepLongerTimeouts(ctx) })
}

func (h *localHost) close() {
	h.beat.Close()
	h.port.Close()
}

// removeData removes the identity first, because a host with an identity
// refuses to start without its groups' logs.
func (h *localHost) removeData() error {
	if err := h.shared.Identity.Store.Remove(); err != nil {
		return err
	}
	return h.shared.Groups.RemoveLogs()
}

// MayVote keeps a second host a non-voter until there is a third voter, unless
// the operator allows two voters. Nobody gets a vote beside a casting vote that has to go.
func (h *localHost) MayVote(waiting []raft.ServerID) []raft.ServerID {
	if n := h.shared.Cluster; n.HasOutgrownPair() || (!n.Settings.Load().Pair && n.IsPair(append(n.View.Voters(), waiting...))) {
		return nil
	}
	return waiting
}

func (h *localHost) Witness() cluster.Witness { return h.voter.Configured() }

func (*localHost) paused(id datadir.Identity) bool { return id.Paused }

// setPaused also covers the dormant groups, which cannot record a pause themselves. A group in this host's file is
// not dormant, even while it starts.
func (h *localHost) setPaused(id *datadir.Identity, paused bool) {
	id.Paused = paused
	for _, g := range id.Begun {
		if !h.shared.Groups.IsOpen(g) && !slices.Contains(h.ReportedGroups(), g.Name) {
			setPausedIn(id, g, paused)
		}
	}
}

// ReportedGroups never returns nil, which would stand for a version without groups.
func (h *localHost) ReportedGroups() []string {
	return append([]string{}, h.shared.Cluster.Settings.Load().Groups...)
}

// serveBeats serves batched heartbeats from other members until the port is
// closed.
func (h *localHost) serveBeats() {
	var serving sync.WaitGroup
	defer serving.Wait()
	for {
		conn, err := h.peers.Port.Beats().Accept()
		if err != nil {
			return
		}
		serving.Go(func() { h.beat.Serve(conn, peerport.PeerOf(conn).ID) })
	}
}
