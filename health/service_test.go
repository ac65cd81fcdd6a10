package health

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/program"
)

func holderCheck(name string, startPeriod time.Duration) Check {
	c := check(name)
	c.Holder, c.StartPeriod = true, startPeriod
	return c
}

// hold runs the holder checks of m for a service that was started now. stop returns when they are over.
func hold(t *testing.T, m *Monitor, id int, up bool) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		m.RunHolderChecks(ctx, Service{ID: id, Started: time.Now(), Up: up})
	}()
	return func() {
		cancel()
		<-done
	}
}

// wantService lets time pass, and compares the last report.
func (s *scripts) wantService(t *testing.T, after time.Duration, want ServiceVerdict) {
	t.Helper()
	reports := s.after(after)
	if v := reports[len(reports)-1]; v.Service != want || !v.Known || !v.Healthy {
		t.Errorf("at %s: %+v, want a healthy host with %+v", time.Since(s.began), v, want)
	}
}

func TestAHolderCheckRunsOnlyOnTheHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {fails: true}})
		m := s.monitor(t, holderCheck("web", 0))
		s.wantService(t, time.Minute, ServiceVerdict{})
		stop := hold(t, m, 1, false)
		s.wantService(t, 500*time.Millisecond, ServiceVerdict{ID: 1})
		s.wantService(t, time.Second, ServiceVerdict{ID: 1, Failure: "web: exit status 1: web was here"})
		stop()
		s.wantService(t, time.Minute, ServiceVerdict{})
		if diff := cmp.Diff([]Result{{Name: "web", Holder: true, Standby: true, Healthy: true}}, m.Verdict().Checks); diff != "" {
			t.Errorf("on a standby (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff([]time.Duration{60 * time.Second, 61 * time.Second}, s.starts["web"]); diff != "" {
			t.Errorf("starts (-want +got):\n%s", diff)
		}
	})
}

func TestFailuresInTheStartPeriodDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {fails: true}})
		m := s.monitor(t, holderCheck("web", 10*time.Second))
		defer hold(t, m, 1, false)()
		s.wantService(t, 10500*time.Millisecond, ServiceVerdict{ID: 1})
		if r := m.Verdict().Checks[0]; !r.Starting || r.Failures != 1 || r.Reason == "" {
			t.Errorf("just after the start period: %+v", r)
		}
		s.wantService(t, time.Second, ServiceVerdict{ID: 1, Failure: "web: exit status 1: web was here"})
		s.set("web", behaviour{})
		s.wantService(t, time.Second, ServiceVerdict{ID: 1, Failure: "web: exit status 1: web was here"})
		s.wantService(t, time.Second, ServiceVerdict{ID: 1, Up: true})
	})
}

func TestTheFirstSuccessEndsTheStartPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {fails: true}, "db": {}})
		slow := holderCheck("web", time.Hour)
		slow.Interval = time.Minute
		m := s.monitor(t, slow, holderCheck("db", time.Hour))
		defer hold(t, m, 1, false)()
		s.wantService(t, 2500*time.Millisecond, ServiceVerdict{ID: 1})
		s.set("web", behaviour{})
		s.wantService(t, time.Second, ServiceVerdict{ID: 1, Up: true}) // long before its interval is over
		s.set("web", behaviour{fails: true})
		s.wantService(t, time.Minute, ServiceVerdict{ID: 1, Up: true})
		s.wantService(t, time.Minute, ServiceVerdict{ID: 1, Failure: "web: exit status 1: web was here"})
	})
}

func TestAHungHolderCheckFailsAndDoesNotHoldUpTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {takes: time.Minute, dies: 50 * time.Millisecond}})
		m := s.monitor(t, holderCheck("web", 0))
		stop := hold(t, m, 1, true)
		s.wantService(t, 2100*time.Millisecond, ServiceVerdict{ID: 1, Failure: "web: still running after 500ms, killed: web was here"})
		stop()
		if s.running["web"] != 0 {
			t.Error("a run outlasts the stop")
		}
		s.set("web", behaviour{takes: time.Minute, deaf: true})
		stop = hold(t, m, 2, true)
		s.wantService(t, 100*time.Millisecond, ServiceVerdict{ID: 2, Up: true})
		began := time.Now()
		if stop(); time.Since(began) != program.KillGrace {
			t.Errorf("the stop waits %s for a process that can't be killed", time.Since(began))
		}
		defer hold(t, m, 3, true)()
		s.wantService(t, 5*time.Second, ServiceVerdict{ID: 3, Failure: "web: an earlier run hangs in the kernel and can't be killed"})
		s.set("web", behaviour{})
		s.after(2 * time.Minute) // until the process has ended
	})
}

func TestACheckThatBecomesAHolderCheckForgetsItsJudgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {fails: true}})
		m := s.monitor(t, check("web"))
		s.after(5 * time.Second)
		m.Set([]Check{holderCheck("web", 0)})
		s.wantService(t, 0, ServiceVerdict{})
	})
}

func TestADrillOfAHolderCheckEndsWithTheSwitchover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {}})
		m := s.monitor(t, holderCheck("web", 0))
		stop := hold(t, m, 1, false)
		m.Fail("web", time.Minute, time.Minute)
		s.wantService(t, 3*time.Second, ServiceVerdict{ID: 1, Failure: "web: this is a drill", Drill: true})
		stop()
		defer hold(t, m, 2, false)()
		s.wantService(t, 3*time.Second, ServiceVerdict{ID: 2, Up: true})
	})
}

func TestAScriptGetsTheVariablesOfTheDaemon(t *testing.T) {
	m := NewMonitor(nil, zap.NewNop())
	m.SetEnvironment(func() []string { return []string{"VIPD_STATE=MASTER"} })
	r := runner{try: m.try, check: Check{
		Name: "web", Timeout: time.Minute, Probe: Script{Command: []string{"/bin/sh", "-c", `printf "$VIPD_STATE $VIPD_CHECK"`}},
	}}
	if output, err := r.run(t.Context()); output != "MASTER web" || err != nil {
		t.Errorf("%q, %v", output, err)
	}
}
