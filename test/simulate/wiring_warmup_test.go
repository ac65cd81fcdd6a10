package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

var withFencedUnits = Profile{Nodes: 3, Units: true, Fenced: true}

func withPrepareHook(h *host) { h.settings.Hooks.Prepare = []string{"prepare"} }

// startInPrepareHook starts the first unit on h, as its prepare hook might, and returns a condition that it runs.
func (r *rig) startInPrepareHook(h *host) (runs func() bool) {
	r.t.Helper()
	r.within(time.Second, "the prepare hook runs", func() bool { return len(r.calls(prepare)) > 0 })
	unit := h.unitNames()[0]
	h.touchUnits()
	h.units.systemd.Queue(unit, true)
	runs = func() bool { return h.units.systemd.Peek(unit).Running() }
	r.within(time.Second, "the unit starts", runs)
	return runs
}

// prepareWithoutMove runs the prepare hook of h for a switchover that does not follow.
func (r *rig) prepareWithoutMove(h *host) {
	r.t.Helper()
	r.must(h.session().agent.Prepare(r.t.Context()))
}

func TestPrepareHookMayStartAUnit(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true}, func(r *rig) {
		r.prepareWithoutMove(r.vm2)
		r.throughout(3*time.Second, "the unit runs", r.startInPrepareHook(r.vm2))
	}, withPrepareHook)
}

func TestWarmupDoesNotDelayTheRetryOfAStopForWhichTheHolderWaits(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.strand(r.vm3)
		r.prepareWithoutMove(r.vm3)
		r.vm3.breakStop(ocftest.None)
		r.moveTo(r.vm2)
		r.awaitService(r.vm2)
	}, withPrepareHook)
}

func TestWarmupEndsWhenAnotherHostTakesOver(t *testing.T) {
	wired(t, withFencedUnits, func(r *rig) {
		r.prepareWithoutMove(r.vm3)
		r.startInPrepareHook(r.vm3)
		r.moveTo(r.vm2)
		if r.awaitService(r.vm2); r.fencings() > 0 {
			r.t.Errorf("a host was fenced: %+v", r.calls(fence))
		}
	}, withPrepareHook)
}

func TestWarmupEndsBeforeTheHolderFencesThatHost(t *testing.T) {
	wired(t, withFencedUnits, func(r *rig) {
		r.prepareWithoutMove(r.vm3)
		runs := r.startInPrepareHook(r.vm3)
		r.within(4*time.Second, "the unit stops", func() bool { return !runs() })
		r.throughout(3*time.Second, "vm1 serves, and fences nobody", func() bool { return r.vm1.isServing() && r.fencings() == 0 })
	}, withPrepareHook)
}

func TestSwitchoverCompletesAfterTheHolderHasEndedTheWarmup(t *testing.T) {
	const drain = 5 * time.Second
	wired(t, withFencedUnits, func(r *rig) {
		r.running.Go(func() { _, _ = r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2"}) })
		runs := r.startInPrepareHook(r.vm2)
		r.within(drain-time.Second, "the unit stops", func() bool { return !runs() })
		if r.awaitService(r.vm2); r.fencings() > 0 {
			r.t.Errorf("a host was fenced: %+v", r.calls(fence))
		}
	}, withPrepareHook, func(h *host) { h.settings.DrainTime = drain })
}
