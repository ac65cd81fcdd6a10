package health

import (
	"time"

	"github.com/vipd/vipd/internal/wait"
)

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
