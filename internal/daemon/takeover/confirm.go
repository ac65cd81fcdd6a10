package takeover

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// Two commands of an operator cause a takeover, in which this host declares itself the keeper of the pair's votes:
// `vipd confirm-stopped` and `vipd service start`. Both go through [decide], which refuses if the peer still answers
// for a VIP. They run beside the host's loop, and so make their own observations.

// electionTime is how long a confirmation waits for the groups' leaders, on top of a few detect.
const electionTime = 5 * time.Second

// Confirm takes an operator's word that neither vipd nor a service runs on a member, given by name or ID. Confirm does
// nothing unless the member is this host's peer, and cannot elect this host. It succeeds only if all groups then have a
// leader.
func (h *Watcher) Confirm(ctx context.Context, member string) error {
	s := h.Votes.Status()
	isPeer := s.Mode != "" && (member == s.Peer.Name || member == s.Peer.ID)
	inContact := s.Active && s.Silent < h.Detect()/2 && !s.OneWay
	if !isPeer || inContact {
		return nil
	}
	if len(s.Lacks) == 0 { // this host has all votes, and may only lack proof that the service has stopped
		h.Fencer.Confirmed(s)
		return nil
	}
	if !wait.Sleep(ctx, h.Detect()) { // a gate outlives its daemon
		return context.Cause(ctx)
	}
	// The takeover comes before the fencer is told. If the peer still answers for a VIP, the command fails here, and
	// the operator's word must not remain as proof that the peer is off.
	if _, err := h.obey(ctx, s, confirmed); err != nil {
		return err
	}
	h.Fencer.Confirmed(s)
	return h.awaitLeaders(ctx)
}

// TakeOverIdle takes over from a silent peer in the mode available, which a host with a stopped service does not do by
// itself. After a failure, the caller finds no leader.
func (h *Watcher) TakeOverIdle(ctx context.Context) {
	s := h.Votes.Status()
	if s.Mode == "" || h.isLed() {
		return
	}
	if tookOver, _ := h.obey(ctx, s, started); tookOver {
		_ = h.awaitLeaders(ctx)
	}
}

// obey takes over if [decide] allows that on an order, and the peer has not been in contact since the status s.
func (h *Watcher) obey(ctx context.Context, s pair.Status, o order) (tookOver bool, _ error) {
	f := New(h.Config).lookOnce(ctx) // with observations of its own, since the loop may be fencing
	f.order = o
	d := decide(f)
	switch {
	case ctx.Err() != nil:
		return false, context.Cause(ctx)
	case d.action != takeOver:
		return false, d.blocked
	}
	err := h.Votes.TakeOver(s.Contact, d.reason)
	return err == nil, err
}

func (h *Watcher) isLed() bool {
	return !slices.ContainsFunc(h.Groups(), func(g *Watched) bool { return !g.Led() })
}

func (h *Watcher) awaitLeaders(ctx context.Context) error {
	detect := h.Detect()
	ctx, cancel := context.WithTimeout(ctx, electionTime+4*detect)
	defer cancel()
	for !h.isLed() {
		if !wait.Sleep(ctx, detect/50) {
			return hint.New("this host has taken over, but does not lead every group yet", "see `vipd status`")
		}
	}
	return nil
}

// lookOnce returns the facts that an order depends on: the state of the links, and for which groups the peer answers.
func (h *Watcher) lookOnce(ctx context.Context) facts {
	s := h.Votes.Status()
	h.refresh(s, 0)
	found := h.findPeer(ctx, s)
	f := facts{Status: s, detect: h.Detect()}
	for _, w := range h.watches {
		g := groupFacts{Seat: w.status, linkDown: w.linkDown, peer: absent}
		if slices.Contains(found, w) {
			g.peer = seen
		}
		f.groups = append(f.groups, g)
	}
	return f
}

// findPeer returns the groups for which the peer answers in the first round in which it answers at all.
func (h *Watcher) findPeer(ctx context.Context, s pair.Status) []*watch {
	if s.OneWay { // the peer says what it holds
		return nil
	}
	a := asker{Watcher: h, peerMACs: s.PeerMACs, urgent: true}
	probed := slices.DeleteFunc(slices.Clone(h.watches), func(w *watch) bool { return !w.canProbe(s) })
	h.search.doubtful = true // so that no group stands for another
	for range vip.Questions {
		if found := h.lookAll(ctx, a, s, probed); len(found) > 0 {
			return found
		}
	}
	return nil
}
