package simulate

import (
	"slices"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/hooks"
)

// The invariants in this file say when a host may be fenced, and when its service may outlive its lease.

// lasts reports, once, that a condition has been true for longer than limit on an undisturbed host. since
// belongs to the condition. The caller holds w.mu.
func (w *world) lasts(h *host, since *time.Time, condition bool, limit time.Duration) bool {
	switch {
	case !condition:
		*since = time.Time{}
	case since.IsZero():
		*since = time.Now()
	case min(time.Since(*since), time.Since(h.disturbed)) > limit+w.tolerance():
		*since = time.Time{}
		return true
	}
	return false
}

// owesRelease reports whether this daemon has held and stopped its service cleanly, and has not said so. The
// caller holds world.mu.
func (d *vipd) owesRelease() bool {
	h, s := d.host, d.agent.State()
	stopped := d.script.down() && d.script.running == "" && !s.Hook.Running && s.Hook.Err == "" && s.Hook.Wanted == s.Hook.Role
	return d.bound && h.needsFencing && s.Policy.Fence && stopped && !h.kernel.has(h.clock.now()) && !s.Addresses.Bound
}

// checkServiceAtHandOver checks that a host which hands over has tried to stop its service, and does not leave
// itself to be fenced after a clean stop. The caller holds w.mu.
func (w *world) checkServiceAtHandOver(d *vipd) {
	if d.agent == nil {
		return
	}
	h, s := d.host, d.agent.State()
	if d.script.up && !s.Policy.StopLast && !s.Orders.Urgent && !d.script.detached {
		w.failLocked("%s hands over, and its service runs", h.name)
	}
	if d.owesRelease() && !s.Orders.Urgent && !s.Policy.StopLast && !d.script.failedSinceStart {
		w.failLocked("%s has stopped its service cleanly, and hands over without saying so: it will be fenced", h.name)
	}
}

// forgetFencing allows the cluster to forget whom to fence once no running daemon has the group. The caller holds w.mu.
func (w *world) forgetFencing() {
	if w.vips != nil && !slices.ContainsFunc(w.aliveLocked(), func(d *vipd) bool { return !d.agent.State().Policy.Bare }) {
		for _, h := range w.hosts {
			h.needsFencing = false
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
	if w.lasts(h, &d.unreleased, d.owesRelease() && s.Search.Alone && s.Lease.Leading && s.Health.Excluded != "", 3*time.Second) {
		w.failLocked("%s leads and has stopped its service cleanly, and does not say so: it will be fenced", h.name)
	}
	runs := d.script.up && d.script.running == "" && !d.script.detached && !s.Hook.Running && !h.kernel.isOpen(h.clock.now())
	if w.lasts(h, &d.overstays, runs && !s.Lease.Held, h.grace()+2*time.Second) {
		w.failLocked("%s has no lease, and keeps its service running", h.name)
	}
}

// checkFence checks that a host whose release is on record is not fenced. Another group may ask for that
// while the groups change. The caller holds w.mu.
func (w *world) checkFence(by *host, e hooks.Event) {
	if h := w.named(e.OldHolder); h != nil && w.vips == nil && h.released != 0 && h.released < e.Term && h.daemon != nil && h.resources.failed.Load() == 0 {
		w.failLocked("%s fences %s, which has stopped its service cleanly in term %d", by.name, h.name, h.released)
	}
}

// checkGroupEnd checks that a group which ends while its daemon runs on has tried to stop its service. The
// caller holds w.mu.
func (w *world) checkGroupEnd(d *vipd, err error) {
	if err != nil && d.agent != nil && !d.process.dead.Load() && d.script.up && !d.agent.State().Orders.Urgent && d.script.last == string(agent.Master) {
		w.failLocked("%s: the group has ended, and its service runs on: %v", d.host.name, err)
	}
}
