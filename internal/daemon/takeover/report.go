package takeover

import (
	"context"
	"slices"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// This file tells operators and the peer what the host's loop has found: what a takeover waits for, and what would
// prevent one. The loop publishes a snapshot after each step, so that readers never wait for its probes.

// findings are what the last step has found for others to read.
type findings struct {
	waits      diag.Diagnostic      // what a takeover waits for; the zero value if none is due
	unanswered []diag.Diagnostic    // VIPs for which the silent peer answers only ARP
	unchecked  []diag.Diagnostic    // warnings that a host cannot test the VIPs or its own network
	obstacles  []hostreport.Problem // why this host would not take over if its peer crashed now
}

// publish replaces the findings, and tells the peer what this host sees.
func (h *Watcher) publish(f facts, waits diag.Diagnostic) {
	name := h.File().Node.Name
	found := findings{waits: waits, unanswered: h.unanswered(f.Status)}
	h.search.wouldFence = f.Mode == pair.Fence && wouldFence(f)
	for i, g := range f.groups {
		err := forecast(f, g)
		h.watches[i].blocked = err != nil
		hasHolder := g.Holds || g.PeerLeads || f.OneWay
		if err != nil && hasHolder && f.Silent < f.detect {
			d := diag.CannotTakeOver(name, err.Error(), hint.Of(err))
			found.obstacles = append(found.obstacles, hostreport.Problem{Diagnostic: d, Effect: hostreport.NoHold, Groups: []string{g.Name}})
		}
	}
	sight := h.sight(f.Status)
	if h.expectsProbes(f.Mode, sight.Blind) {
		found.unchecked = append(found.unchecked, diag.PairWithoutCheck(name))
	}
	if h.expectsProbes(f.Mode, f.Theirs.Blind) && f.Silent < f.detect {
		found.unchecked = append(found.unchecked, diag.PairWithoutCheck(f.Peer.Name))
	}
	if sight.Unsure {
		found.unchecked = append(found.unchecked, diag.PairWithoutReference(name))
	}
	if f.Theirs.Unsure && f.Silent < f.detect {
		found.unchecked = append(found.unchecked, diag.PairWithoutReference(f.Peer.Name))
	}
	h.found.Store(&found)
	h.Votes.Tell(sight)
}

// unanswered returns a diagnostic for each group whose holder no longer answers this host's pings on some network.
func (h *Watcher) unanswered(s pair.Status) (all []diag.Diagnostic) {
	for _, w := range h.probed(s) {
		if i := slices.IndexFunc(w.probes, func(p *probe) bool { return p.service.unanswered >= vip.Questions }); i >= 0 {
			all = append(all, diag.PeerDropsIP(s.Peer.Name, w.probes[i].vips[0]))
		}
	}
	return all
}

// expectsProbes reports whether the file suggests that the probes work for one of some groups. Behind a load balancer or
// in a cloud they cannot, and nothing can be done about a warning.
func (h *Watcher) expectsProbes(mode pair.Mode, groups []string) bool {
	return mode == pair.Available && slices.ContainsFunc(h.watches, func(w *watch) bool {
		return slices.Contains(groups, w.status.Name) && !config.IsUnchecked(w.cfg)
	})
}

func (h *Watcher) diagnose() []diag.Diagnostic {
	found := h.found.Load()
	if found == nil {
		return nil
	}
	if found.waits.Code != "" && h.stillWaits() {
		return slices.Concat(found.unanswered, []diag.Diagnostic{found.waits}, found.unchecked)
	}
	return slices.Clone(found.unchecked)
}

// stillWaits reports false as soon as the peer is back or this host has taken over, which the next step may notice later.
func (h *Watcher) stillWaits() bool {
	s := h.Votes.Status()
	return len(s.Lacks) > 0 && facts{Status: s, detect: h.Detect()}.isApart()
}

// Obstacles returns what would keep this host from taking over, for its readiness report.
func (h *Watcher) Obstacles(context.Context) []hostreport.Problem {
	if found := h.found.Load(); found != nil {
		return found.obstacles
	}
	return nil
}

// awaitOff is the decision of a host that does not fence its peer now.
func awaitOff(peer string, c fencer.Case, verdict fencer.Verdict) decision {
	d := decision{asksDevice: true}
	switch verdict {
	case fencer.Needless:
		d.waits = diag.NothingToStart(peer)
	case fencer.Unmet:
		d.waits = diag.AwaitsPeerAfterStart(peer)
		d.blocked = errUnmet
	case fencer.Unhealthy:
		d.waits = diag.AwaitsHealth(peer)
	case fencer.CutOff:
		d.waits = diag.AwaitsNetwork(peer, errCutOff.Error())
		d.blocked = errCutOff
	case fencer.Targeted:
		d.waits = diag.AwaitsOff(peer, "a fence of this host may still take effect")
	case fencer.NoDevice:
		d.waits = diag.TakeoverFailed(peer, "its fence has failed: "+hint.Text(c.Device))
	case fencer.Returning:
		d.waits = diag.AwaitsReturn(peer)
	case fencer.NoOrder:
		d.waits = diag.AwaitsOff(peer, "the two have not agreed on who fences first")
	case fencer.NoTurn:
		d.waits = diag.AwaitsTurnToFence(peer, c.Contest.Turn())
	case fencer.Due:
	}
	return d
}
