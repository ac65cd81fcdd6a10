package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/downtime"
)

// The loser of a pair's split can have served in a later term than the winner's.
func TestRunOfADiscardedTermNeitherBlocksNorEntersTheHistory(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, half)
		n := hosts[0].node
		term := n.Lease().Term
		n.saveRun(downtime.Run{Host: n.name, Term: term + 20, Began: time.Now(), End: downtime.End{Ended: time.Now(), Reason: "split"}})
		n.loadLastRun()
		n.SetTenure(cluster.Tenure{Held: true, Up: true, Term: term})
		time.Sleep(5 * time.Second)
		if runs := n.Ledger().Runs; len(runs) != 1 || runs[0].Term != term {
			t.Errorf("the history has the runs %+v", runs)
		}
		n.loadLastRun() // as the next start does
		if left := n.unreportedRuns(term+30, false); len(left) > 0 {
			t.Errorf("a later leader would get %+v", left)
		}
		haltAll(t, hosts)
	})
}
