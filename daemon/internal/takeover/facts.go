package takeover

import (
	"slices"
	"time"

	"github.com/vipd/vipd/daemon/internal/conf"
	"github.com/vipd/vipd/internal/lan"
	"github.com/vipd/vipd/internal/pair"
)

// facts collects what this host has observed.
func (h *Host) facts(s pair.Status) facts {
	f := facts{Status: s, detect: h.Detect(), misfit: conf.CheckPair(s.Mode, h.File())}
	if g := h.fencer(); g != nil {
		if device := g.Active().Hooks.Agent; device != nil { // a reload may have removed it
			f.canFence = true
			f.fenceTimeout = device.Timeout
		}
	}
	if !h.search.due.IsZero() {
		f.due = time.Since(h.search.due)
	}
	for _, w := range h.watches {
		f.groups = append(f.groups, h.groupFacts(w, s))
	}
	return f
}

func (h *Host) groupFacts(w *watch, s pair.Status) groupFacts {
	g := groupFacts{
		Group:       w.status,
		wanted:      w.isWanted(s),
		peer:        h.sighting(w, s),
		linkDown:    w.linkDown,
		downFor:     time.Since(w.downSince),
		network:     w.evidence(),
		hasGateway:  slices.ContainsFunc(w.segments, func(s *segment) bool { return s.gateway.IsValid() }),
		intactFor:   time.Since(w.troubled),
		quiet:       w.quiet,
		hasRival:    !w.rivalSince.IsZero() && w.misses == 0,
		wasCutOff:   w.rivalCutOff,
		offered:     w.isOffered(s),
		releasedFor: time.Since(w.released),
	}
	if g.hasRival && time.Since(w.lastSeen) <= 2*lan.Timeout {
		g.rivalFor = w.lastSeen.Sub(w.rivalSince)
	}
	return g
}

// isWanted is [groupFacts.wanted]. An unhealthy host wants a group as far as all_unhealthy lets it hold.
func (w *watch) isWanted(s pair.Status) bool {
	return w.status.Gains && (w.status.Healthy || !w.cfg.ReleaseUnwell) && !s.Restarts
}
