package services

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

func (f *fixture) standBy() {
	f.Helper()
	f.must(f.m.Stop(f.Context()))
	f.wantJobs("stop b", "stop a")
}

func TestStandbyLeavesAStoppingOrUnknownUnitAlone(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.standBy()
		f.Queue("c", true)
		time.Sleep(time.Second)
		f.Slow("c", time.Minute)
		f.Queue("c", false)
		f.set("a", "b", "c")
		f.wantJobs()
		f.Reexec(time.Minute)
		f.set("a", "b", "c", "d")
		f.wantJobs()
	})
}

func TestStandbyWaitsForAStartOnlyDuringAPackageUpgrade(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.standBy()
		f.Slow("a", 1500*time.Millisecond)
		f.Queue("a", true)
		f.wantJobs("stop a")
		time.Sleep(time.Minute)
		f.Upgrade("other", time.Minute)
		f.Queue("a", true)
		f.wantJobs()
		f.wantJobs("stop a")
	})
}

func TestStandbyThatTakesOverKeepsItsUnitsRunning(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.standBy()
		f.Queue("a", true)
		f.wantJobs("stop a")
		f.hold()
		f.wantCodes()
	})
}

func TestStandbyStopsAUnitThatStartedDuringTheStopOfAnother(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Slow("a", time.Second)
		time.AfterFunc(time.Second/2, func() { f.Queue("b", true) })
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("start a", "start b", "stop b", "stop a", "stop b")
	})
}

func TestStandbyRepeatsAFailedStopLessAndLessOften(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Stop(r.Context()), "")
		r.agents.Break("stop", 1)
		r.agents.Set("a:/1", true)
		time.Sleep(2 * time.Minute)
		stops := len(r.agents.Calls())
		if stops != 17 || r.Stopped() || diag.Has(r.Diagnostics(), diag.UnitOnStandby) ||
			!diag.Has(r.Diagnostics(), diag.UnitStopFailed) {
			r.Errorf("%d stops; stopped: %t; %v", stops, r.Stopped(), r.Diagnostics())
		}
		r.agents.Break("stop", ocftest.None)
		if time.Sleep(11 * time.Second); !r.Stopped() {
			r.Error(r.Reports())
		}
	})
}

func TestRemovedUnitCountsUntilItsStopSucceeds(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Break("stop", 1)
		r.Set(nil, nil)
		if r.expect(r.Stop(r.Context()), "stop failed"); r.Stopped() || r.StopTime() != 3*ocftest.Timeout {
			r.Errorf("stopped: %t; a stop may take %v", r.Stopped(), r.StopTime())
		}
		r.agents.Break("stop", ocftest.None)
		if time.Sleep(time.Minute); !r.Stopped() || r.agents.Running() != nil || r.set.Resources() != nil {
			r.Errorf("%v run, and %v are known", r.agents.Running(), r.set.Resources())
		}
	})
}

func TestRemovedUnitThatReturnsDuringItsStopIsStartedAgain(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Slow("b", time.Second)
		f.wantJobs("start a", "start b")
		f.m.Set(list("a"), nil)
		time.AfterFunc(time.Second/2, func() { f.set("a", "b") })
		f.must(f.m.Start(f.Context()))
		f.wantJobs("stop b", "start a", "start b")
	})
}

func TestStopGivesUpWaitingForAStart(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Slow("a", time.Minute)
		go f.m.Start(f.Context())
		f.wantJobs("start a")
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		if f.m.Stop(ctx) == nil || f.m.Stopped() {
			f.Errorf("the units count as stopped: %v", f.m.Reports())
		}
	})
}

func TestRemovedUnitThatDoesNotStopIsRetriedAtASteadyPace(t *testing.T) {
	simulate(t, func(f *fixture) {
		hasty := list("a", "b")
		hasty[1].StopTimeout = time.Second
		f.m.Set(hasty, nil)
		f.must(f.m.Start(f.Context()))
		f.wantJobs("start a", "start b")
		f.Slow("b", time.Hour)
		f.set("a")
		time.Sleep(time.Second / 2)
		go f.m.Supervise(f.Context())
		time.Sleep(7 * time.Second)
		f.wantJobs(slices.Repeat([]string{"stop b"}, 5)...)
	})
}

func TestStandbyLeavesTheItemsAfterARedefinedResourceAlone(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
		r.expect(r.Stop(r.Context()), "")
		synctest.Wait()
		if r.Set(disks("a:/new", "b:/2"), nil); r.Reports()[1].State != StateStopped {
			r.Error(r.Reports())
		}
	})
}

func TestStandbyStopsEachStrayUnitAtOnce(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.standBy()
		for _, unit := range []string{"a", "b"} {
			f.Queue(unit, true)
			if time.Sleep(stopRetryDelay / 4); !f.Peek(unit).Stopped() {
				f.Errorf("%s is %s", unit, f.Peek(unit))
			}
		}
	})
}
