package simulate

import "slices"

// The invariants in this file say that nothing starts while it runs on another host. Nothing else starts anything but
// an operator, so each overlap that vipd causes begins at one of these checks. The caller of each holds w.mu.

// checkItemStart is called when vipd starts a unit or OCF resource.
func (w *world) checkItemStart(d *vipd, name string) {
	h := d.host
	w.checkNotHalted(h)
	w.checkArmed(h)
	last := w.census.replaceStarter(name, h)
	for _, o := range h.otherMachines() {
		if runs := o.runsItem(name) && (!isRoaming(name) || o.parent == nil); runs || o == last {
			w.judgeOverlap(invResourceRunsOnce, d, o.starterOf(name), name, runs).orFail("%s starts %s, which runs on %s", h.name, name, o.name)
		}
	}
	if isRoaming(name) {
		h.machine().roaming.starter.Store(h)
	}
	h.note(func(t *tenure) { t.begin(d.process) })
	h.byHand.Delete(name)
}

// checkServiceStart is called when a MASTER hook begins. Groups with a VIP in common have the same service. Behind a
// closed gate the hook comes late, and the VIPs may have changed since.
func (w *world) checkServiceStart(d *vipd) {
	h, vips := d.host, d.host.provides()
	w.checkNotHalted(h)
	w.checkArmed(h)
	var last []*host
	for _, a := range vips {
		last = append(last, w.census.replaceStarter(a, h))
	}
	for _, o := range append(h.otherMachines(), h.machine().parts()...) {
		t := o.tenure()
		a, same := shared(t.provides, vips)
		runs := t.service && (o.world == w || same && h.kernel.isOpen(h.clock.now()))
		switch {
		case o == h || !runs && !slices.Contains(last, o):
		case o.world == w:
			w.judgeOverlap(invServiceRunsOnce, d, o, "", runs).orFail("%s starts the service, which runs on %s", h.name, o.name)
		default:
			w.judgeRegrouping(d, o, runs).orFail("%s starts the service of %s before %s has stopped it", h.label(), a, o.label())
		}
	}
	h.note(func(t *tenure) {
		t.begin(d.process)
		t.service, t.provides, t.stopTried = true, vips, false
	})
}

// judgeRegrouping judges the start of a service that o has run in another group. A running daemon must try to stop it
// first. On the same machine, the new group then takes over what is left.
func (w *world) judgeRegrouping(d *vipd, o *host, runs bool) judgement {
	i, t := invOldGroupStops, o.tenure()
	if slices.Contains(d.host.provides(), noAddress) {
		i = invSingletonRunsOnce
	}
	switch {
	case !runs || !t.stopTried && !t.starter.dead.Load():
		return w.judgeLocked(i, !runs).unless(exSplitPair, w.pairing.isSplit())
	case o.machine() == d.host.machine():
		o.note((*tenure).endService)
		return judgement{}
	}
	return w.judgeOverlap(i, d, o, "", runs)
}

// judgeOverlap judges a start by d of something that runs on o, or has last run there. item is empty for the service.
func (w *world) judgeOverlap(i *invariant, d *vipd, o *host, item string, runs bool) judgement {
	h, t := d.host, o.tenure()
	unfenced, known := !h.fences(), !isRoaming(item) && d.mustKnowFailedStop(o)
	if known && unfenced {
		i = invFailedStopBlocks
	} else if unfenced && t.wasBlocking {
		w.upheld(invFailedStopBlocks)
	}
	return w.judgeLocked(i, !runs).
		unless(exFenceProceeds, h.settings.FenceProceeds).
		unless(exStalled, unfenced && h.isStalled()).
		unless(exFailedStopLapses, unfenced && !t.failed.IsZero() && o.mayCountAsCrashed(h)).
		unless(exSignOfEnd, unfenced && item == "" && t.hasFailed && o.hasSignOfEnd()).
		unless(exStopLast, o.settings.StopLast).
		unless(exStartedByHand, !known && o.isStartedByHand(item)).
		unless(exUnreportedStop, unfenced && !known && !t.failed.IsZero()).
		unless(exItemRegrouped, unfenced && isRoaming(item) && o.world != w).
		unless(exUnfencedFailover, unfenced && !known && !t.handedOver).
		unless(exUrgentStop, unfenced && !known && t.urgent)
}

// replaceStarter records who starts an item or the service of a VIP, and returns who did before.
func (c *census) replaceStarter(name string, h *host) (last *host) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, c.starters[name] = c.starters[name], h
	return last
}

func (h *host) isStartedByHand(name string) bool {
	_, started := h.byHand.Load(name)
	return started
}
