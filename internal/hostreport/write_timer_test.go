package hostreport

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWriteTimerReportsOnlySlownessThatLasts(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		flushes []time.Duration
		want    time.Duration
	}{
		"fast":      {[]time.Duration{5 * ms}, 0},
		"one delay": {[]time.Duration{800 * ms, 5 * ms}, 0},
		"slow":      {[]time.Duration{400 * ms, 310 * ms, 350 * ms}, 600 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var timer WriteTimer
				timer.Suspect()
				flushes := 0
				err := timer.Measure(func() error {
					time.Sleep(c.flushes[flushes])
					flushes++
					return nil
				})
				if err != nil || timer.WriteTime() != c.want || flushes != len(c.flushes) {
					t.Errorf("a write takes %s after %d flushes: %v", timer.WriteTime(), flushes, err)
				}
				if timer.isDue() != (c.want > 0) {
					t.Errorf("the next test is due at once: %t", timer.isDue())
				}
			})
		})
	}
}

func TestSuspendedWriteTimerEndsItsFlushAndBeginsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var timer WriteTimer
		var flushes atomic.Int32
		measure := func() {
			_ = timer.Measure(func() error {
				time.Sleep(600 * time.Millisecond)
				flushes.Add(1)
				return nil
			})
		}
		go measure()
		synctest.Wait()
		resume := timer.Suspend(t.Context())
		if measure(); flushes.Load() != 1 {
			t.Errorf("%d flushes have ended", flushes.Load())
		}
		resume()
		if measure(); flushes.Load() == 1 {
			t.Error("the tests do not go on")
		}
	})
}
