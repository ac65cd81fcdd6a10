package services

import (
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/test/ocftest"
)

type states = map[string]dirty.State

func wantStates(t *testing.T, m *Manager, want states) {
	t.Helper()
	got := make(states)
	for name, item := range m.Items() {
		got[name] = item.State
	}
	if !maps.Equal(got, want) {
		t.Errorf("the items are %v, want %v", m.Items(), want)
	}
}

func TestItemsFollowTheLifeOfAUnit(t *testing.T) {
	simulate(t, func(f *fixture) {
		var observed map[string]dirty.Item
		go func() {
			for f.Context().Err() == nil {
				changed := f.m.Changed()
				f.change(func() { observed = f.m.Items() })
				select {
				case <-changed:
				case <-f.Context().Done():
				}
			}
		}()
		want := func(s states) {
			f.Helper()
			synctest.Wait()
			wantStates(f.T, f.m, s)
			if !maps.Equal(observed, f.m.Items()) {
				f.Errorf("an observer knows %v, not %v", observed, f.m.Items())
			}
		}
		want(states{"a": dirty.Stopped, "b": dirty.Stopped})
		f.Slow("a", time.Second)
		go f.m.Start(f.Context())
		want(states{"a": dirty.MayRun, "b": dirty.Stopped})
		time.Sleep(time.Minute)
		f.Crash("b", false)
		want(states{"a": dirty.MayRun, "b": dirty.MayRun})
		f.m.Set(list("unanswered"), list("b"))
		want(states{"a": dirty.MayRun, "b": dirty.Unknown, "unanswered": dirty.Unknown})
		f.must(f.m.Stop(f.Context()))
		want(states{"b": dirty.Unknown, "unanswered": dirty.Stopped})
		f.Slow("c", time.Second)
		f.Queue("c", true)
		f.m.Allow()
		f.set("c")
		time.Sleep(time.Minute)
		want(states{"c": dirty.MayRun})
		f.Queue("c", false)
		time.Sleep(time.Minute)
		want(states{"c": dirty.Stopped})
	})
}

func TestItemsKeepAFailureDuringARetryUntilItIsConfirmed(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Break("stop", ocftest.Hangs)
		r.expect(r.Stop(r.Context()), "timed out")
		want := dirty.Item{State: dirty.MayRun, Failure: "a did not stop: stop timed out after 2s", OCF: true}
		for range 2 {
			if time.Sleep(time.Second); r.Items()["a"] != want {
				r.Errorf("got %v", r.Items())
			}
			r.crash()
			r.boot(disks("a:/1"))
		}
		r.Confirm()
		time.Sleep(time.Minute)
		wantStates(r.T, r.Manager, states{"a": dirty.Stopped})
	})
}

func TestPermitHoldsBackAnItemAndTheLaterOnes(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.m.Permit(nil)
		if err := f.m.Start(f.Context()); !errors.Is(err, ErrNotPermitted) {
			f.Errorf("got %v", err)
		}
		go f.m.Supervise(f.Context())
		f.m.Permit([]string{"b"})
		f.wantJobs()
		wantStates(f.T, f.m, states{"a": dirty.Stopped, "b": dirty.Stopped})
		f.m.Permit([]string{"a", "b"})
		f.wantJobs("start a", "start b")
	})
}

func TestStartThroughAndStopAfterDivideTheList(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.StartThrough(f.Context(), "unknown"))
		f.wantJobs()
		f.must(f.m.StartThrough(f.Context(), "a"))
		f.wantJobs("start a")
		f.must(f.m.Start(f.Context()))
		f.wantJobs("start b")
		go f.m.Supervise(f.Context())
		f.must(f.m.StopAfter(f.Context(), "a"))
		f.wantJobs("stop b")
		f.must(f.m.StopAfter(f.Context(), "unknown"))
		f.wantJobs("stop b", "stop a")
	})
}
