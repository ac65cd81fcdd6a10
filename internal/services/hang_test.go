package services

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/systemd"
)

func (f *fixture) Kill(ctx context.Context, unit string) error {
	f.note("kill " + unit)
	return f.Host.Kill(ctx, unit)
}

// startWithLiveness starts the units, of which b has the key.
func (f *fixture) startWithLiveness() {
	f.Helper()
	units := list("a", "b")
	units[1].Liveness = netip.MustParseAddrPort("127.0.0.1:80")
	f.m.Set(units, nil)
	f.must(f.m.Start(f.Context()))
	f.wantJobs("start a", "start b")
}

// checkLiveness runs the check of b, which another host may have killed.
func (f *fixture) checkLiveness(killedOn string) error {
	return f.m.CheckLiveness(f.Context(), "b", func(context.Context) string { return killedOn })
}

func (f *fixture) hangAndCheck() {
	f.Helper()
	f.Hang("b")
	if err := f.checkLiveness(""); !errors.Is(err, systemd.ErrFrozen) {
		f.Fatalf("the check ends with %v", err)
	}
}

func TestStopKillsNoUnitThatIsFull(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		f.Fill(80, time.Hour)
		time.Sleep(time.Minute)
		f.must(f.checkLiveness(""))
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("stop b", "stop a")
	})
}

func TestStopKillsAUnitThatHasFrozenSinceItsLastCheck(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		f.Hang("b")
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("kill b", "stop b", "stop a")
	})
}

func TestStopEndsWithoutAJobIfItIsCancelledWhileItWatchesAFrozenUnit(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		f.Hang("b")
		ctx, cancel := context.WithTimeout(f.Context(), systemd.FrozenPatience/2)
		defer cancel()
		if f.m.Stop(ctx) == nil {
			f.Error("the stop has succeeded")
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		if len(f.jobs) > 0 {
			f.Errorf("the jobs are %q", f.jobs)
		}
	})
}

func TestStopKillsNoUnitThatWasContinued(t *testing.T) {
	for name, freeze := range map[string]func(*fixture){
		"after its check has failed": func(f *fixture) {
			f.hangAndCheck()
			f.Thaw("b")
		},
		"a moment into the stop": func(f *fixture) {
			f.Hang("b")
			time.AfterFunc(systemd.FrozenPatience/2, func() { f.Thaw("b") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(f *fixture) {
				f.startWithLiveness()
				freeze(f)
				f.must(f.m.Stop(f.Context()))
				f.wantJobs("stop b", "stop a")
			})
		})
	}
}

func TestStopKillsAtOnceAfterAFailedCheck(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		f.hangAndCheck()
		ended, end := context.WithCancel(f.Context())
		end()
		_ = f.m.CheckLiveness(ended, "b", nil) // the switchover interrupts the next run
		began := time.Now()
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("kill b", "stop b", "stop a")
		if took := time.Since(began); took >= systemd.FrozenPatience {
			f.Errorf("the stop took %v", took)
		}
	})
}

func TestStopKillsNoFrozenUnitWithoutTheKey(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		f.Hang("a")
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("stop b", "stop a")
	})
}

func TestKillIsRememberedUntilTheUnitRuns(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		f.hangAndCheck()
		f.must(f.m.Stop(f.Context()))
		f.Break("b", true)
		if f.m.Start(f.Context()) == nil {
			f.Fatal("a broken unit has started")
		}
		synctest.Wait()
		if killed := f.m.Killed(); !slices.Equal(killed, []string{"b"}) {
			f.Errorf("after a failed start, the killed units are %q", killed)
		}
		f.Break("b", false)
		f.must(f.m.Start(f.Context()))
		synctest.Wait()
		if killed := f.m.Killed(); len(killed) > 0 {
			f.Errorf("after a start, the killed units are %q", killed)
		}
	})
}

func TestLivenessCheckLeavesARepeatedFreezeAloneForAWhile(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		wantWarning := func(want bool) {
			f.Helper()
			if diag.Has(f.m.Diagnostics(), diag.UnitFrozenAgain) != want {
				f.Errorf("the diagnostics are %v", f.m.Diagnostics())
			}
		}
		f.must(f.checkLiveness("vm1"))
		wantWarning(false)
		f.Hang("b")
		f.must(f.checkLiveness("vm1"))
		wantWarning(true)
		f.must(f.m.Stop(f.Context()))
		wantWarning(false)
		f.must(f.m.Start(f.Context()))
		f.Hang("b")
		time.Sleep(followWindow)
		if err := f.checkLiveness("vm1"); !errors.Is(err, systemd.ErrFrozen) {
			f.Errorf("later the check ends with %v", err)
		}
	})
}

func TestLivenessCheckPassesForAUnitThatAReloadHasRemoved(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness()
		f.Hang("b")
		f.m.Set(list("a"), nil)
		f.must(f.checkLiveness(""))
	})
}

// The unit may still be warming up.
func TestStartAdoptsAUnitThatDoesNotAnswer(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.Host.Start(f.Context(), "b"))
		f.Hang("b")
		f.startWithLiveness()
		if !f.Hangs("b") {
			f.Error("the unit was replaced")
		}
	})
}
