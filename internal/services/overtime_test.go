package services

import (
	"context"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/overtime"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

func TestSlowStartOfAUnitIsLeftToFinish(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Slow("a", time.Hour)
		f.must(f.m.Start(f.Context()))
		f.wantJobs("start a", "start b")
	})
}

func TestSlowStartOfAUnitHoldsUpNoStop(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Slow("a", time.Hour)
		ctx, cancel := context.WithTimeout(f.Context(), 5*time.Minute)
		defer cancel()
		_ = f.m.Start(ctx)
		f.Slow("a", 0)
		began := time.Now()
		f.must(f.m.Stop(f.Context()))
		if time.Since(began) > time.Second || !f.m.Stopped() {
			f.Errorf("after %v: %v", time.Since(began), f.m.Items())
		}
	})
}

func TestWantedStartOfAResourceOutlastsTheAgentsAdvice(t *testing.T) {
	for set, want := range map[time.Duration]time.Duration{0: overtime.Longest, time.Minute: time.Minute} {
		items := disks("a:/1")
		items[0].OCF.Timing.Start = set
		withResources(t, items, func(r *resourceRig) {
			r.agents.Break("start", ocftest.Hangs)
			began := time.Now()
			r.expect(r.Start(r.Context()), "start timed out after "+want.String())
			if took := time.Since(began); took < want || took > want+time.Second {
				r.Errorf("with start_timeout %v, it took %v", set, took)
			}
		})
	}
}
