package services

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/systemd"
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
