package takeover

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/vip/lan"
)

// This file turns the observations of the other files into [facts], the only input of the rules in decide.go and
// release.go. It sends no packet.

// facts collects what this host has observed.
func (h *Watcher) facts(s pair.Status) facts {
	f := facts{Status: s, detect: h.Detect(), misfit: h.File().PairMisfit(s.Mode)}
	if s.Mode == pair.Fence {
		h.Fencer.NoteNetwork(h.network(s))
		f.canFence = slices.ContainsFunc(h.Groups(), func(g *Watched) bool { return g.Active().Hooks.Agent != nil })
		f.fence = h.Fencer.PeerCase(s)
		f.proof = h.Fencer.Proof(s.Peer.ID)
	}
	f.peerIntends = h.intents.isPending(s.Lower)
	if !h.search.due.IsZero() {
		f.due = time.Since(h.search.due)
	}
	for _, w := range h.watches {
		f.groups = append(f.groups, h.groupFacts(w, s))
	}
	f.forsakenFor = min(s.Silent, time.Since(h.search.fenceExpected))
	f.resumedFor = time.Since(h.search.resumed)
	return f
}

func (h *Watcher) groupFacts(w *watch, s pair.Status) groupFacts {
	g := groupFacts{
		Seat:            w.status,
		wanted:          w.isWanted(s),
		peer:            h.sighting(w, s),
		missed:          w.misses > 0,
		hasUnknownOwner: slices.ContainsFunc(w.probes, (*probe).hasUnknownOwner),
		linkDown:        w.linkDown,
		downFor:         time.Since(w.downSince),
		network:         h.evidence(w, s),
		weakest:         w.weakest(),
		idle:            w.IsStopped() || (w.status.Holds && !w.status.Lacks && w.MayStart()),
		intactFor:       time.Since(w.troubled),
		quiet:           w.quiet,
		hasRival:        !w.rivalSince.IsZero() && w.misses == 0,
		wasCutOff:       w.rivalCutOff,
		releasedFor:     time.Since(w.released),
	}
	h.weighOffers(w, s, &g)
	if g.hasRival && time.Since(w.lastSeen) <= 2*lan.Timeout {
		g.rivalFor = w.lastSeen.Sub(w.rivalSince)
	}
	return g
}

// isWanted reports whether a takeover would gain this host anything in a group. An unhealthy host wants it as far as
// all_unhealthy lets it hold. A stopped service needs the votes for `vipd service start`.
func (w *watch) isWanted(s pair.Status) bool {
	if s.Mode != pair.Available && w.IsStopped() {
		return len(s.Lacks) > 0 && !s.Restarts
	}
	return w.status.Gains && (w.status.Healthy || !w.cfg.ReleaseUnwell) && !s.Restarts
}

// network sums up whether this host reaches the clients of any group, and since when.
func (h *Watcher) network(s pair.Status) fencer.Network {
	n := fencer.Network{CutOff: true, Troubled: h.stalled}
	for _, w := range h.watches {
		isLost := w.linkDown != nil || w.weakest() == lost
		if w.wasLost && s.Silent >= h.Detect()/2 {
			w.lostAt = time.Now()
		}
		w.wasLost = isLost
		if isLost || w.weakest() == fading {
			continue
		}
		n.CutOff = false
		if w.lostAt.After(n.Troubled) {
			n.Troubled = w.lostAt
		}
	}
	return n
}

// evidence says whether this host reaches the network of a group's clients. A host that has just started knows no machine
// whose silence would tell, and its switch port may not forward yet. In the mode available, where it would take over, it
// therefore counts as cut off until any machine has answered.
func (h *Watcher) evidence(w *watch, s pair.Status) evidence {
	if s.Mode == pair.Available && !h.hasMet && w.isUntried() {
		return lost
	}
	return w.evidence()
}
