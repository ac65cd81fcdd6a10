package downtime

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
)

// This file measures how long the VIPs had no holder. It compares durations rather than the clocks of two hosts. The
// previous holder knows how long ago it released the VIPs, and asks the new holder how long it has held them; the
// difference is exact apart from network latency. If the previous holder has failed, the new one uses an estimate from
// last_held.go.

// measureDelay is how long a new holder waits after a switchover, to let the
// previous holder measure the downtime first.
const measureDelay = time.Second

// measureBefore measures the downtime before this host's tenures.
func (w *Tracker) measureBefore(ctx context.Context) {
	history := w.group.Machine.State().History
	for {
		t, found := w.nextUnmeasured(history)
		if !found {
			return
		}
		until, accuracy := w.findLastHeld(ctx, t.term)
		m := cluster.Measurement{Term: t.term, Unheld: t.began.Sub(until), Measured: accuracy}
		if accuracy == cluster.Exact {
			m.LostCode, m.Lost = w.reporter.LossReason()
		}
		w.measurements.add(m)
	}
}

// nextUnmeasured returns a tenure whose preceding downtime has not been measured, and marks it as measured.
func (w *Tracker) nextUnmeasured(history cluster.History) (_ tenure, found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.tenures {
		t := &w.tenures[i]
		at := slices.IndexFunc(history, func(c cluster.Change) bool { return c.Term == t.term })
		if t.measuredBefore || !t.first || at < 1 {
			continue
		}
		if history[at].Planned && w.group.Now().Sub(t.began) < measureDelay {
			continue
		}
		t.measuredBefore = true
		return *t, true
	}
	return tenure{}, false
}

// maxExactTenure is the longest time that the new holder may have held for the
// measurement to count as exact. Clocks drift by up to 0.1 ms per second, which
// amounts to 30 ms by then.
const maxExactTenure = 5 * time.Minute

// measureAfter measures the downtime after this host's last tenure. It returns true
// if nothing is left to measure under the current leader.
func (w *Tracker) measureAfter(ctx context.Context) bool {
	w.mu.Lock()
	last := *w.last()
	w.mu.Unlock()
	if last.measuredAfter || last.ended == 0 {
		return true
	}
	if w.group.Leader() == w.group.Self {
		return false
	}
	end := w.group.AwaitTurn(ctx)
	l, err := rpc.LeadCall.CallLeader(ctx, w.peers, rpc.LeadQuery{})
	end()
	if err != nil || !l.Holding.Held || l.Term <= last.term {
		return false
	}
	if l.Term > last.term+1 && w.group.Raft.AppliedIndex() < l.Commit {
		return false // another host may have held in between
	}
	m := cluster.Measurement{Term: l.Term, After: last.term}
	m.LostCode, m.Lost = w.reporter.LossReason()
	if last.stopping != 0 {
		m.Stopping = last.ended.Sub(last.stopping)
	}
	if next := w.group.Machine.State().History.Successor(last.term); next.Term != 0 && next.Term < l.Term {
		m.Term = next.Term // that host no longer holds, so only the reason can be reported
	} else if l.Holding.For < maxExactTenure {
		m.Unheld = w.group.Now().Add(-l.Holding.For).Sub(last.ended)
		m.Measured = cluster.Exact
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := w.last(); now.began == last.began && !now.measuredAfter {
		now.measuredAfter = true
		w.measurements.add(m)
	}
	return true
}

// flush sends the queued measurements to the leader. It returns true if the leader has them all.
func (w *Tracker) flush(ctx context.Context) bool {
	err := w.measurements.drain(func(m cluster.Measurement) error { return apiMeasured.CallLeader(ctx, w.peers, m) })
	if err != nil {
		w.group.Log.Debug("the downtime is not recorded in the cluster yet", zap.Error(err))
	}
	return err == nil
}
