package simulate

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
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
		w.judgeLocked(invReleaseFirst, !h.unreleased).unless(exUrgentStop, s.Orders.Urgent).unless(exFailedStop, h.tenure().hasFailed).
			orFail("%s has stopped its service cleanly, and hands over without saying so: it will be fenced", h.name)
	}
}

// inspectRelease checks that a leader without a successor records a clean stop, and that a host without a lease
// begins to stop its service. The caller holds w.mu.
func (w *world) inspectRelease(d *vipd) {
	h, s := d.host, d.agent.State()
	alone := s.Search.Alone && s.Lease.Leading && s.Health.Excluded != "" && d.hasStoppedCleanly()
	w.judgeDuty(invReleaseAlone, h, &d.releasing, alone, !h.unreleased, releaseTime).
		orFail("%s leads and has stopped its service cleanly, and does not say so: it will be fenced", h.name)
	deposed := d.script.hasStarted() && !s.Lease.Held && !h.kernel.isOpen(h.clock.now())
	runs := d.script.up && d.script.running == "" && !s.Hook.Running
	w.judgeDuty(invServiceStops, h, &d.stoppingService, deposed, !runs, h.grace()+2*time.Second).unless(exHooksDetached, d.script.detached).
		orFail("%s has no lease, and keeps its service running", h.name)
}

// checkFence checks that a member which answers and has stopped everything is not fenced. The decision is a question and
// a reservation old. A member that fences for the leader has not made it.
func (d *vipd) checkFence(e hooks.Event) {
	by, w := d.host, d.host.world
	h := w.named(e.OldHolder)
	if h == nil || d.agent == nil || !d.agent.State().Fencing.Running {
		return
	}
	age, members, running := 3*w.detect+3*time.Second, d.node.Status().Members, h.machine().session()
	needless := running != nil && h.hasAnswered(by, age) && h.hasBeenIdle(age)
	if needless {
		id := running.node.Status().ID
		needless = slices.ContainsFunc(members, func(m cluster.MemberStatus) bool { return m.ID == id })
	}
	if !d.process.dead.Load() {
		w.judge(invNoNeedlessFence, !needless).unless(exUnverifiedStop, slices.ContainsFunc(h.machine().parts(), (*host).hasUnverifiedStop)).
			orFail("%s fences %s, which answers and has stopped everything", by.name, h.name)
	}
}

// hasBeenIdle reports whether nothing of the group of h has run on its machine for so long, under any name.
func (h *host) hasBeenIdle(long time.Duration) bool {
	return !slices.ContainsFunc(h.machine().parts(), func(part *host) bool {
		t := part.tenure()
		_, same := shared(t.provides, h.tenure().provides)
		return (part == h || same || part.isOrphan()) && (time.Since(t.busy) <= long || part.runningItem() != "") // it may have begun since the last inspection
	})
}

// hasUnverifiedStop reports whether the host may have held, and its daemon has no way to find out that all has stopped.
func (h *host) hasUnverifiedStop() bool {
	return h.isOrphan() || h.tenure().doubted && h.scripts.notify.fails.Load()
}

// checkGroupEnd checks that a group which ends while its daemon runs on has tried to stop its service. The
// caller holds w.mu.
func (w *world) checkGroupEnd(d *vipd, err error) {
	if err != nil && d.agent != nil && !d.process.dead.Load() && d.script.hasStarted() {
		w.judgeLocked(invGroupEndStops, !d.script.up).unless(exUrgentStop, d.agent.State().Orders.Urgent).
			orFail("%s: the group has ended, and its service runs on: %v", d.host.name, err)
	}
}

// fenceHost cuts the power of a host, as a fence hook that asks the hypervisor does. Delayed actions
// of the host then have no effect. vipd only ever switches off. Here the host starts again sooner than any operator would
// start it, to provoke races, unless [Profile.StaysOff] or its [bmc] says otherwise.
func (w *world) fenceHost(name string) {
	h := w.named(name)
	if h == nil {
		return
	}
	w.mu.Lock()
	h.unreleased = false
	w.mu.Unlock()
	if h.parent != nil {
		h.parent.world.fenceHost(name)
		return
	}
	w.mu.Lock()
	h.fenced = w.profile.StaysOff || h.scripts.device.staysOff.Load()
	w.totals.Fencings++
	w.mu.Unlock()
	w.powerCycle(h, "is fenced")
	if off := len(w.fencedHosts()); w.profile.StaysOff {
		w.judge(invFenceKeepsQuorum, 2*off < len(w.hosts)).orFail("%d of %d hosts are fenced", off, len(w.hosts))
	}
}

// powerCycle switches a machine off, and on again a while later.
func (w *world) powerCycle(h *host, how string) {
	w.mu.Lock()
	h.down = true
	w.mu.Unlock()
	h.cutPower(how)
	off := w.random.upTo(2 * w.detect)
	w.running.Go(func() {
		time.Sleep(off)
		w.mu.Lock()
		h.down = false
		w.mu.Unlock()
		h.boot()
	})
}
