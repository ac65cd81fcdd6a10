package services

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

// resume replaces the manager with that of a new process.
func (f *fixture) resume(started bool, units ...string) {
	f.m = NewManager(f, ocf.NewSet(new(ocftest.Host), zap.NewNop()), list(units...), zap.NewNop())
	f.m.Resume(started, units...)
	go f.m.Run(f.Context())
	synctest.Wait()
}

func TestResumedStandbyStopsAStrayUnit(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Queue("a", true) // between the processes
		f.resume(false, "a", "b")
		f.wantJobs("stop a")
		f.Queue("b", true)
		f.wantJobs("stop b")
		if failure, _ := f.failure(time.Minute); failure != "" || !f.m.Stopped() {
			f.Errorf("the check says %q: %v", failure, f.m.Reports())
		}
	})
}

func TestResumedHolderKeepsAndChecksItsUnits(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Queue("a", true)
		f.Queue("b", true)
		time.Sleep(time.Second)
		f.resume(true, "a", "b")
		go f.m.Supervise(f.Context())
		f.wantJobs()
		f.Crash("b", false)
		if failure, _ := f.failure(time.Minute); failure != "failed" {
			f.Errorf("after a crash, the check says %q", failure)
		}
	})
}

func TestResumedHolderStartsAUnitThatAnUnseenUpgradeHasStopped(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Queue("b", true)
		time.Sleep(time.Second)
		f.Upgrade("b", time.Second) // between the processes
		time.Sleep(2 * time.Second)
		f.resume(true, "b")
		go f.m.Supervise(f.Context())
		f.wantJobs("start b")
		if failure, _ := f.failure(time.Minute); failure != "" {
			f.Errorf("the check says %q", failure)
		}
		f.Queue("b", false)
		if failure, _ := f.failure(time.Minute); failure != "deactivating" {
			f.Errorf("after a later stop, the check says %q", failure)
		}
	})
}

func TestResumedHolderDoesNotStartAUnitThatHadFailedItsCheck(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.m = NewManager(f, ocf.NewSet(new(ocftest.Host), zap.NewNop()), list("b"), zap.NewNop())
		f.m.Resume(true)
		go f.m.Run(f.Context())
		go f.m.Supervise(f.Context())
		f.wantJobs()
		if failure, _ := f.failure(time.Minute); failure != "inactive" {
			f.Errorf("the check says %q", failure)
		}
	})
}

func TestResumedHolderTakesNoStoppedResourceForAnUpgrade(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Calls()
		r.crash()
		r.agents.Set("a:/1", false)
		m := NewManager(new(systemdtest.Host), ocf.NewSet(&r.agents, zap.NewNop()), disks("a:/1"), zap.NewNop())
		m.Resume(true, "a")
		go m.Run(r.Context())
		go m.Supervise(r.Context())
		time.Sleep(time.Minute)
		r.calls()
		if m.Check("a") == nil {
			r.Error("the check passes")
		}
	})
}

func TestSettledIsFalseWhileANewProcessWouldMisjudge(t *testing.T) {
	for name, test := range map[string]struct {
		happens func(*fixture)
		settled bool
	}{
		"nothing":           {func(*fixture) {}, true},
		"a failed unit":     {func(f *fixture) { f.Crash("b", false) }, true},
		"a restarting unit": {func(f *fixture) { f.Slow("b", time.Minute); f.Restart("b") }, false},
		"an abandoned unit": {func(f *fixture) { f.Upgrade("b", time.Second/2) }, false},
		"a removed unit":    {func(f *fixture) { f.m.Set(list("a"), nil) }, false},
		"a job":             {func(f *fixture) { f.Slow("b", time.Minute); go f.m.Stop(f.Context()) }, false},
		"a restarting unit that is not started": {func(f *fixture) {
			f.Queue("c", true)
			f.set("a", "b", "c")
			time.Sleep(time.Second)
			f.Slow("c", time.Minute)
			f.Restart("c")
		}, true},
	} {
		simulate(t, func(f *fixture) {
			f.must(f.m.Start(f.Context()))
			synctest.Wait()
			test.happens(f)
			if time.Sleep(time.Second); f.m.Settled() != test.settled {
				f.Errorf("%s: settled: %t", name, !test.settled)
			}
		})
	}
}

func TestResumedStandbyDoesNotTakeAnUnusableUnitForARestartingOne(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Upgrade("other", time.Minute)
		if f.resume(false, "masked"); f.m.Obstacle(f.Context()) == nil {
			f.Error("a masked unit is no obstacle")
		}
	})
}
