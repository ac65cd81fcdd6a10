package heartbeat

import (
	"context"
	"testing"
	"time"
)

func TestAnAlarmWaitsAsLongAsItShall(t *testing.T) {
	for name, alarm := range map[string]Alarm{"Go": GoAlarm, "kernel": KernelAlarm} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			wait := alarm(ctx)
			for range 3 {
				const d = 5 * time.Millisecond
				began := time.Now()
				if wait(d); time.Since(began) < d {
					t.Errorf("waited %v instead of %v", time.Since(began), d)
				}
			}
			if n := testing.AllocsPerRun(10, func() { wait(time.Microsecond) }); n != 0 {
				t.Errorf("%v allocations", n)
			}
			time.AfterFunc(5*time.Millisecond, cancel)
			wait(time.Hour)
			wait(time.Hour)
		})
	}
}
