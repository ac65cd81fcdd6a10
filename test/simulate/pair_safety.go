package simulate

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// The promises of a pair that are judged at any moment. Those that further faults would excuse are in pair_procedures.go.

func (p *pairing) noteSplit() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.split = p.split || p.available
}

// isSplit reports whether both hosts may hold.
func (p *pairing) isSplit() bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.split
}

// healTime is how long two holders may remain after the hosts have met.
func (w *world) healTime() time.Duration { return 2 * w.detect }

// inspectSplit ends the exemption of a split once nothing has disturbed the hosts for long enough. The caller holds
// w.mu of the default group.
func (w *world) inspectSplit() {
	if !w.pairing.isSplit() {
		return
	}
	w.census.mu.Lock()
	troubled := w.census.troubled
	w.census.mu.Unlock()
	if min(time.Since(troubled), w.network.unchangedFor()) <= w.healTime() {
		return
	}
	w.pairing.mu.Lock()
	w.pairing.split = false
	w.pairing.mu.Unlock()
	w.judgeHealed()
	for _, g := range w.groups {
		g.mu.Lock()
		g.judgeHealed()
		g.mu.Unlock()
	}
}

// judgeHealed checks that a group which had two holders has one at most. The caller holds w.mu.
func (w *world) judgeHealed() {
	if w.doubled {
		w.doubled = false
		w.judgeLocked(invSplitHeals, len(w.openLocked()) <= 1).
			orFail("both hosts hold, %s after they have met", w.healTime())
	}
}

// openLocked returns the hosts whose gate is open. The caller holds w.mu.
func (w *world) openLocked() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return !h.kernel.isOpen(h.clock.now()) })
}

func (w *world) open() []*host {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.openLocked()
}

// setUnmet records whether a host has had no way to meet its peer or to take over, and returns the earlier value.
func (p *pairing) setUnmet(h *host, unmet bool) (was bool) {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	was, p.unmet[h] = p.unmet[h], unmet
	return was
}

// noteContact records that two machines have a connection.
func (p *pairing) noteContact(a, b *host) {
	p.setUnmet(a, false)
	p.setUnmet(b, false)
}

// checkMayFence is called when the agent of h is told to switch a machine off.
func (w *world) checkMayFence(h *host) {
	if w.pairing.wanted() != pair.Fence {
		return
	}
	w.pairing.mu.Lock()
	unmet := w.pairing.unmet[h]
	w.pairing.mu.Unlock()
	w.judge(invStartedFencesNobody, !unmet).
		orFail("%s has neither met its peer nor taken over since its start, and fences it", h.name)
}
