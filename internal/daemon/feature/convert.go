package feature

import (
	"errors"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/vip/route"
)

// HealthChanged converts a verdict for the agent and the cluster.
func HealthChanged(v health.Verdict) agent.HealthChanged {
	e := agent.HealthChanged{Healthy: v.Healthy, Reason: v.Reason, Excluded: v.Excluded, OnlyLinks: v.OnlyLinks, Drill: v.Drill, Service: v.Service}
	for _, c := range v.Checks {
		e.Checks = append(e.Checks, cluster.Check{Name: c.Name, Healthy: c.Healthy, Weight: c.Weight, Reason: c.Reason, Holder: c.Holder})
	}
	return e
}

// CorrectForClockStep corrects a timestamp taken by this process for any wall clock step
// since.
func CorrectForClockStep(t time.Time) time.Time {
	now := time.Now()
	return correctedTime(t, now, now.Sub(t))
}

// correctedTime returns t or, if the wall clock has been stepped since t, now minus
// ago, the monotonic time elapsed. After a power failure the clock may start at
// 1970.
func correctedTime(t, now time.Time, ago time.Duration) time.Time {
	if t.IsZero() || (now.Round(0).Sub(t.Round(0))-ago).Abs() < time.Second {
		return t
	}
	return now.Add(-ago)
}

// RouteStates converts the states of routes or rules.
func RouteStates(states []route.State) (converted []control.RouteState) {
	for _, s := range states {
		converted = append(converted, control.RouteState(s))
	}
	return converted
}

// WithExitCode converts an election error to a [control.Error] with an exit
// code.
func WithExitCode(err error) error {
	if err == nil {
		return nil
	}
	e := control.ErrorOf(err)
	if errors.Is(err, cluster.ErrNoLeader) {
		e.Code = control.CodeNoLeader
	}
	if _, ok := errors.AsType[*cluster.UnknownError](err); ok {
		e.Code = control.CodeUsage
	}
	return e
}
