package services

import (
	"context"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/test/ocftest"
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
