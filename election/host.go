package election

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/beat"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/store"
)

// localHost is what all groups on this host share: identity, port, heartbeats and membership of the cluster. It is also
// the [role] of the default group, with which it starts and stops.
type localHost struct {
	cluster   *Node // of the default group; its log carries the state of the cluster
	groups    *groups
	identity  *ownIdentity
	port      *link.Port
	beat      *beat.Beat
	roster    *roster
	bootstrap *bootstrap
	openStore func(url string) (store.Register, error) // see Config.Store

	removed atomic.Int64 // the [lease.Instant] of the last call of noteRemoved; 0 if none
	leaving atomic.Bool  // see [joiner.Leave]
}

func (h *localHost) load() { h.cluster.PKI.access.formerly = h.cluster.store.Removed() }

func (h *localHost) run(ctx context.Context, g *errgroup.Group, routes *router) {
	n := h.cluster
	g.Go(func() error { h.roster.keepPromoting(ctx); return nil })
	g.Go(func() error { return serve(ctx, n.peers.port.Unauthenticated(), routes.uncertified) })
	n.background.Go(h.takeBeats)
	// These write to the disk, which may hang, so Run must not wait for them.
	n.background.Go(func() { n.PKI.keep(ctx) })
	n.background.Go(func() { h.bootstrap.run(ctx) })
	n.background.Go(func() { n.keepClaimed(ctx) })
}

func (h *localHost) close() {
	h.beat.Close()
	h.port.Close()
}

// removeData removes the identity first: a host that has its identity does not start without the logs of its groups.
func (h *localHost) removeData() error {
	if err := h.cluster.store.Remove(); err != nil {
		return err
	}
	return h.groups.removeLogs()
}

// mayVote gives a second host no vote before there is a third voter, unless the operator wants a pair.
func (h *localHost) mayVote(waiting []raft.ServerID) []raft.ServerID {
	if n := h.cluster; !n.settings.Load().Pair && n.isPair(append(n.view.Voters(), waiting...)) {
		return nil
	}
	return waiting
}

func (h *localHost) witness() cluster.Witness { return h.cluster.Witness.defined() }

func (*localHost) paused(id datadir.Identity) bool { return id.Paused }

// setPaused also covers the groups that do not run now, which cannot record a pause themselves.
func (h *localHost) setPaused(id *datadir.Identity, paused bool) {
	id.Paused = paused
	for _, g := range slices.DeleteFunc(slices.Clone(id.Begun), h.groups.isOpen) {
		setPausedIn(id, g, paused)
	}
}

// reportedGroups never returns nil, which would stand for a version without groups.
func (h *localHost) reportedGroups() []string {
	return append([]string{}, h.cluster.settings.Load().Groups...)
}
