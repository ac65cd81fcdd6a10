package takeover

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// While the hosts are in contact, they test what a takeover would need. If they talk over another network than that of
// the clients, the standby also notices that the holder has lost the latter (Rule "cut off").

// audit makes one test that is due, and reports whether there was one. More tests in one step could delay a failover.
func (h *Watcher) audit(ctx context.Context, s pair.Status) bool {
	a := asker{Watcher: h, peerMACs: s.PeerMACs}
	for _, w := range h.watches {
		if w.linkDown != nil {
			continue
		}
		for _, p := range w.probes {
			p.segment.hearOf(s.Theirs.References[p.vips[0]])
		}
		for _, segment := range w.segments {
			if h.auditSegment(ctx, a, s, w, segment) {
				return true
			}
		}
		for _, p := range w.probes {
			if w.canProbe(s) && w.status.PeerLeads && time.Now().After(p.due) {
				h.auditProbe(ctx, a, w, p)
				return true
			}
		}
	}
	return false
}

// isSeparate reports whether a network can fail without the peer link.
func (h *Watcher) isSeparate(key segmentKey) bool { return key.link != h.links.toPeer }

// isOwn returns a test for the addresses of the pair.
func (h *Watcher) isOwn(s pair.Status) func(netip.Addr) bool {
	return func(ip netip.Addr) bool {
		isVIP := slices.ContainsFunc(h.File().Floating(), func(a vip.Address) bool { return a.Prefix.Addr() == ip })
		return isVIP || ip == addressOf(s.Peer)
	}
}

// auditSegment asks a reference, which is another machine on the network, or looks for more. The result says whether
// either was due. A holder counts as cut off only if the peer misses the holder, and the holder cannot reach the
// machine that the peer reaches.
func (h *Watcher) auditSegment(ctx context.Context, a asker, s pair.Status, w *watch, segment *segment) bool {
	if s.Mode == pair.Confirm && !h.isSeparate(segment.segmentKey) {
		return false
	}
	// The network is known to work only if the peer has been heard on it since the last request.
	if !h.isSeparate(segment.segmentKey) && s.Silent < time.Since(segment.asked) {
		segment.forgetDeparted(h.Network)
	}
	reference, missed := w.missedOn(segment.segmentKey, s)
	w.noteMissed(segment, missed)
	segment.expect(reference)
	interval := auditInterval
	switch {
	case segment.evidence() == fading:
		interval = 0
	case missed, w.cutOff == segment:
		interval = probeInterval(h.Detect())
	}
	switch {
	case len(segment.references) > 0 && time.Since(segment.asked) >= interval:
		segment.check(ctx, a)
		if missed && segment.evidence() == lost { // only this host's references may have failed
			segment.try(ctx, a, lan.Neighbour{Addr: reference})
		}
		// The verdict comes last, because an answer from the peer's reference may just have cleared the misses.
		if missed && h.isLostAlone(segment, w.missedSince[segment], time.Now()) {
			h.cutOff(s, segment)
		}
	case time.Now().After(segment.nextSurvey):
		segment.survey(ctx, a, h.isOwn(s))
	default:
		return false
	}
	return true
}

// isLostAlone reports whether this host reaches nobody on a segment, while its peer says that it reaches somebody
// there, but not this host. The peer has said so from first to last.
//
// If this host has had an answer since the first time, the peer misses this host for another cause, such as isolated
// ports. The last machine may then merely have left the network, so the peer gets the time to notice the departure.
func (h *Watcher) isLostAlone(s *segment, first, last time.Time) bool {
	betweenChecks := time.Second + max(probeInterval(h.Detect()), time.Duration(len(h.watches))*packetGap)
	peerWouldKnow := last.Sub(s.answered) > 2*betweenChecks+(vip.Questions+1)*lan.Timeout
	return s.evidence() == lost && (s.answered.Before(first) || peerWouldKnow)
}

// references returns [pair.Sight.References].
func (h *Watcher) references() map[netip.Addr][]netip.Addr {
	all := make(map[netip.Addr][]netip.Addr)
	for _, w := range h.watches {
		for _, p := range w.probes {
			if len(p.segment.references) > 0 {
				all[p.vips[0]] = slices.SortedFunc(slices.Values(p.segment.references), netip.Addr.Compare)
			}
		}
	}
	return all
}

// noteMissed keeps the time since which [watch.missedOn] has been true.
func (w *watch) noteMissed(s *segment, missed bool) {
	if !missed {
		delete(w.missedSince, s)
	} else if w.missedSince[s].IsZero() {
		w.missedSince[s] = time.Now()
	}
}

// missedOn reports whether the peer gets no answer for a VIP that this host holds on a segment, and from whom it gets one.
func (w *watch) missedOn(key segmentKey, s pair.Status) (reference netip.Addr, missed bool) {
	for _, p := range w.probes {
		for ip, reference := range s.Theirs.Misses {
			if w.status.Holds && p.segmentKey == key && slices.Contains(p.vips, ip) {
				return reference, true
			}
		}
	}
	return netip.Addr{}, false
}

// auditProbe tests whether this standby sees the holder answer.
func (h *Watcher) auditProbe(ctx context.Context, a asker, w *watch, p *probe) {
	interval := auditInterval
	if h.isSeparate(p.segmentKey) {
		interval = max(2*probeInterval(h.Detect()), time.Duration(len(h.watches))*packetGap)
	}
	segment := p.segment
	switch answered := p.look(ctx, a, nil, interceptionTime); {
	case answered:
		w.blind = false
		segment.hasWorked = true
		segment.forgetDeparted(h.Network)
		if w.cutOff == segment {
			w.clearCutOff()
		}
	case p.misses < vip.Questions:
		interval = 0
	case !h.peerServes(ctx, w): // a leader that has not bound the VIPs cannot answer
		p.misses = 0
		interval = time.Second
	case !p.everSeen && p.misses < doubtfulQuestions:
		interval = packetGap
	default:
		isUntried := h.isSeparate(p.segmentKey) && !segment.hasWorked // the switch port may not forward yet
		if isUntried {
			segment.expect(segment.router)
		}
		segment.check(ctx, a)
		// A host that reaches nobody there has a fault of its own, and cannot know whether probes would work.
		missesOthers := segment.evidence() == lost || segment.evidence() == fading
		w.blind = !p.everSeen && !missesOthers && h.links.check(p.link, false) == nil
		if (p.everSeen || isUntried) && h.isSeparate(p.segmentKey) && segment.evidence() == lost {
			w.setCutOff(segment, segment.answered)
		}
	}
	p.due = time.Now().Add(interval)
}

func (*Watcher) peerServes(ctx context.Context, w *watch) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*lan.Timeout)
	defer cancel()
	return w.Served(ctx)
}

// cutOff makes this host hand over the groups that its peer misses on a segment.
func (h *Watcher) cutOff(s pair.Status, segment *segment) {
	for _, w := range h.watches {
		if _, missed := w.missedOn(segment.segmentKey, s); missed {
			w.setCutOff(segment, later(segment.answered, s.LastAnswer))
		}
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// setCutOff says from which segment this host is cut off, and when it was last known to be attached.
func (w *watch) setCutOff(from *segment, attached time.Time) {
	if w.cutOff == from {
		return
	}
	w.cutOff = from
	w.SetCutOff(hint.New("no other machine answers on "+from.link, "check the switch port and the VLAN"), attached)
}

func (w *watch) clearCutOff() {
	if w.cutOff == nil {
		return
	}
	w.cutOff = nil
	w.SetCutOff(nil, time.Time{})
}

// sight returns what the peer should know.
func (h *Watcher) sight(s pair.Status) (sight pair.Sight) {
	sight.Rank = s.Rank
	if s.Silent < h.Detect()/4 || !s.RankIsKnown { // a silent peer goes by the old one
		sight.Rank = fencer.RankOf(h.File())
	}
	sight.ServicePorts = h.servicePorts()
	sight.References = h.references()
	sight.Bids = h.bids(s)
	for _, w := range h.watches {
		sight.CutOff = sight.CutOff || w.wasCutOff(h.Detect())
		if !w.status.PeerLeads {
			continue
		}
		sight.Unsure = sight.Unsure || (s.Mode == pair.Fence && w.lacksReference())
		if w.blind && len(w.probes) > 0 && w.linkDown == nil && w.cutOff == nil {
			sight.Blind = append(sight.Blind, w.status.Name)
		}
		for _, p := range w.probes {
			segment := p.segment
			if !h.isSeparate(p.segmentKey) || p.misses < vip.Questions || segment.evidence() != reachable || s.Silent >= h.Detect() {
				continue
			}
			if sight.Misses == nil {
				sight.Misses = make(map[netip.Addr]netip.Addr)
			}
			sight.Misses[p.vips[0]] = segment.references[0]
			sight.LastAnswer = later(sight.LastAnswer, p.answered)
		}
	}
	return sight
}
