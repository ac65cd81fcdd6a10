package takeover

import (
	"slices"
	"time"
)

// A bridge with guests keeps its carrier when its cable fails, so the agent does not notice that outside clients are
// no longer served. This file tells the history, and changes nothing else: the guests may still be using the VIP.

// noteUnplugged looks for such a bridge among a group's networks. Neither sign would do alone. The other machines may
// merely be off, and spanning tree may have another path than the port without a carrier.
func (h *Host) noteUnplugged(w *watch) {
	i := slices.IndexFunc(w.segments, func(s *segment) bool {
		return s.cable != "" && s.evidence() == lost && !h.links.state(s.cable).Carrier
	})
	if i < 0 {
		w.setUnplugged(nil)
		return
	}
	w.setUnplugged(w.segments[i])
}

// setUnplugged reports a change; nil means that all networks work.
func (w *watch) setUnplugged(s *segment) {
	if s == w.unplugged {
		return
	}
	w.unplugged = s
	if s == nil {
		w.SetUnplugged("", time.Time{})
		return
	}
	w.SetUnplugged(s.cable+" has no carrier, and no other machine answers on "+s.link, s.answered)
}
