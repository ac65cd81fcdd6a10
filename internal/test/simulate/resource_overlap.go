package simulate

import (
	"slices"
	"strings"
	"time"
)

// tenure is what has happened on a host since vipd last started a unit or resource there. world.mu guards it.
type tenure struct {
	starter    *process // that has started it, or the one that `vipd restart` has put in its place
	handedOver bool     // the starter has given up its lease in a switchover
	urgent     bool     // it was told not to wait for the stop
	stopFailed bool     // the stop of a unit has failed
}

// noteHandOver records that a host begins a switchover. The caller holds world.mu.
func (h *host) noteHandOver(d *vipd) {
	if h.tenure.starter == d.process && h.kernel.isOpen(h.clock.now()) {
		h.tenure.handedOver, h.tenure.urgent = true, d.agent.State().Orders.Urgent
	}
}

// runsItem reports whether systemd or the agent has anything left of a unit or OCF resource, with whichever parameters.
func (h *host) runsItem(name string) bool {
	return !h.units.systemd.Peek(name).Stopped() ||
		slices.ContainsFunc(h.resources.agents.Running(), func(id string) bool { return strings.HasPrefix(id, name+":") })
}

// checkRunsOnce is called when vipd starts a unit or OCF resource. Nothing else starts one but an operator, so each overlap
// that vipd causes begins here. The caller holds w.mu.
func (w *world) checkRunsOnce(d *vipd, name string) {
	h := d.host
	for _, o := range w.hosts {
		runs := o != h && o.runsItem(name)
		if !runs && (o == h || o != w.lastStarter[name]) {
			continue
		}
		unfenced, silent := !h.settings.Fences(), time.Since(o.resources.shaky[h]) <= 3*w.detect
		w.judgeLocked(invResourceRunsOnce, !runs).
			unless(exStartedByHand, o.isStartedByHand(name)).
			unless(exRenamedGroup, o.neverFenced).
			unless(exUnfencedFailover, unfenced && !o.tenure.handedOver).
			unless(exStalled, unfenced && h.isStalled()).
			unless(exStopLast, o.settings.StopLast).
			unless(exUrgentStop, unfenced && o.tenure.urgent).
			unless(exFailedUnitStop, unfenced && o.tenure.stopFailed && slices.Contains(o.unitNames(), name)).
			unless(exUnreportedStop, unfenced && name == o.resource().Name && silent).
			orFail("%s starts %s, which runs on %s", h.name, name, o.name)
	}
	h.tenure, w.lastStarter[name] = tenure{starter: d.process}, h
	h.byHand.Delete(name)
}

func (h *host) isStartedByHand(name string) bool {
	_, started := h.byHand.Load(name)
	return started
}
