package health

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

func TestInADrillACheckFailsByItsOwnRulesAndIsWellAgainByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMonitor([]Check{
			{Name: "web", Interval: time.Second, Timeout: time.Minute, Fall: 3, Rise: 2},
			{Name: "db", Interval: time.Second, Timeout: time.Minute},
		}, zap.NewNop())
		m.RunInstead(func(context.Context, Check) error { return nil })
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		began := time.Now()
		changes := make(chan time.Duration, 10)
		go func() {
			well := false
			_ = m.Run(ctx, func(v Verdict) {
				if v.Healthy != well {
					well = v.Healthy
					changes <- time.Since(began).Round(time.Second)
				}
			})
		}()
		time.Sleep(9500 * time.Millisecond)
		m.Fail("web", time.Minute, 5*time.Second)
		time.Sleep(time.Minute)
		// It fails at 10, 11 and 12 s, and from 17 s on it succeeds.
		for _, want := range []time.Duration{0, 12 * time.Second, 18 * time.Second} {
			if got := <-changes; got != want {
				t.Errorf("the verdict changed after %s, want %s", got, want)
			}
		}
		if len(changes) > 0 {
			t.Errorf("the verdict changed once more, after %s", <-changes)
		}
	})
}

func TestADrillThatIsOverMakesNoCheckFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMonitor([]Check{{Name: "backup", Interval: time.Hour, Timeout: time.Minute}}, zap.NewNop())
		m.RunInstead(func(context.Context, Check) error { return nil })
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _ = m.Run(ctx, func(Verdict) {}) }()
		time.Sleep(time.Minute)
		m.Fail("backup", 15*time.Minute, 5*time.Second)
		time.Sleep(time.Hour)
		if v := m.Verdict(); !v.Healthy {
			t.Errorf("the address would move an hour after the drill: %s", v.Reason)
		}
	})
}

func TestAVerdictTellsADrillFromARealFailure(t *testing.T) {
	for _, broken := range []string{"web", "db"} {
		synctest.Test(t, func(t *testing.T) {
			m := NewMonitor([]Check{
				{Name: "web", Interval: time.Second, Timeout: time.Minute},
				{Name: "db", Interval: time.Second, Timeout: time.Minute},
			}, zap.NewNop())
			var isBroken, isDrill atomic.Bool
			m.RunInstead(func(_ context.Context, c Check) error {
				if c.Name == broken && isBroken.Load() {
					return errors.New("refused")
				}
				return nil
			})
			go func() { _ = m.Run(t.Context(), func(v Verdict) { isDrill.Store(v.Drill) }) }()
			time.Sleep(10 * time.Second)
			m.Fail("web", time.Minute, 20*time.Second)
			if time.Sleep(10 * time.Second); !isDrill.Load() {
				t.Error("the drill counts as a real failure")
			}
			isBroken.Store(true)
			if time.Sleep(time.Minute); isDrill.Load() || m.Verdict().Healthy {
				t.Errorf("the failure of %s, which has begun during the drill, is not reported as real", broken)
			}
		})
	}
}
