package takeover

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// electionTime is how long a confirmation waits for the groups' leaders, on top of a few detect.
const electionTime = 5 * time.Second

// Confirm takes an operator's word that neither vipd nor a service runs on a member, given by name or ID. It does nothing
// unless that is this host's peer, and cannot elect this host. It succeeds only if all groups then have a leader.
func (h *Host) Confirm(ctx context.Context, member string) error {
	s := h.Votes.Status()
	isPeer := s.Mode != "" && (member == s.Peer.Name || member == s.Peer.ID)
	inContact := s.Active && s.Silent < h.Detect()/2 && !s.OneWay
	if !isPeer || inContact {
		return nil
	}
	if len(s.Lacks) == 0 {
		h.Fencer.Confirmed(s)
		return nil
	}
	if !wait.Sleep(ctx, h.Detect()) { // a gate outlives its daemon
		return context.Cause(ctx)
	}
	if err := h.takeVacant(ctx, s, "an operator confirmed that it is off"); err != nil {
		return err
	}
	h.Fencer.Confirmed(s)
	return h.awaitLeaders(ctx)
}

// TakeOverIdle takes over from a silent peer in the mode available, which a host with a stopped service does not do by
// itself. After a failure, the caller finds no leader.
func (h *Host) TakeOverIdle(ctx context.Context) {
	s := h.Votes.Status()
	if s.Mode != pair.Available || s.Silent < h.Detect() || h.isLed() {
		return
	}
	if err := h.takeVacant(ctx, s, "did not answer for the VIPs"); err == nil {
		_ = h.awaitLeaders(ctx)
	}
}

func (h *Host) takeVacant(ctx context.Context, s pair.Status, why string) error {
	if err := New(h.Config).checkVacant(ctx); err != nil { // with observations of its own, since the loop may be fencing
		return err
	}
	return h.Votes.TakeOver(s.Contact, s.Peer.Name+" was silent, and "+why)
}

func (h *Host) isLed() bool {
	return !slices.ContainsFunc(h.Groups(), func(g *Group) bool { return !g.Led() })
}

func (h *Host) awaitLeaders(ctx context.Context) error {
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

// checkVacant returns an error if the peer still serves, or if this host could not.
func (h *Host) checkVacant(ctx context.Context) error {
	s := h.Votes.Status()
	h.refresh(s, 0)
	isAttached := slices.ContainsFunc(h.watches, func(w *watch) bool { return w.linkDown == nil })
	if len(h.watches) > 0 && !isAttached {
		down := h.watches[0].linkDown
		return hint.New("this host cannot take over: "+down.Error(), hint.Of(down))
	}
	if h.seesPeer(ctx, s) {
		return hint.New(s.Peer.Name+" still answers for a VIP",
			"switch it off and repeat the command, or let the two hosts reach each other on the port of vipd (TCP)")
	}
	return context.Cause(ctx)
}

func (h *Host) seesPeer(ctx context.Context, s pair.Status) bool {
	if s.OneWay {
		return len(s.Theirs.Holds) > 0
	}
	a := asker{Host: h, peerMACs: s.PeerMACs, urgent: true}
	probed := slices.DeleteFunc(slices.Clone(h.watches), func(w *watch) bool { return !w.canProbe(s) })
	h.search.doubtful = true // so that no group stands for another
	for range vip.Questions {
		if len(h.lookAll(ctx, a, s, probed)) > 0 {
			return true
		}
	}
	return false
}
