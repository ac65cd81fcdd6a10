package services

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/systemd"
)

var failedUnmount = systemd.Remains{Command: "its ExecStop=umount exited with 32"}

// failStop starts the units, and lets the stop of b fail.
func (f *fixture) failStop(remains systemd.Remains) {
	f.Helper()
	f.must(f.m.Start(f.Context()))
	f.Leave("b", remains)
	f.wantFailedStop()
}

func (f *fixture) wantFailedStop() {
	f.Helper()
	err := f.m.Stop(f.Context())
	time.Sleep(time.Minute)
	b := f.m.Items()["b"]
	if !strings.Contains(fmt.Sprint(err), "b did not stop: its ") || b.State != dirty.MayRun || !strings.HasPrefix(b.Failure, "b did not stop: its ") {
		f.Errorf("got %v, and the item is %+v", err, b)
	}
	if f.m.Stopped() || !diag.Has(f.m.Diagnostics(), diag.UnitStopFailed) || f.m.Reports()[1].State != StateFailed {
		f.Errorf("stopped: %t; %v; %v", f.m.Stopped(), f.m.Diagnostics(), f.m.Reports())
	}
}

func (f *fixture) wantClean() {
	f.Helper()
	time.Sleep(time.Minute)
	wantStates(f.T, f.m, states{"a": dirty.Stopped, "b": dirty.Stopped})
	if f.must(f.m.Stop(f.Context())); !f.m.Stopped() || f.m.Items()["b"].Failure != "" {
		f.Error(f.m.Items())
	}
	f.wantCodes()
}

func TestFailedStopOfAUnitLastsUntilItsCauseIsGone(t *testing.T) {
	for _, remains := range []systemd.Remains{failedUnmount, {Process: 7}} {
		simulate(t, func(f *fixture) {
			f.failStop(remains)
			f.wantFailedStop()
			f.resume(false, "a", "b")
			f.wantFailedStop()
			f.Clean("b")
			f.wantClean()
		})
	}
}

func TestFailedStopBeforeThePlaceOfTheVIPsIsRetried(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		if f.Leave("b", failedUnmount); f.m.StopAfter(f.Context(), "a") == nil {
			f.Fatal("the stop has succeeded")
		}
		f.Clean("b")
		f.wantClean()
	})
}

func TestFailedStopOfAUnitEndsOnlyWithASuccessfulStart(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.failStop(failedUnmount)
		f.Leave("b", systemd.Remains{})
		if f.Break("b", true); f.m.Start(f.Context()) == nil {
			f.Fatal("a broken unit starts")
		}
		f.wantFailedStop()
		f.Break("b", false)
		f.must(f.m.Start(f.Context()))
		f.Crash("b", false)
		f.must(f.m.Stop(f.Context()))
		f.wantClean()
	})
}

func TestConfirmedUnitCountsAsStoppedUntilItsNextStart(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.failStop(failedUnmount)
		f.m.Confirm()
		f.wantClean()
		f.Queue("b", true)
		time.Sleep(time.Minute)
		f.wantFailedStop()
		f.m.Confirm()
		f.failStop(failedUnmount)
		f.set("a")
		time.Sleep(time.Minute)
		f.m.Confirm()
		time.Sleep(time.Minute)
		wantStates(f.T, f.m, states{"a": dirty.Stopped})
	})
}

func TestConfirmationSurvivesChangesThatAreNoStart(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Slow("b", 3*time.Minute)
		f.Leave("b", failedUnmount)
		f.Slow("a", time.Hour)
		go f.m.Stop(f.Context())
		time.Sleep(2*time.Minute + time.Second)
		f.m.Confirm()
		wantStates(f.T, f.m, states{"a": dirty.MayRun, "b": dirty.Stopped})
		f.Reexec(time.Second)
		time.Sleep(time.Minute)
		wantStates(f.T, f.m, states{"a": dirty.MayRun, "b": dirty.Stopped})
		f.Queue("b", true)
		time.Sleep(time.Second)
		wantStates(f.T, f.m, states{"a": dirty.MayRun, "b": dirty.MayRun})
	})
}

func TestConfirmationCoversAUnitInItsOldAndNewPlace(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.failStop(failedUnmount)
		f.set("b")
		time.Sleep(time.Minute + time.Second/2)
		f.m.Confirm()
		wantStates(f.T, f.m, states{"a": dirty.MayRun, "b": dirty.Stopped})
		if time.Sleep(time.Minute); !f.m.Stopped() {
			f.Error(f.m.Items())
		}
	})
}

func TestConfirmationDuringARetryHolds(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Slow("b", time.Hour)
		_ = f.m.Stop(f.Context()) // it fails
		retry := make(chan error)
		go func() { retry <- f.m.Stop(f.Context()) }()
		time.Sleep(time.Minute)
		f.m.Confirm()
		f.must(<-retry)
		began := time.Now()
		if f.must(f.m.Stop(f.Context())); time.Since(began) > time.Minute {
			f.Error("it has tried to stop b again")
		}
		wantStates(f.T, f.m, states{"a": dirty.Stopped, "b": dirty.Stopped})
	})
}

func TestConfirmationEndsWithAStartAndNotWithOtherRemains(t *testing.T) {
	for _, changes := range []bool{false, true} {
		simulate(t, func(f *fixture) {
			f.failStop(failedUnmount)
			time.Sleep(time.Second / 2)
			if f.m.Confirm(); changes {
				f.Leave("b", systemd.Remains{Process: 7})
			}
			f.wantClean()
			f.m.Allow()
			f.Queue("b", true)
			time.Sleep(time.Second)
			wantStates(f.T, f.m, states{"a": dirty.Stopped, "b": dirty.MayRun})
		})
	}
}

func TestConfirmationOfAResourceErasesItsRecord(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Break("stop", 1)
		r.expect(r.Stop(r.Context()), "a did not stop")
		if time.Sleep(time.Second / 2); diag.Has(r.Diagnostics(), diag.UnitOnStandby) {
			r.Error(r.Diagnostics())
		}
		r.agents.Break("monitor", 1)
		r.Confirm()
		if time.Sleep(time.Millisecond); r.agents.Load() != nil {
			r.Errorf("the records are %v", r.agents.Load())
		}
	})
}

func TestConfirmationAndTheEndOfARemovedUnitAreSignalled(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.failStop(failedUnmount)
		time.Sleep(time.Second / 2)
		changed := f.m.Changed()
		if f.m.Confirm(); !isClosed(changed) {
			f.Error("no signal of the confirmation")
		}
		f.wantClean()
		f.m.mu.Lock()
		defer f.m.mu.Unlock()
		f.m.units, f.m.removed, changed = f.m.units[:1], f.m.units[1:], f.m.next
		if f.m.forget(f.m.removed[0]); !isClosed(changed) {
			f.Error("no signal of the removal")
		}
	})
}

func TestFailedStopIsNotRepeatedWhileSystemdIsAway(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		f.Reexec(time.Hour)
		if f.m.StopAfter(f.Context(), "") == nil || f.m.Stop(f.Context()) == nil {
			f.Error("a stop has succeeded")
		}
		time.Sleep(time.Minute)
		f.wantJobs("stop b", "stop b")
	})
}

func TestFailedStopIsForgottenAfterItsEnd(t *testing.T) {
	for name, end := range map[string]func(*fixture){
		"a reset":        func(f *fixture) { f.Clean("b") },
		"a confirmation": func(f *fixture) { f.m.Confirm() },
	} {
		simulate(t, func(f *fixture) {
			f.failStop(failedUnmount)
			if d := f.m.Diagnostics(); len(d) != 1 || !strings.Contains(d[0].Hint, "reset-failed b") {
				f.Error(d)
			}
			f.Leave("b", systemd.Remains{})
			f.Break("b", true)
			_ = f.m.Start(f.Context()) // it fails
			f.wantFailedStop()
			end(f)
			time.Sleep(time.Minute)
			_ = f.m.Start(f.Context())
			if failure := f.m.Items()["b"].Failure; failure != "" || f.m.Stop(f.Context()) != nil {
				f.Errorf("after %s: %q, %v", name, failure, f.m.Items())
			}
		})
	}
}

func TestSuccessfulStartEndsAFailedStop(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.failStop(failedUnmount)
		if f.must(f.m.Start(f.Context())); f.m.Items()["b"] != (dirty.Item{State: dirty.MayRun}) {
			f.Error(f.m.Items())
		}
	})
}

func TestNewDaemonBlamesNobodyForWhatAFailedStopHasLeft(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Leave("b", failedUnmount)
		f.Queue("a", true)
		f.Queue("b", true)
		time.Sleep(time.Second)
		f.Queue("b", false)
		time.Sleep(time.Second)
		f.resume(false, "a", "b")
		time.Sleep(time.Second / 2)
		f.wantCodes(diag.UnitStopFailed)
		f.Clean("b")
		time.Sleep(2 * time.Second)
		f.wantCodes()
		f.Queue("a", true)
		time.Sleep(time.Second)
		f.wantCodes(diag.UnitOnStandby)
	})
}

func TestMountUnitWhoseDiskIsInUseIsUnverified(t *testing.T) {
	if o := observeUnit("srv.mount", systemd.State{Active: "inactive", Disk: "/dev/sdb"}); !o.Unverified {
		t.Errorf("got %+v", o)
	}
}

func TestFailedStopIsNotRememberedAcrossAStartWithoutNeedOfProof(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.failStop(failedUnmount)
		f.m.RequireProof(false)
		f.Leave("b", systemd.Remains{})
		f.Break("b", true)
		if f.m.Start(f.Context()) == nil {
			f.Fatal("a broken unit starts")
		}
		f.must(f.m.Stop(f.Context()))
		f.wantClean()
	})
}
