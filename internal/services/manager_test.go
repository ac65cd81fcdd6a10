package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

// fixture is a manager of the units a and b on a model of systemd. It notes the jobs.
type fixture struct {
	*testing.T
	*systemdtest.Host
	m    *Manager
	mu   sync.Mutex
	jobs []string

	spared      []string      // by the last stop
	unsignalled string        // a unit that has failed, of which only State knows
	busy        time.Duration // how long State takes to say so
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) change(edit func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	edit()
}

func (f *fixture) State(ctx context.Context, unit string) (systemd.State, error) {
	var failed bool
	if f.change(func() { failed = unit == f.unsignalled }); failed {
		select {
		case <-time.After(f.busy):
			return systemd.State{Active: "failed"}, nil
		case <-ctx.Done():
			return systemd.State{}, context.Cause(ctx)
		}
	}
	s, err := f.Host.State(ctx, unit)
	if err != nil {
		return systemd.State{}, err
	}
	return s, nil
}

func (f *fixture) Start(ctx context.Context, unit string) error {
	if f.note("start " + unit); unit == "stubborn" {
		time.Sleep(time.Second)
	}
	return f.Host.Start(ctx, unit)
}

func (f *fixture) Stop(ctx context.Context, unit string, spare ...string) error {
	f.change(func() { f.spared = spare })
	if f.note("stop " + unit); unit == "stubborn" {
		time.Sleep(time.Second)
		return errors.New("it is active")
	}
	return f.Host.Stop(ctx, unit)
}

// Watch treats some units as their names say.
func (f *fixture) Watch(ctx context.Context, unit string, report func(systemd.State, error)) {
	switch unit {
	case "unanswered":
	case "unreachable":
		report(systemd.State{}, systemd.ErrAbsent)
	case "masked":
		f.Host.Watch(ctx, unit, func(s systemd.State, err error) { s.Load = "masked"; report(s, err) })
	case "slow":
		time.Sleep(100 * time.Millisecond)
		fallthrough
	default:
		f.Host.Watch(ctx, unit, report)
	}
}

func (f *fixture) note(job string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.jobs = append(f.jobs, job)
}

// wantJobs checks the jobs since the last call, after a second.
func (f *fixture) wantJobs(want ...string) {
	f.Helper()
	time.Sleep(time.Second)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.jobs, want) {
		f.Errorf("jobs %q, want %q", f.jobs, want)
	}
	f.jobs = nil
}

func (f *fixture) wantCodes(want ...diag.Code) {
	f.Helper()
	var got []diag.Code
	for _, d := range f.m.Diagnostics() {
		got = append(got, d.Code)
	}
	if !slices.Equal(got, want) {
		f.Errorf("diagnostics %v, want %v", f.m.Diagnostics(), want)
	}
}

func (f *fixture) set(units ...string) {
	f.m.Set(list(units...), list("elsewhere"))
	f.m.Wake()
}

func list(units ...string) (all []Service) {
	for _, unit := range units {
		all = append(all, Default(unit))
	}
	return all
}

// hold starts and supervises the units.
func (f *fixture) hold() (shutdown chan bool) {
	f.Helper()
	if err := f.m.Start(f.Context()); err != nil {
		f.Fatal(err)
	}
	f.wantJobs("start a", "start b")
	shutdown = make(chan bool, 1)
	go func() { shutdown <- f.m.Supervise(f.Context()) }()
	return shutdown
}

// failure watches the check of b for d, and returns its first failure and when it came.
func (f *fixture) failure(d time.Duration) (string, time.Duration) {
	began := time.Now()
	for end := time.After(d); ; {
		changed := f.m.Changed()
		if err := f.m.Check("b"); err != nil {
			return err.Error(), time.Since(began)
		}
		select {
		case <-changed:
		case <-end:
			return "", 0
		}
	}
}

func simulate(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, Host: new(systemdtest.Host)}
		f.m = NewManager(f, ocf.NewSet(new(ocftest.Host), zap.NewNop()), list("a", "b"), zap.NewNop())
		go f.m.Run(t.Context())
		test(f)
	})
}

func TestResumeToleratesARestartBetweenTheProcesses(t *testing.T) {
	simulate(t, func(f *fixture) {
		if err := f.m.Start(f.Context()); err != nil {
			f.Fatal(err)
		}
		f.Restart("b")
		f.m = NewManager(f, ocf.NewSet(new(ocftest.Host), zap.NewNop()), list("a", "b"), zap.NewNop())
		f.m.Resume(true)
		go f.m.Run(f.Context())
		synctest.Wait()
		if failure, _ := f.failure(time.Minute); failure != "" {
			f.Errorf("the check fails: %s", failure)
		}
	})
}

func TestCheckTellsRestartsFromFailures(t *testing.T) {
	crashes := func(n int, every time.Duration) func(*fixture) {
		return func(f *fixture) {
			for i := range n {
				time.AfterFunc(time.Duration(i)*every, func() { f.Crash("b", true) })
			}
		}
	}
	for name, test := range map[string]struct {
		happens func(*fixture)
		failure string
		after   time.Duration
	}{
		"crash":            {func(f *fixture) { f.Crash("b", false) }, "failed", 0},
		"stop":             {func(f *fixture) { f.Queue("b", false) }, "deactivating", 0},
		"restart":          {func(f *fixture) { f.Restart("b") }, "", 0},
		"slow restart":     {func(f *fixture) { f.Slow("b", time.Minute); f.Restart("b") }, "", 0},
		"endless restart":  {func(f *fixture) { f.Slow("b", time.Hour); f.Restart("b") }, "still deactivating after 4m0s", 4 * time.Minute},
		"failing restart":  {func(f *fixture) { f.Break("b", true); f.Restart("b") }, "failed", 2 * systemdtest.Step},
		"Restart=":         {crashes(4, 3*time.Second), "", 0},
		"slow Restart=":    {func(f *fixture) { f.Slow("b", time.Minute); f.Crash("b", true) }, "still activating after 10s", 10 * time.Second},
		"crash loop":       {crashes(5, 30*time.Second), "crashing: systemd has restarted it 5 times", 2 * time.Minute},
		"rare crashes":     {crashes(8, 61*time.Second), "", 0},
		"upgrade":          {func(f *fixture) { f.Upgrade("b", time.Minute) }, "", 0},
		"endless upgrade":  {func(f *fixture) { f.Upgrade("b", time.Hour) }, "still inactive after 4m0s", 4*time.Minute + systemdtest.Step},
		"crash in upgrade": {func(f *fixture) { f.Upgrade("other", time.Minute); f.Crash("b", false) }, "failed", 0},
		"re-execution":     {func(f *fixture) { f.Reexec(time.Minute) }, "", 0},
		"crash in absence": {func(f *fixture) { f.Reexec(time.Second); f.Crash("b", false) }, "failed", time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(f *fixture) {
				f.hold()
				test.happens(f)
				if failure, after := f.failure(10 * time.Minute); failure != test.failure || after != test.after {
					f.Errorf("%q after %v, want %q after %v", failure, after, test.failure, test.after)
				}
				if test.failure == "" && !f.Peek("b").Running() {
					f.Errorf("the check passes, and the unit is %s", f.Peek("b"))
				}
			})
		})
	}
}

func TestStartEndsAtTheFirstFailure(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Break("a", true)
		if d, _ := diag.Of(f.m.Start(f.Context())); d.Code != diag.UnitStartFailed || d.Subject != "a" {
			f.Errorf("got %v", d)
		}
		f.wantJobs("start a")
	})
}

func TestStopFailsAfterItsTimeout(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		f.Slow("b", 3*time.Minute)
		if err := f.m.Stop(f.Context()); err == nil || !strings.Contains(err.Error(), "b did not stop: its stop_timeout of 2m0s has expired") {
			f.Errorf("got %v", err)
		}
		f.wantCodes(diag.UnitStopFailed)
	})
}

func TestStandbyStopsAUnitUnlessItIsPrepared(t *testing.T) {
	simulate(t, func(f *fixture) {
		if err := f.m.Stop(f.Context()); err != nil {
			f.Fatal(err)
		}
		f.wantJobs("stop b", "stop a")
		f.Queue("a", true)
		f.wantJobs("stop a")
		f.wantCodes(diag.UnitOnStandby)
		time.Sleep(strayMemory)
		f.wantCodes()
		f.m.Allow()
		f.Queue("a", true)
		f.wantJobs()
	})
}

func TestReloadOnAStandbyStopsRunningUnitsInReverseOrder(t *testing.T) {
	simulate(t, func(f *fixture) {
		if err := f.m.Stop(f.Context()); err != nil {
			f.Fatal(err)
		}
		f.Queue("mount", true)
		f.Queue("slow", true)
		f.wantJobs("stop b", "stop a")
		f.set("a", "b", "mount", "slow")
		f.wantJobs("stop slow", "stop mount")
	})
}

func TestShutdownIsNoFailure(t *testing.T) {
	simulate(t, func(f *fixture) {
		shutdown := f.hold()
		f.ShutDown()
		if failure, _ := f.failure(time.Hour); failure != "" || !<-shutdown {
			f.Errorf("the check says %q", failure)
		}
	})
}

func TestCancelledStopIsNotOvertaken(t *testing.T) {
	simulate(t, func(f *fixture) {
		if err := f.m.Start(f.Context()); err != nil {
			f.Fatal(err)
		}
		f.Slow("b", time.Minute)
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		if f.m.Stop(ctx) == nil {
			f.Error("the stop has succeeded")
		}
		f.wantJobs("start a", "start b", "stop b")
	})
}

func TestReloadAppliesNewTimeouts(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		hasty := list("a", "b", "c")
		hasty[1].RestartTimeout, hasty[1].StopTimeout, hasty[2].StartTimeout = time.Second, time.Second, time.Second
		f.Slow("b", time.Minute)
		f.Slow("c", time.Minute)
		f.m.Set(hasty, nil)
		f.Crash("b", true)
		if failure, after := f.failure(time.Minute); after != time.Second {
			f.Errorf("%q after %v", failure, after)
		}
		if time.Sleep(time.Second); !strings.Contains(fmt.Sprint(f.m.Reports()[2].Last.Err), "its start_timeout of 1s has expired") {
			f.Errorf("the start of c: %v", f.m.Reports()[2].Last.Err)
		}
		if err := f.m.Stop(f.Context()); !strings.Contains(fmt.Sprint(err), "b did not stop: its stop_timeout of 1s has expired") {
			f.Errorf("the stop: %v", err)
		}
	})
}

func TestSuperviseStartsAUnitOnlyAfterThoseBeforeIt(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		f.Break("c", true)
		f.set("a", "b", "c", "d")
		f.wantJobs("start c")
		f.Break("c", false)
		f.Queue("c", true) // by hand
		f.wantJobs("start d")
		f.Crash("a", false)
		time.Sleep(time.Second)
		f.set("a", "b", "c", "d", "e")
		f.wantJobs("start e")
	})
}

func TestStrayUnitIsLoggedOnlyByTheFirstStop(t *testing.T) {
	for name, test := range map[string]struct {
		before func(*Manager)
		logged int
	}{
		"a new daemon":   {func(*Manager) {}, 1},
		"after a start":  {(*Manager).Allow, 0},
		"after a resume": {func(m *Manager) { m.Resume(true) }, 0},
	} {
		withResources(t, disks("a:/1"), func(r *resourceRig) {
			r.agents.Set("a:/1", true)
			time.Sleep(2 * ocftest.Interval)
			test.before(r.Manager)
			r.expect(r.Stop(r.Context()), "")
			if got := r.logged.FilterField(zap.String("code", string(diag.UnitOnStandby))).Len(); got != test.logged {
				r.Errorf("%s: logged %d times", name, got)
			}
		})
	}
}

func TestReloadThatIsTakenBackKeepsARestartHarmless(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		f.Slow("b", time.Second)
		f.Restart("b")
		synctest.Wait()
		f.m.Set(list("a"), nil)
		f.set("a", "b")
		if failure, _ := f.failure(time.Minute); failure != "" {
			f.Errorf("the check says %q", failure)
		}
		f.wantJobs()
	})
}
