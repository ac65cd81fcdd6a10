package downtime

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group/grouptest"
)

// quiet is a host that has lost no lease, and has neither a restored peer nor a pair.
type quiet struct{}

func (quiet) LossReason() (code, text string)                  { return "", "" }
func (quiet) WhyLost() string                                  { return "" }
func (quiet) HadRestoredLeader(cluster.GroupInfo, uint64) bool { return false }
func (quiet) Silence() (time.Duration, bool)                   { return 0, false }

func newTracker(l grouptest.Leader) *Tracker {
	w := NewTracker(l.Group, l.Replicator, l.Peers, l.Group.Data.Disk, quiet{}, quiet{}, quiet{})
	w.Route(l.Router)
	return w
}

func TestRunReachesTheLedgerWithItsEnd(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		w := newTracker(l)
		term := l.Group.Raft.CurrentTerm()
		w.SetTenure(cluster.Tenure{Held: true, Up: true, Term: term})
		time.Sleep(time.Minute)
		w.SetTenure(cluster.Tenure{Term: term, Why: "asked", Planned: true})
		w.reportRuns(t.Context(), false)
		runs := w.Ledger().Runs
		if len(runs) != 1 || runs[0].Ended.Sub(runs[0].Began) != time.Minute || runs[0].Reason != "asked" {
			t.Errorf("the ledger has %+v", runs)
		}
	})
}

func TestTenuresOverlapOnlyWhileBothLast(t *testing.T) {
	own := Past{Term: 2, Began: 10 * time.Second, Ended: 4 * time.Second}
	for other, want := range map[Past]time.Duration{
		{Term: 3, Began: 7 * time.Second}: 3 * time.Second,
		{Term: 3, Began: 2 * time.Second}: 0,
		{}:                                0,
	} {
		if got := own.Overlap(other); got != want {
			t.Errorf("with %+v: %s, want %s", other, got, want)
		}
	}
}
