package simulate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

// units are the systemd units of a host in one group. world.mu guards the fields but systemd.
type units struct {
	systemd     systemdtest.Host
	harmed      bool          // a unit has died or was broken, and vipd has not stopped the units since
	broken      bool          // a unit fails to start
	stuck       bool          // the stop of a unit leaves processes behind
	hung        bool          // a unit has hung, and was not killed since
	touched     time.Time     // when an operator last did something to a unit
	unmanaged   bool          // `vipd service unmanage` has been given, and no resume has succeeded since
	leftAlone   time.Time     // when it has succeeded; zero once a resume has begun
	warmUp      time.Duration // how long after its start the server opens its port
	listensFrom time.Time     // when it does so after its last start
	duties      [3]duty       // to keep each of unitNames in the right state
}

// unitNames returns all units that the file of h may list. A reload adds and removes the last.
func (h *host) unitNames() []string {
	group := cmp.Or(h.settings.Group, "default")
	return []string{group + "-data.service", group + "-app.service", group + "-extra.service"}
}

// services returns the units in the file of h.
func (h *host) services() (all []config.Service) {
	names := h.unitNames()
	if !h.world.profile.Units || h.settings.Node.Witness {
		return nil
	}
	if !h.edited.Load() {
		names = names[:2]
	}
	if h.world.profile.OCF {
		all = append(all, services.Of(h.resource()))
	}
	for _, name := range names {
		all = append(all, h.withLiveness(services.Default(name)))
	}
	return all
}

// unitCalls is systemd as one daemon sees it. A dead daemon has no effect on it.
type unitCalls struct {
	*systemdtest.Host
	vipd *vipd
}

// Start checks that only a holder starts units.
func (c unitCalls) Start(ctx context.Context, unit string) error {
	d, h := c.vipd, c.vipd.host
	d.process.pass()
	if d.process.dead.Load() {
		return errDead
	}
	w := h.world
	w.mu.Lock()
	w.timeline.add(h.name, "starts %s", unit)
	w.totals.UnitStarts++
	closed := h.kernel.closedFor(h.clock.now())
	w.judgeLocked(invUnitNeedsLease, closed <= w.tolerance()).unlessStalled(h).orFail("%s starts %s, and its gate has been closed for %s", h.name, unit, closed)
	if first := h.unitNames()[0]; unit != first && !isRoaming(unit) {
		w.judgeLocked(invUnitStartOrder, c.Peek(first).Running()).unless(exUnitsTouched, !h.units.quiet()).orFail("%s starts %s before %s", h.name, unit, first)
	}
	w.checkPlaceAtJob(h, unit, true)
	w.checkItemStart(d, unit)
	w.mu.Unlock()
	h.openPort(unit)
	return h.systemdOf(unit).Start(ctx, unit)
}

// Stop checks the order of the stops.
func (c unitCalls) Stop(ctx context.Context, unit string, _ ...string) error {
	d, h := c.vipd, c.vipd.host
	d.process.pass()
	if d.process.dead.Load() {
		return errDead
	}
	names, ran := h.unitNames(), h.runsItem(unit)
	h.world.mu.Lock()
	if ran {
		h.world.timeline.add(h.name, "stops %s", unit)
		h.note(func(t *tenure) { t.busy = time.Now() }) // there may have been no inspection since its start
		if h.units.unmanaged {
			h.world.judgeLocked(invUnmanagedStays, h.units.leftAlone.IsZero()).unless(exUnitRemoved, unit == names[2]).
				orFail("%s stops %s, which is unmanaged", h.name, unit)
		}
		h.world.checkPlaceAtJob(h, unit, false)
		c.checkNotHung(unit)
	}
	if ran && unit == names[0] {
		h.world.judgeLocked(invUnitStopOrder, c.Peek(names[1]).Stopped()).unless(exUnitsTouched, !h.units.quiet()).
			orFail("%s stops %s before %s", h.name, unit, names[1])
	}
	h.world.mu.Unlock()
	err := h.systemdOf(unit).Stop(ctx, unit)
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	if err != nil && !d.process.dead.Load() && !errors.Is(ctx.Err(), context.Canceled) {
		h.note((*tenure).failStop)
	}
	if unit == names[0] && d.agent.State().Hook.Role != agent.Master {
		h.units.harmed = h.units.broken || h.units.stuck || h.resources.faulty
	}
	return err
}

// unitActionTime is how long an operator's action on a unit lasts at most.
const unitActionTime = 3 * time.Second

// quiet reports whether only vipd has decided the state of the units.
func (u *units) quiet() bool { return !u.harmed && !u.justTouched() }

// justTouched reports whether an operator's action on a unit may be in progress.
func (u *units) justTouched() bool { return time.Since(u.touched) <= unitActionTime }

// checkUnit runs the check of a unit. It may fail only after a real failure: administration moves nothing.
func (d *vipd) checkUnit(ctx context.Context, probe health.Own) error {
	h := d.host
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	err := probe.Try(ctx)
	if ctx.Err() == nil && !d.process.dead.Load() && !h.units.harmed {
		h.world.judgeLocked(invUnitCheckIsTrue, err == nil).orFail("%s: the check of %s fails, and no unit has failed: %v", h.name, probe.What, err)
	}
	return err
}

// unitRuns returns a resource or unit that vipd has left running on h, or "". The caller holds world.mu.
func (h *host) unitRuns() string {
	if h.units.justTouched() && len(h.resources.agents.Running()) == 0 {
		return ""
	}
	return h.runningItem()
}

// runningItem returns a resource or unit that runs on h, or "".
func (h *host) runningItem() string {
	if ids := h.resources.agents.Running(); len(ids) > 0 {
		return ids[0]
	}
	for _, name := range h.unitNames() {
		if h.runsItem(name) {
			return name
		}
	}
	return ""
}

// inspectUnits checks that the units of an undisturbed host run exactly while it reports its service as up.
// The caller holds w.mu.
func (w *world) inspectUnits(h *host) {
	d, u := h.daemon, &h.units
	if !w.profile.Units || d == nil || !d.ready.Load() || !d.settings.Load().RunsService() {
		clear(u.duties[:])
		return
	}
	state := d.agent.State()
	up := state.Holding(time.Now()).Service == cluster.ServiceUp && state.Service.Checking
	standby := !u.unmanaged && state.Hook.Role != agent.Master && state.Hook.Role != "" && !state.Hook.Running && state.Warmup.Until.IsZero()
	if slices.ContainsFunc(w.hosts, func(o *host) bool { return o.resources.faulty || o.hasFailedStop() || o.units.stuck }) {
		u.touched = time.Now() // the units may wait for another item
	}
	for i, name := range h.unitNames() {
		listed := slices.ContainsFunc(d.settings.Load().Services, func(s config.Service) bool { return s.Unit == name })
		s := u.systemd.Peek(name)
		right := !(up && !s.Running() || standby && !s.Stopped())
		w.judgeDuty(invUnitsFollowRole, h, &u.duties[i], listed && (up || standby), right, unitActionTime).
			unless(exUnitsTouched, time.Since(u.touched) <= unitActionTime+w.tolerance()).
			orFail("%s is %s, and %s stays %s", h.name, state.Hook.Role, name, s)
	}
}

// onUnit returns a fault that does something to a unit of a host, mostly of the holder.
func onUnit(what string, harms bool, do func(n *nemesis, h *host, unit string)) func(*nemesis) {
	return func(n *nemesis) {
		h := n.host()
		if d := n.serving(true); d != nil && n.rng.in(2) {
			h = d.host
		}
		unit := pick(n.rng, h.unitNames()[:2])
		n.mu.Lock()
		defer n.mu.Unlock()
		if h.units.justTouched() && !harms {
			return // two commands at once may add up to a failure
		}
		n.timeline.add(h.name, "%s %s", unit, what)
		h.units.touched, h.units.harmed = time.Now(), h.units.harmed || harms
		do(n, h, unit)
	}
}

// unitFaults are the failures of units, and what administrators do to them.
var unitFaults = map[string]func(*nemesis){
	"unit dies":      onUnit("dies", true, func(_ *nemesis, h *host, unit string) { h.units.systemd.Crash(unit, false) }),
	"unit hangs":     onUnit("or the next one hangs", true, func(_ *nemesis, h *host, _ string) { h.hangUnit() }),
	"unit is full":   fillServer,
	"unit restarted": onUnit("is restarted", false, func(_ *nemesis, h *host, unit string) { h.units.systemd.Restart(unit) }),
	"unit started": onUnit("is started by hand", false, func(_ *nemesis, h *host, unit string) {
		if !h.units.systemd.Peek(unit).Running() {
			h.byHand.Store(unit, true)
		}
		h.units.systemd.Queue(unit, true)
	}),
	"unit crashes": onUnit("crashes, and systemd restarts it", false, func(_ *nemesis, h *host, unit string) {
		s := h.units.systemd.Peek(unit)
		if s.Restarts >= 4 || h.mayStartUnits() { // a crash loop or a failed start
			h.units.harmed = true
		}
		h.units.systemd.Crash(unit, true)
	}),
	"unit upgraded": onUnit("is stopped by its upgrade", false, func(n *nemesis, h *host, unit string) {
		if !h.mayStartUnits() && h.units.systemd.Peek(unit).Running() {
			h.units.systemd.Upgrade(unit, n.rng.between(time.Second/2, unitActionTime/2))
		}
	}),
	"systemd re-executed": onUnit("loses its systemd", false, func(n *nemesis, h *host, _ string) {
		h.units.systemd.Reexec(n.rng.upTo(time.Second / 2))
	}),
	"unit does not stop": onUnit("leaves processes behind", true, func(n *nemesis, h *host, unit string) {
		h.units.stuck = true
		h.units.systemd.Leave(unit, systemd.Remains{Process: 4711})
		n.later(n.commandSpan(), func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			h.unstickUnits()
		})
	}),
	"unit does not start": onUnit("does not start", true, func(_ *nemesis, h *host, unit string) {
		h.units.broken = true
		h.units.systemd.Break(unit, true)
		h.units.systemd.Crash(unit, true)
	}),
}

// mayStartUnits reports whether the daemon of h may be starting its units. The caller holds world.mu.
func (h *host) mayStartUnits() bool {
	d := h.daemon
	return d == nil || !d.ready.Load() || !d.agent.State().Service.Checking
}

// unstickUnits ends the processes that a stop has left or would leave. The caller holds world.mu.
func (h *host) unstickUnits() {
	if !h.units.stuck {
		return
	}
	h.units.stuck, h.units.touched = false, time.Now()
	for _, name := range h.unitNames() {
		h.units.systemd.Clean(name)
	}
}

// repairUnits ends the faults of the units. The caller holds world.mu.
func (h *host) repairUnits() {
	h.unstickUnits()
	h.units.broken, h.resources.faulty = false, false
	for _, action := range []string{"start", "stop", "monitor"} {
		h.resources.agents.Break(action, ocftest.None)
	}
	for _, name := range h.unitNames() {
		h.units.systemd.Break(name, false)
		h.units.systemd.Thaw(name)
	}
}

// withUnits returns p with the key services, and with the given faults of units.
func (p Profile) withUnits(kinds ...string) Profile {
	p.Units = true
	for _, kind := range kinds {
		p.Weight[kind] = 2
	}
	return p
}
