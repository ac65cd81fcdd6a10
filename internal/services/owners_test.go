package services

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

// moveUnit runs test with a manager that has started a and b, and a standby's manager that lists a too.
func moveUnit(t *testing.T, test func(f *fixture, endFirst func(), second *Manager)) {
	synctest.Test(t, func(t *testing.T) {
		var owners Owners
		f := &fixture{T: t, Host: new(systemdtest.Host)}
		run := func(ctx context.Context, units ...string) *Manager {
			m := NewManager(f, ocf.NewSet(new(ocftest.Host), zap.NewNop()), list(units...), zap.NewNop())
			m.Share(&owners)
			go m.Run(ctx)
			synctest.Wait()
			return m
		}
		first, endFirst := context.WithCancel(t.Context())
		defer endFirst()
		f.m = run(first, "a", "b")
		f.must(f.m.Start(first))
		f.wantJobs("start a", "start b")
		second := run(t.Context(), "a")
		f.must(second.Stop(t.Context()))
		f.wantJobs()
		test(f, endFirst, second)
	})
}

func TestMovedUnitStopsAfterThoseThatDependOnIt(t *testing.T) {
	moveUnit(t, func(f *fixture, _ func(), second *Manager) {
		f.Slow("b", 1500*time.Millisecond)
		f.m.Set(nil, list("a"))
		f.m.Wake()
		f.wantJobs("stop b")
		f.wantJobs("stop a")
		if all := second.Diagnostics(); len(all) > 0 {
			f.Errorf("the new group warns: %v", all)
		}
	})
}

func TestMovedUnitIsStoppedByItsFirstManager(t *testing.T) {
	moveUnit(t, func(f *fixture, endFirst func(), _ *Manager) {
		f.must(f.m.Stop(f.Context()))
		endFirst()
		f.wantJobs("stop b", "stop a")
	})
}

func TestMovedUnitStopsOnceItsFirstManagerHasEnded(t *testing.T) {
	moveUnit(t, func(f *fixture, endFirst func(), _ *Manager) {
		endFirst()
		f.wantJobs("stop a")
	})
}

func TestUnmanagedStandbyStopsOnlyWhatItHasStarted(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.StartThrough(f.Context(), "a"))
		f.m.Unmanage(true)
		f.Queue("b", true)
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("start a", "stop a")
		f.wantCodes(diag.CodeServiceUnmanaged)
		f.m.Unmanage(false)
		f.wantJobs("stop b")
		f.wantCodes()
	})
}

func TestMovedUnitDoesNotKeepItsNewManagerFromStoppingOthers(t *testing.T) {
	moveUnit(t, func(f *fixture, _ func(), second *Manager) {
		second.Set(list("c", "a"), nil)
		synctest.Wait()
		f.must(second.StartThrough(f.Context(), "c"))
		if f.must(second.Stop(f.Context())); !f.Peek("c").Stopped() {
			f.Error("the stop has returned, and c runs")
		}
		f.wantJobs("start c", "stop c")
	})
}

func TestOwnersKeepAnItemUntilItsOwnManagerGivesItUp(t *testing.T) {
	var o Owners
	first, second := new(Manager), new(Manager)
	o.keep(first, []string{"a", "b"})
	o.keep(first, []string{"a"}) // nobody waits
	freed := o.next()
	if o.keep(second, []string{"b"}); !o.excludes(second, "a") || !o.excludes(first, "b") || isClosed(freed) {
		t.Errorf("the owners are %v", o.of)
	}
}
