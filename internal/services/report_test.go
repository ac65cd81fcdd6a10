package services

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

func TestReportShowsTheRunningAndTheLastJob(t *testing.T) {
	simulate(t, func(f *fixture) {
		began := time.Now()
		f.Slow("a", time.Minute)
		go f.m.Start(f.Context())
		want := Job{Unit: "a", Start: true, Began: began, Running: true}
		if time.Sleep(time.Second); f.m.Reports()[0].Last != want || !f.m.Busy() {
			f.Errorf("during the start: %#v", f.m.Reports()[0].Last)
		}
		want.Running, want.Took = false, time.Minute+systemdtest.Step
		if time.Sleep(time.Minute); f.m.Reports()[0].Last != want || f.m.Busy() || f.m.Stopped() || f.m.StopTime() != 4*time.Minute {
			f.Errorf("after the start: %#v", f.m.Reports()[0].Last)
		}
	})
}

func TestCheckFailsOnlyForItsOwnStartedUnit(t *testing.T) {
	simulate(t, func(f *fixture) {
		passes := func(when string) {
			if failure, _ := f.failure(time.Second); failure != "" {
				f.Errorf("%s: %s", when, failure)
			}
		}
		passes("before the start")
		f.must(f.m.Start(f.Context()))
		f.Crash("a", false)
		passes("after a crash of another unit")
		f.Slow("b", time.Minute)
		go f.m.Stop(f.Context())
		passes("during the stop")
		time.Sleep(time.Minute)
		passes("after the stop")
	})
}

func TestCancelledStartIsNoFailure(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Slow("b", time.Minute)
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		if f.m.Start(ctx) == nil {
			f.Error("the start has succeeded")
		}
		if failure, _ := f.failure(time.Second); failure != "" || f.m.Reports()[1].Last.Err != nil {
			f.Errorf("the check says %q: %v", failure, f.m.Reports()[1].Last.Err)
		}
	})
}

func TestRestartedTellsWhenAUnitWasLastNotUp(t *testing.T) {
	simulate(t, func(f *fixture) {
		expect := func(when string, ago time.Duration) {
			if got := time.Since(f.m.Restarted(f.Context())); got != ago {
				f.Errorf("%s: %v ago, want %v", when, got, ago)
			}
		}
		f.Queue("a", true)
		f.Queue("b", true)
		expect("before the start", 0)
		f.hold()
		expect("after the start", time.Second+exitDelay)
		f.Restart("a")
		time.Sleep(time.Minute)
		expect("after a restart", time.Minute+exitDelay-2*systemdtest.Step)
		f.Reexec(time.Minute)
		expect("while systemd is away", time.Minute+exitDelay-2*systemdtest.Step+systemd.BusyTimeout)
		time.Sleep(time.Minute)
		f.change(func() { f.unsignalled = "b" })
		expect("before systemd's signal", 0)
		f.busy = 5 * time.Second
		expect("while systemd is busy", 0)
		f.set()
		if began, last := time.Now(), f.m.Restarted(f.Context()); !last.IsZero() || time.Since(began) > 0 {
			f.Errorf("without units: %v, after %v", last, time.Since(began))
		}
	})
}

func TestRestartedTrustsTheMonitorOfAResource(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		time.Sleep(time.Minute)
		up := time.Since(r.Restarted(r.Context()))
		r.agents.Set("a:/1", false)
		time.Sleep(time.Minute)
		if down := time.Since(r.Restarted(r.Context())); up < time.Minute || down != 0 {
			r.Errorf("%v ago while it runs, %v ago while it does not", up, down)
		}
	})
}

func TestObstacleNamesAUnitThatSystemdCannotStart(t *testing.T) {
	for unit, want := range map[string]string{
		"c":           "<nil>",
		"slow":        "<nil>",
		"masked":      "masked is masked",
		"unreachable": "cannot be managed",
		"unanswered":  "<nil>",
	} {
		simulate(t, func(f *fixture) {
			f.set("a", unit)
			if err := f.m.Obstacle(f.Context()); !strings.Contains(fmt.Sprint(err), want) {
				f.Errorf("%s: got %v, want %q", unit, err, want)
			}
		})
	}
	simulate(t, func(f *fixture) {
		f.set("masked")
		f.Queue("masked", true)
		time.Sleep(time.Second)
		f.must(f.m.Obstacle(f.Context())) // it runs
	})
}

func TestObstacleExcusesWhatAnEarlierItemMayProvide(t *testing.T) {
	const notInstalled, notConfigured = 5, 6
	for _, test := range []struct {
		fault   ocftest.Fault
		earlier []Service
		blocks  bool
	}{{notInstalled, nil, true}, {notInstalled, list("mount"), false}, {notConfigured, list("mount"), true}} {
		withResources(t, append(test.earlier, disks("a:/1")...), func(r *resourceRig) {
			r.agents.Break("monitor", test.fault)
			time.Sleep(2 * ocftest.Interval)
			if d, _ := diag.Of(r.Obstacle(r.Context())); (d.Subject == "a") != test.blocks {
				r.Errorf("%+v: %v", test, d)
			}
		})
	}
}

func TestChangedSignalsTheEndOfJobsThatSystemdDoesNotSignal(t *testing.T) {
	simulate(t, func(f *fixture) {
		signals := func(name string, job func(context.Context) error, units ...string) {
			f.set(units...)
			time.Sleep(time.Minute)
			changed := f.m.Changed()
			f.must(job(f.Context()))
			select {
			case <-changed:
			default:
				f.Errorf("no signal after %s", name)
			}
		}
		signals("a start", f.m.Start, "unanswered")
		signals("a stop without units", f.m.Stop)
	})
}

func TestBusyIsFalseWhileThereIsNothingToStop(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.set("a", "b", "unanswered")
		if synctest.Wait(); f.m.Busy() {
			f.Error("the manager is busy")
		}
	})
}

func TestReportTellsAStopFromAStartByOthers(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Slow("a", time.Minute)
		for _, want := range []string{StateStarting, StateStopping} {
			f.Queue("a", want == StateStarting)
			if time.Sleep(time.Second); f.m.Reports()[0].State != want {
				f.Errorf("got %v, want %s", f.m.Reports()[0], want)
			}
		}
	})
}

func TestReportGivesTheRefusalOfAnAgent(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.agents.Break("monitor", 6)
		if time.Sleep(2 * ocftest.Interval); !strings.Contains(r.Reports()[0].Reason, "exit code 6") {
			r.Error(r.Reports())
		}
	})
}

func TestSilentSystemdIsOnlyAWarningForARunningUnit(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Reexec(time.Hour)
		time.Sleep(30 * time.Minute)
		f.must(f.m.Check("a"))
		if !diag.Has(f.m.Diagnostics(), diag.UnitUnusable) {
			f.Errorf("meanwhile: %v", f.m.Diagnostics())
		}
		time.Sleep(time.Hour)
		if all := f.m.Diagnostics(); len(all) > 0 {
			f.Errorf("afterwards: %v", all)
		}
	})
}
