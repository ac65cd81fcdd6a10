package compat

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/internal/control"
)

// CheckDowntime checks that periods has all the downtime that a release has reported in a status: its own periods, or
// else the measured gap of each change of holder.
func CheckDowntime(t testing.TB, reported control.Status, periods []downtime.Period) {
	t.Helper()
	check := func(term uint64, lasted control.Millis) {
		same := func(p downtime.Period) bool {
			return p.Term == term && (p.Ended.Sub(p.Began)-lasted.Duration()).Abs() < 5*time.Millisecond
		}
		if !slices.ContainsFunc(periods, same) {
			t.Errorf("%s, group %q: the downtime of %s before term %d is not in %+v",
				reported.Node.Name, reported.Group, lasted.Duration(), term, periods)
		}
	}
	for _, d := range reported.Downtime {
		if !d.Open {
			check(d.ToTerm, d.Lasted)
		}
	}
	for _, c := range reported.History {
		if len(reported.Downtime) == 0 && c.From != "" && c.Unheld > 0 {
			check(c.Term, c.Stopping+c.Unheld+c.Started)
		}
	}
}
