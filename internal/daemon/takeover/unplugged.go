package takeover

import (
	"slices"
	"time"
)

// A bridge with guests keeps its carrier when its cable fails, so the agent does not notice that outside clients are
// no longer served. This file tells the history, and changes nothing else: the guests may still be using the VIP.

// noteUnplugged looks for such a bridge among a group's networks. Neither sign would do alone. The other machines may
// merely be off, and spanning tree may have another path than the port without a carrier.
func (h *Watcher) noteUnplugged(w *watch, peerSilence time.Duration) {
	i := slices.IndexFunc(w.segments, func(s *segment) bool {
		return s.cable != "" && s.evidence() == lost && !h.links.state(s.cable).Carrier
	})
	if i < 0 {
		w.clearUnplugged()
		return
	}
	if w.unplugged {
		return
	}
	s := w.segments[i]
	attached := s.answered // up to [auditInterval] before the failure, if the hosts were in contact
	if !h.isSeparate(s.segmentKey) {
		attached = later(attached, time.Now().Add(-peerSilence))
	}
	w.unplugged = true
	w.SetUnplugged(s.cable+" has no carrier, and no other machine answers on "+s.link, attached)
}

func (w *watch) clearUnplugged() {
	if w.unplugged {
		w.unplugged = false
		w.SetUnplugged("", time.Time{})
	}
}
