package services

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

func wantUnconfirmed(t *testing.T, m *Manager, want string, wantPending bool) {
	t.Helper()
	if name, pending := m.Unconfirmed(); name != want || pending != wantPending {
		t.Errorf("got %q, %t, want %q, %t", name, pending, want, wantPending)
	}
}

func TestConfirmationDoesNotCoverAUnitThatRuns(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.set("stubborn")
		f.must(f.m.Start(f.Context()))
		wantUnconfirmed(f.T, f.m, "", false)
		_ = f.m.Stop(f.Context()) // it fails
		time.Sleep(time.Second / 2)
		f.m.Confirm()
		wantStates(f.T, f.m, states{"stubborn": dirty.MayRun})
		wantUnconfirmed(f.T, f.m, "stubborn", false)
		f.Queue("stubborn", false)
		time.Sleep(time.Minute)
		wantUnconfirmed(f.T, f.m, "", false)
	})
}

func TestConfirmationOfAResourceLastsUntilAMonitorFindsItRunning(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		if wantUnconfirmed(r.T, r.Manager, "", false); r.Probe(time.Now(), false) != nil {
			r.Error("a managed host doubts its resources")
		}
		r.agents.Break("stop", 1)
		r.expect(r.Stop(r.Context()), "b did not stop")
		time.Sleep(ocftest.Step + time.Millisecond) // the manager repeats the stop at once
		wantUnconfirmed(r.T, r.Manager, "", false)
		r.Confirm()
		time.Sleep(time.Millisecond)
		wantStates(r.T, r.Manager, states{"a": dirty.MayRun, "b": dirty.MayRun})
		wantUnconfirmed(r.T, r.Manager, "b", false)

		r.agents.Break("monitor", ocftest.Hangs)
		r.Confirm()
		wantUnconfirmed(r.T, r.Manager, "", true)
		time.Sleep(time.Minute)
		wantStates(r.T, r.Manager, states{"a": dirty.MayRun, "b": dirty.Stopped})
		r.agents.Break("monitor", ocftest.None)
		time.Sleep(time.Minute)
		wantStates(r.T, r.Manager, states{"a": dirty.MayRun, "b": dirty.MayRun})
	})
}

func TestResetConfirmsOnlyAResourceThatHasNotRunSince(t *testing.T) {
	for runs, want := range map[bool]dirty.State{false: dirty.Stopped, true: dirty.MayRun} {
		withResources(t, disks("a:/1"), func(r *resourceRig) {
			r.agents.Set("a:/1", runs)
			time.Sleep(time.Minute)
			r.agents.Break("monitor", 1)
			r.agents.Break("stop", 1)
			r.expect(r.Stop(r.Context()), "a did not stop")
			r.set.ConfirmReset([]string{"a"})
			time.Sleep(time.Minute)
			wantStates(r.T, r.Manager, states{"a": want})
		})
	}
}

func TestProbeDoubtsAResourceUntilALaterMonitorFindsItStopped(t *testing.T) {
	withResources(t, append(disks("a:/1"), Default("b")), func(r *resourceRig) {
		doubts := func(since time.Time, all bool, want ...string) {
			r.Helper()
			if got := r.Probe(since, all); !slices.Equal(got, want) {
				r.Errorf("got %q, want %q", got, want)
			}
			time.Sleep(time.Millisecond)
		}
		time.Sleep(ocftest.Interval / 2)
		r.Unmanage(false)
		since := time.Now()
		doubts(since, false)
		doubts(since, true, "a")
		doubts(since, true)

		r.Unmanage(true)
		since = time.Now()
		doubts(since, false, "a")
		doubts(time.Now().Add(-time.Hour), false)
		r.agents.Set("a:/1", true)
		r.Unmanage(false)
		doubts(since, false, "a")
		doubts(since, false, "a")
		r.agents.Set("a:/1", false)
		time.Sleep(time.Minute)
		doubts(time.Now(), false)
	})
}

func TestMissingStopsAreTheStatesWithoutAHook(t *testing.T) {
	states := hooks.Config{States: map[string][]string{"BACKUP": {"stop"}}}
	if all, stops := Unhooked(states), MissingStops(states); len(all) != 3 || !slices.Equal(stops, []string{"FAULT", "STOP"}) {
		t.Errorf("got %q and %q", all, stops)
	}
	if got := Unhooked(hooks.Config{Notify: []string{"notify"}}); len(got) > 0 {
		t.Errorf("with notify: %q", got)
	}
}

func TestConfirmationOfAResourceWaitsForItsMonitor(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Break("stop", 1)
		r.agents.Break("monitor", ocftest.Hangs)
		r.expect(r.Stop(r.Context()), "a did not stop")
		r.Confirm()
		wantStates(r.T, r.Manager, states{"a": dirty.MayRun})
	})
}

func TestConfirmationOfAUnitEndsWhenItBeginsToStart(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.failStop(failedUnmount)
		time.Sleep(time.Second / 2)
		wantUnconfirmed(f.T, f.m, "", false)
		f.m.Allow()
		f.m.Confirm()
		f.Slow("b", time.Minute)
		f.Queue("b", true)
		time.Sleep(time.Second)
		wantStates(f.T, f.m, states{"a": dirty.MayRun, "b": dirty.MayRun})
		time.Sleep(time.Hour)
	})
}

func TestConfirmationOfAUnitEndsWhenItRunsAgainWithoutHavingRested(t *testing.T) {
	u := unit{confirmed: true, state: dirty.Stopped, follower: &Follower{verdict: Verdict{State: Observation{Activity: Running}}}}
	if u.observe(); u.confirmed || u.state != dirty.MayRun {
		t.Errorf("got %+v", u)
	}
}
