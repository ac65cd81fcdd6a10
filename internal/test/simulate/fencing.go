package simulate

import (
	"slices"
	"time"

	"github.com/vipd/vipd/hooks"
)

// The invariants in this file say when a host may be fenced, and when its service may outlive its lease.

// releaseTime is how long a leader may take to record a clean stop.
const releaseTime = 3 * time.Second

// hasStoppedCleanly reports whether this daemon has held with fencing, and has stopped its service cleanly. The
// caller holds world.mu.
func (d *vipd) hasStoppedCleanly() bool {
	h, s := d.host, d.agent.State()
	stopped := d.script.down() && d.script.running == "" && !s.Hook.Running && s.Hook.Err == "" && s.Hook.Wanted == s.Hook.Role
	return d.bound && s.Policy.Fence && stopped && !h.kernel.has(h.clock.now()) && !s.Addresses.Bound
}

// checkServiceAtHandOver checks that a host which hands over has tried to stop its service, and does not leave
// itself to be fenced after a clean stop. The caller holds w.mu.
func (w *world) checkServiceAtHandOver(d *vipd) {
	if d.agent == nil {
		return
	}
	h, s := d.host, d.agent.State()
	if d.script.hasStarted() {
		w.judgeLocked(invStoppedFirst, !d.script.up).unless(exStopLast, s.Policy.StopLast).unless(exUrgentStop, s.Orders.Urgent).
			unless(exHooksDetached, d.script.detached).orFail("%s hands over, and its service runs", h.name)
	}
	if d.hasStoppedCleanly() {
		w.judgeLocked(invReleaseFirst, !h.needsFencing).unless(exUrgentStop, s.Orders.Urgent).unless(exFailedHook, d.script.failedSinceStart).
			orFail("%s has stopped its service cleanly, and hands over without saying so: it will be fenced", h.name)
	}
}

// forgetFencing allows the cluster to forget whom to fence once no running daemon has the group, see
// [exRenamedGroup]. The caller holds w.mu.
func (w *world) forgetFencing() {
	if w.vips != nil && !slices.ContainsFunc(w.aliveLocked(), func(d *vipd) bool { return !d.agent.State().Policy.Bare }) {
		for _, h := range w.hosts {
			h.needsFencing, h.neverFenced = false, h.neverFenced || h.needsFencing
		}
	}
}

// inspectRelease checks that a leader without a successor records a clean stop, and that a host without a lease
// begins to stop its service. The caller holds w.mu.
func (w *world) inspectRelease(d *vipd) {
	h, s := d.host, d.agent.State()
	if s.Lease.Held {
		w.forgetFencing()
	}
	alone := s.Search.Alone && s.Lease.Leading && s.Health.Excluded != "" && d.hasStoppedCleanly()
	w.judgeDuty(invReleaseAlone, h, &d.releasing, alone, !h.needsFencing, releaseTime).
		orFail("%s leads and has stopped its service cleanly, and does not say so: it will be fenced", h.name)
	deposed := d.script.hasStarted() && !s.Lease.Held && !h.kernel.isOpen(h.clock.now())
	runs := d.script.up && d.script.running == "" && !s.Hook.Running
	w.judgeDuty(invServiceStops, h, &d.stoppingService, deposed, !runs, h.grace()+2*time.Second).unless(exHooksDetached, d.script.detached).
		orFail("%s has no lease, and keeps its service running", h.name)
}

// checkFence checks that a host whose release is on record is not fenced. The caller holds w.mu.
func (w *world) checkFence(by *host, e hooks.Event) {
	if h := w.named(e.OldHolder); h != nil {
		w.judgeLocked(invNoNeedlessFence, h.released == 0 || h.released >= e.Term).
			unless(exUnrecordedRelease, h.daemon == nil).unless(exFailedStopFenced, h.resources.failed.Load() != 0).
			orFail("%s fences %s, which has stopped its service cleanly in term %d", by.name, h.name, h.released)
	}
}

// checkGroupEnd checks that a group which ends while its daemon runs on has tried to stop its service. The
// caller holds w.mu.
func (w *world) checkGroupEnd(d *vipd, err error) {
	if err != nil && d.agent != nil && !d.process.dead.Load() && d.script.hasStarted() {
		w.judgeLocked(invGroupEndStops, !d.script.up).unless(exUrgentStop, d.agent.State().Orders.Urgent).
			orFail("%s: the group has ended, and its service runs on: %v", d.host.name, err)
	}
}
