package health

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

func TestSuspendInterruptsRunWithoutFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {takes: 400 * time.Millisecond}})
		m := s.monitor(t, check("web"))
		s.after(1200 * time.Millisecond)
		ctx, resume := context.WithCancel(t.Context())
		m.Suspend(ctx)
		s.after(5 * time.Second)
		if r := m.Verdict().Checks[0]; len(s.starts["web"]) != 2 || r.Failures != 0 {
			t.Errorf("while suspended: starts %v, %+v", s.starts["web"], r)
		}
		resume()
		if s.after(0); len(s.starts["web"]) != 3 {
			t.Errorf("the run is not repeated: starts %v", s.starts["web"])
		}
	})
}

func TestResumeKeepsVerdictAndFall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {fails: true}, "new": {takes: 400 * time.Millisecond}})
		m := NewMonitor([]Check{check("web"), check("new")}, zap.NewNop())
		m.try = s.run
		m.Resume([]Result{{Name: "web", Known: true, Healthy: true}})
		var unhealthy atomic.Bool
		go func() {
			_ = m.Run(t.Context(), func(v Verdict) { unhealthy.CompareAndSwap(false, !v.Known || !v.Healthy) })
		}()
		if s.after(900 * time.Millisecond); unhealthy.Load() {
			t.Error("unknown or unhealthy after one failure")
		}
		if s.after(200 * time.Millisecond); !unhealthy.Load() {
			t.Error("healthy after two failures")
		}
	})
}
