package health

import (
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// riseFall applies rise and fall thresholds to a check's results. The first
// result sets the state immediately, since there is no history at startup.
// After that, it takes [riseFall.fall] consecutive failures or
// [riseFall.rise] consecutive successes to change it.
type riseFall struct {
	fall, rise int
	known      bool
	healthy    bool
	failures   int // consecutive
	successes  int // consecutive
}

// add records a result and reports whether the state changed.
func (j *riseFall) add(ok bool) (changed bool) {
	if ok {
		j.successes++
		j.failures = 0
	} else {
		j.successes = 0
		j.failures++
	}
	healthy := j.healthy
	switch {
	case !j.known:
		healthy = ok
	case j.healthy && j.failures >= j.fall, !j.healthy && j.successes >= j.rise:
		healthy = !j.healthy
	}
	changed = !j.known || healthy != j.healthy
	j.known = true
	j.healthy = healthy
	return changed
}

// reportedReason paces the reports of a failing check whose error changes. Each goes into the cluster's log, and some
// errors differ in every run.
type reportedReason struct {
	text    string
	at      time.Time
	updates int // since the error was last steady
}

// isDue reports whether a result is to be reported. changed says that the check has changed its state.
func (last *reportedReason) isDue(r Result, changed bool) bool {
	switch {
	case changed:
		*last = reportedReason{text: r.Reason, at: r.Last}
		return true
	case r.Healthy, r.Reason == "", r.Reason == last.text:
		last.updates = 0
		return false
	case r.Last.Sub(last.at) < wait.Backoff(last.updates, 2*time.Second, time.Minute):
		return false
	}
	*last = reportedReason{text: r.Reason, at: r.Last, updates: last.updates + 1}
	return true
}
