package services

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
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
			f.change(func() {
				if !maps.Equal(observed, f.m.Items()) {
					f.Errorf("an observer knows %v, not %v", observed, f.m.Items())
				}
			})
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
		r.agents.Break("monitor", 1)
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

func TestItemsNameTheKindAndFailureOfARemovedOrMovedItem(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Break("stop", 1)
		r.Set(nil, disks("b:/2"))
		r.expect(r.Stop(r.Context()), "a did not stop")
		if all := r.Items(); !all["a"].OCF || all["a"].Failure == "" || all["b"] != (dirty.Item{OCF: true}) {
			r.Error(all)
		}
		time.Sleep(time.Second / 2)
		changed := r.Changed()
		r.agents.Break("monitor", 1)
		if r.Confirm(); !isClosed(changed) {
			r.Error("no signal")
		}
		if time.Sleep(2 * stopRetryDelay); r.agents.Load() != nil {
			r.Errorf("the records are %v", r.agents.Load())
		}
		wantStates(r.T, r.Manager, states{"b": dirty.Unknown})
	})
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		if f.m.Set(disks("b:/1"), nil); !f.m.Items()["b"].OCF {
			f.Error(f.m.Items())
		}
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestItemsCallNoUnitStoppedWithoutProof(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.standBy()
		f.Reexec(time.Hour)
		f.set("a", "b", "c")
		time.Sleep(time.Second)
		wantStates(f.T, f.m, states{"a": dirty.Stopped, "b": dirty.Stopped, "c": dirty.Unknown})
		changed := f.m.Changed()
		go f.m.StopAfter(f.Context(), "b")
		if time.Sleep(time.Second); !isClosed(changed) || f.m.StopTime() != 6*time.Minute {
			f.Errorf("no signal, or a stop may take %v", f.m.StopTime())
		}
		time.Sleep(2 * time.Minute)
		if c := f.m.Items()["c"]; c.State != dirty.MayRun || c.Failure == "" {
			f.Errorf("after a failed stop: %v", c)
		}
	})
	simulate(t, func(f *fixture) {
		f.standBy()
		f.Reexec(time.Minute)
		go f.m.Stop(f.Context())
		time.Sleep(time.Second)
		wantStates(f.T, f.m, states{"a": dirty.Stopped, "b": dirty.Unknown})
	})
}

func TestItemsOfAResumedHolderMayRunUnlessTheyAreReplaced(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Calls()
		r.crash()
		m := NewManager(new(systemdtest.Host), ocf.NewSet(&r.agents, zap.NewNop()), slices.Concat(list("web"), disks("a:/1", "b:/new")), zap.NewNop())
		changed := m.Changed()
		if m.Resume(true); !isClosed(changed) {
			r.Error("no signal")
		}
		wantStates(r.T, m, states{"web": dirty.MayRun, "a": dirty.MayRun, "b": dirty.MayRun})
		go m.Run(r.Context())
		go m.Supervise(r.Context())
		time.Sleep(time.Second)
		r.calls("stop b:/2", "start b:/new")
	})
}

func TestItemsCountARecordedResourceUntilItsStop(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.crash()
		r.agents.Set("a:/1", false)
		r.boot(disks("a:/1"))
		time.Sleep(time.Minute)
		wantStates(r.T, r.Manager, states{"a": dirty.MayRun})
	})
}

func TestStartThroughAndStopAfterReportFailures(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.standBy()
		if f.Break("b", true); f.m.StartThrough(f.Context(), "b") == nil {
			f.Error("a broken unit starts")
		}
		f.wantJobs("start a", "start b")
		f.Break("b", false)
		f.must(f.m.Start(f.Context()))
		f.wantJobs("start a", "start b")
		if f.Leave("b", failedUnmount); f.m.StopAfter(f.Context(), "a") == nil {
			f.Error("the stop has succeeded")
		}
	})
}

func TestStartSkipsOnlyWhatStartThroughHasJustStarted(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.StartThrough(f.Context(), "a"))
		f.must(f.m.StopAfter(f.Context(), "a"))
		f.must(f.m.Start(f.Context()))
		f.wantJobs("start a", "stop b", "start a", "start b")
		f.must(f.m.StartThrough(f.Context(), "a"))
		f.must(f.m.Start(f.Context()))
		f.must(f.m.Start(f.Context()))
		f.wantJobs("start a", "start b", "start a", "start b")
		f.must(f.m.StartThrough(f.Context(), "a"))
		f.Upgrade("a", time.Second/2)
		f.wantJobs("start a")
		f.must(f.m.Start(f.Context()))
		go f.m.Supervise(f.Context())
		f.set("a", "b", "c")
		f.wantJobs("start a", "start b", "start c")
	})
}
