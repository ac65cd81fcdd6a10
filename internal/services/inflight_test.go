package services

import (
	"context"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

// cancelStart calls Start with a context that ends after a second.
func cancelStart(t *testing.T, m *Manager) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if began := time.Now(); m.Start(ctx) == nil || time.Since(began) != time.Second {
		t.Errorf("the start has succeeded, or has taken %v", time.Since(began))
	}
}

func TestCancelledStartOfAUnitEndsBeforeItsStop(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Slow("a", time.Minute)
		cancelStart(f.T, f.m)
		if got := f.m.StopTime(); got != 6*time.Minute-time.Second {
			f.Errorf("a stop may take %v", got)
		}
		go f.m.Stop(f.Context())
		f.wantJobs("start a")
		wantStates(f.T, f.m, states{"a": dirty.MayRun, "b": dirty.Stopped})
		time.Sleep(time.Minute)
		f.wantJobs("stop b", "stop a")
	})
}

func TestCancelledStartOfAResourceTimesOutBeforeItsStop(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.agents.Break("start", ocftest.Hangs)
		began := time.Now()
		cancelStart(r.T, r.Manager)
		if got := r.StopTime(); got != 5*ocftest.Timeout-time.Second {
			r.Errorf("a stop may take %v", got)
		}
		if r.expect(r.Stop(r.Context()), ""); time.Since(began) != ocftest.Timeout+ocftest.Step {
			r.Errorf("stopped after %v", time.Since(began))
		}
		r.calls("start a:/1", "stop a:/1")
	})
}

func TestKilledStartOfAResourceCountsUntilItsTimeout(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.agents.Break("start", ocftest.Hangs)
		go r.Start(r.Context())
		time.Sleep(ocftest.Timeout / 4)
		r.crash()
		if time.Sleep(ocftest.Step); r.Busy() {
			r.Error("the start outlives the manager")
		}
		r.boot(disks("a:/1"))
		time.AfterFunc(ocftest.Timeout/2, func() { r.agents.Set("a:/1", true) }) // what the agent has left behind comes up
		r.expect(r.Stop(r.Context()), "")
		if r.agents.Load() != nil {
			r.Errorf("the records are %v", r.agents.Load())
		}
		r.crash()
		if time.Sleep(time.Minute); r.agents.Running() != nil {
			r.Error("it runs after its stop")
		}
	})
}

func TestFinishedStartOfAResourceDelaysNoStop(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.crash()
		r.boot(nil)
		began := time.Now()
		if r.expect(r.Stop(r.Context()), ""); time.Since(began) > ocftest.Timeout/2 {
			r.Errorf("stopped after %v", time.Since(began))
		}
	})
}

func TestStartInFlightKeepsAUnitFromCountingAsStopped(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Queue("stubborn", true)
		f.set("stubborn", "unreachable")
		time.Sleep(time.Second)
		go f.m.Start(f.Context())
		time.Sleep(time.Second / 4)
		f.Queue("stubborn", false)
		time.Sleep(time.Second / 4)
		wantStates(f.T, f.m, states{"stubborn": dirty.MayRun, "unreachable": dirty.Unknown})
		time.Sleep(time.Minute)
	})
}

func TestStartAfterTheEndOfRunEndsWithItsContext(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.agents.Break("start", ocftest.Hangs)
		r.crash()
		time.Sleep(time.Second)
		cancelStart(r.T, r.Manager)
		if time.Sleep(ocftest.Step); r.Busy() || r.Check("a") != nil || r.Reports()[0].Last.Err != nil {
			r.Errorf("busy: %t; %v", r.Busy(), r.Reports())
		}
	})
}

func TestCancelledStopIsNoFailedStop(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Slow("b", time.Minute)
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		if f.m.Stop(ctx) == nil || f.m.Items()["b"] != (dirty.Item{State: dirty.MayRun}) {
			f.Error(f.m.Items())
		}
	})
}

func TestResourceThatStartsIsNeitherUnseenNorAtRest(t *testing.T) {
	if got := observeResource("a", ocf.Status{Phase: ocf.Starting}); got.Activity != Unready {
		t.Errorf("got %+v", got)
	}
}
