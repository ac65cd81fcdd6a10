package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/test/tier"
)

// The loser of a pair's split can have served in a later term than the winner's.
func TestRunOfADiscardedTermNeitherBlocksNorEntersTheHistory(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		n := hosts[0].node
		term := n.Lease().Term
		n.Tenures.SaveRun(downtime.Run{Host: n.group.Name, Term: term + 20, Began: time.Now(), Ended: time.Now(), Reason: "split"})
		n.Tenures.LoadLastRun()
		n.Tenures.SetTenure(cluster.Tenure{Held: true, Up: true, Term: term})
		time.Sleep(5 * time.Second)
		if runs := n.Tenures.Ledger().Runs; len(runs) != 1 || runs[0].Term != term {
			t.Errorf("the history has the runs %+v", runs)
		}
		n.Tenures.LoadLastRun() // as the next start does
		if left := n.Tenures.UnreportedRuns(term+30, false); len(left) > 0 {
			t.Errorf("a later leader would get %+v", left)
		}
		haltAll(t, hosts)
	})
}

// After a stall, the agent may learn of a failed check before it learns of the lost lease.
func TestRunEndsWithItsLeaseWhateverTheAgentNoticesFirst(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, held := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			w, hosts := form(t, 3, defaultDetect)
			n := hosts[0].node
			term := n.Lease().Term
			n.Tenures.SetTenure(cluster.Tenure{Held: true, Up: true, Term: term})
			time.Sleep(5 * time.Second)
			w.isolate(hosts[0].cfg.Address.String(), true)
			cut := time.Now()
			time.Sleep(time.Minute)
			n.Tenures.SetTenure(cluster.Tenure{Held: held, Term: term})
			if runs := n.Tenures.UnreportedRuns(term+1, false); len(runs) != 1 || runs[0].Ended.Sub(cut).Abs() > defaultDetect {
				t.Errorf("held %t: after a cut at %s, the runs are %+v", held, cut, runs)
			}
			haltAll(t, hosts)
		})
	}
}

// The holder of a pair can have its lease back before its agent runs again after a stall.
func TestRunIsInterruptedByAnExpiryThatTheAgentMisses(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		n := hosts[0].node
		n.Tenures.SetTenure(cluster.Tenure{Held: true, Up: true, Term: n.Lease().Term})
		time.Sleep(5 * time.Second)
		n.group.Protocol.SetFitness(lease.Unable)
		await(t, "the lease expires", func() bool { return !n.Lease().Held })
		expired := time.Now()
		time.Sleep(defaultDetect / 5)
		n.group.Protocol.SetFitness(lease.Ready)
		time.Sleep(5 * time.Second)
		if runs := n.Tenures.Ledger().Runs; len(runs) != 2 || runs[0].Ended.Sub(expired).Abs() > defaultDetect/10 || runs[1].Over() {
			t.Errorf("after an expiry at %s, the runs are %+v", expired, runs)
		}
		haltAll(t, hosts)
	})
}

func TestRunEndsWhenItsHostLastHadTheClientsNetwork(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		n := hosts[0].node
		term := n.Lease().Term
		n.Tenures.SetTenure(cluster.Tenure{Held: true, Up: true, Term: term})
		time.Sleep(5 * time.Second)
		attached := time.Now()
		time.Sleep(3 * time.Second)
		n.Tenures.SetTenure(cluster.Tenure{Held: true, Term: term, Why: "a dead port", Attached: attached})
		time.Sleep(5 * time.Second)
		last := n.Tenures.Ledger().Last()
		if last.Ended.Sub(attached).Abs() > defaultDetect/10 || last.Measured != cluster.AtMost {
			t.Errorf("the host last had the network at %s, and its run is %+v", attached, last)
		}
		haltAll(t, hosts)
	})
}

// The old process has no time to report the end of its run.
func TestRunThatEndsJustBeforeARestartReachesTheNextProcess(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		h := hosts[0]
		term := h.node.Lease().Term
		h.node.Tenures.SetTenure(cluster.Tenure{Held: true, Up: true, Term: term})
		time.Sleep(5 * time.Second)
		ended := time.Now()
		h.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: term, Failure: "a failed check"})
		record, abandon := h.node.Suspend()
		abandon()

		next := hosts[1].node // it has no runs of its own
		next.Tenures.InheritRuns(record.Runs)
		runs := next.Tenures.UnreportedRuns(term, false)
		if len(runs) != 1 || !runs[0].Ended.Equal(ended) || runs[0].Reason != "a failed check" {
			t.Errorf("after an end at %s, the next process has the runs %+v", ended, runs)
		}
		haltAll(t, hosts)
	})
}
