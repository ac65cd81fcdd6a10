package health

import (
	"errors"
	"slices"
	"time"
)

// drill is a temporary failure injected into a check.
type drill struct {
	check    string
	deadline time.Time     // deadline for the check to become unhealthy; the drill ends otherwise
	duration time.Duration // how long to keep failing once the check is unhealthy
	until    time.Time     // end of the drill; zero until the check is unhealthy; owned by the Run goroutine
}

var errDrill = errors.New("this is a drill")

// Fail injects a failure: the check's runs count as failed until it becomes
// unhealthy, subject to Fall, and then for d more. The injection expires if the
// check is not unhealthy within limit, which can happen with a long interval.
// For a holder check it also ends when the check stops.
func (m *Monitor) Fail(check string, limit, d time.Duration) {
	m.drill.Store(&drill{check: check, deadline: time.Now().Add(limit), duration: d})
}

// fails reports whether a run of check that ended at now counts as failed.
func (d *drill) fails(check string, now time.Time) bool {
	if d == nil || d.check != check {
		return false
	}
	return (d.until.IsZero() && now.Before(d.deadline)) || now.Before(d.until)
}

// markUnhealthy records that the check has become unhealthy.
func (d *drill) markUnhealthy(now time.Time) {
	if d.until.IsZero() {
		d.until = now.Add(d.duration)
	}
}

// onlyDrillFails reports whether a drill has failed all checks that make the host unhealthy.
func (m *Monitor) onlyDrillFails() bool {
	return !slices.ContainsFunc(m.states, func(w *checkState) bool {
		r := w.result
		return !w.drilled && !r.Healthy && r.Weight == 0 && !r.Holder && !r.Exclusive
	})
}
