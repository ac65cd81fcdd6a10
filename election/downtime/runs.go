package downtime

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
)

// A run is a time in which this host had the VIPs and its service was up. This file notes the runs, and reports them to
// the leader, which keeps them in the [Ledger]. All time between two runs is downtime.

// reportError exceeds the error with which a leader converts the times of its own runs.
const reportError = 50 * time.Millisecond

// ownRun is a run of this host, by its own clock.
type ownRun struct {
	Run
	since      lease.Instant // when it began
	reportedIn uint64        // the term of the last leader that has got it as it is now
}

// endBy moves the end of a run back to the last moment at which clients are known to have reached it.
func (r *ownRun) endBy(reached time.Time) {
	if reached.Before(r.Began) {
		reached = r.Began
	}
	if reached.Before(r.Ended) {
		r.Ended = reached
		r.Measured = cluster.AtMost
	}
}

// noteRun begins or ends a run. An expired lease ends it even if the service is up again. The caller must hold w.mu.
func (w *Tracker) noteRun(t transition) {
	next := Run{Host: w.group.Name, Term: t.Term, ID: time.Now().UnixMilli(), Began: time.Now()}
	if n := len(w.runs); n > 0 {
		last := &w.runs[n-1]
		if !last.Over() && t.serves() && last.Term == t.Term && t.expired <= last.since {
			return
		}
		if !last.Over() {
			w.endRun(last, t)
		}
		if last.Term == t.Term {
			next.Number = last.Number + 1
		}
	}
	if t.serves() {
		w.runs = appendRecent(w.runs, ownRun{Run: next, since: t.at})
	}
}

func (t transition) serves() bool { return t.Held && t.Up }

// endRun records when and why a run has ended. The caller must hold w.mu.
func (w *Tracker) endRun(r *ownRun, t transition) {
	var late time.Duration
	if t.expired > r.since {
		late = t.at.Sub(t.expired)
	}
	r.reportedIn = 0
	r.End = w.endOf(t.Tenure, time.Now().Add(-min(late, time.Since(r.Began))))
	if t.serves() && late == 0 && w.group.Protocol.RaisedFrom(t.Term) == r.Term {
		r.Planned = true
		r.Reason = "the holder raised its term"
		r.Ended = time.Now().Add(reportError) // so that no gap appears
	}
	if !t.serves() && !t.Attached.IsZero() {
		r.endBy(t.Attached)
	}
}

// noteMissedExpiry interrupts a run whose lease has expired and come back before the agent has noticed.
func (w *Tracker) noteMissedExpiry() {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := len(w.runs)
	if n == 0 || w.runs[n-1].Over() {
		return
	}
	expired := w.group.Protocol.LastLoss().Ended
	if term, until := w.group.Protocol.Current(); until != 0 && term == w.runs[n-1].Term {
		w.noteRun(transition{Held: true, Up: true, Term: term, at: w.group.Now(), expired: expired})
	}
}

// endOf says why a run has ended in t.
func (w *Tracker) endOf(t cluster.Tenure, at time.Time) End {
	reason := cluster.Brief(diag.WithoutHints(cmp.Or(t.Failure, t.Why)))
	return End{Ended: at, Measured: cluster.Exact, Planned: t.Planned, Reason: reason}
}

// explainLoss gives a reason to a run that has ended with its lease.
func (w *Tracker) explainLoss(e *End) {
	switch code, text := w.reporter.LossReason(); {
	case w.quorumIsStopped():
		e.Planned = true
		e.Reason = "vipd was stopped on the hosts that the quorum needs"
	case code == diag.LostNoQuorum:
		e.Reason = w.group.Name + " had no quorum"
	case text != "":
		e.Reason = cluster.Brief(w.group.Name + " lost the lease: " + diag.WithoutHints(text))
	default:
		e.Reason = "the service was interrupted on " + w.group.Name
	}
}

// quorumIsStopped reports whether so many voters were stopped gracefully that the rest is no majority.
func (w *Tracker) quorumIsStopped() bool {
	voters := w.group.View.Voters()
	state := w.group.Machine.State()
	running := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		m, _ := state.Member(string(id))
		return m.Stopped && id != w.group.Self
	})
	return 2*len(running) <= len(voters)
}

// UnreportedRuns returns the runs that the leader of term may want, the oldest first. If mayWait, it waits for the
// reason of a lost lease, which a run precedes by a moment.
func (w *Tracker) UnreportedRuns(term uint64, mayWait bool) (unreported []Run) {
	ledger := w.storedLedger()
	w.mu.Lock()
	runs := slices.Clone(w.runs)
	w.mu.Unlock()
	for _, r := range runs {
		if r.Over() && r.Reason == "" {
			if mayWait && time.Since(r.Ended) <= 2*w.group.NearEnd() {
				break
			}
			w.explainLoss(&r.End)
			w.changeRun(r.Run, func(own *ownRun) { own.End = r.End })
		}
		if r.reportedIn != term && ledger.Wants(r.Run, term) {
			unreported = append(unreported, r.Run)
		}
	}
	return unreported
}

// changeRun calls change for a run, unless that has ended meanwhile.
func (w *Tracker) changeRun(r Run, change func(*ownRun)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.runs {
		if own := &w.runs[i]; own.Term == r.Term && own.Number == r.Number && own.Over() == r.Over() {
			change(own)
		}
	}
}

// reportRuns tells the leader what it may not know yet. If mayWait, it keeps the end of a run back for a moment, so
// that no write delays the switchover or the next holder's start.
func (w *Tracker) reportRuns(ctx context.Context, mayWait bool) {
	w.dropDiscardedRuns()
	term := w.group.Raft.CurrentTerm()
	unreported := w.UnreportedRuns(term, mayWait)
	if len(unreported) == 0 || w.group.Leader() == "" {
		return
	}
	last := unreported[len(unreported)-1]
	known := w.storedLedger().Last()
	isInLedger := known.Term == last.Term && known.Number == last.Number
	hasJustEnded := last.Over() && time.Since(last.Ended) < measureDelay
	if mayWait && hasJustEnded && isInLedger {
		return
	}
	if mayWait && time.Since(last.Began) < measureDelay && w.group.Machine.State().History.Last().Term < last.Term {
		return // the change of holder comes first, and says why the previous run has ended
	}
	for _, r := range unreported {
		if err := w.reportRun(ctx, r); err != nil {
			w.group.Log.Debug("the downtime is not in the history yet", zap.Error(err))
			return
		}
		w.changeRun(r, func(own *ownRun) { own.reportedIn = term })
	}
}

// dropDiscardedRuns forgets the runs of a later term than the leader's, which belong to a log that this host has discarded.
// No leader takes them now, and a later one would sort them after runs that they precede.
func (w *Tracker) dropDiscardedRuns() {
	if w.group.Leader() == "" {
		return
	}
	w.mu.Lock()
	term := w.group.Raft.CurrentTerm()
	w.runs = slices.DeleteFunc(w.runs, func(r ownRun) bool { return r.Term > term })
	saved := w.saved
	w.mu.Unlock()
	if saved.Term > term {
		w.SaveRun(Run{})
	}
}

// reportRun converts the times of r to the leader's clock, and sends it.
func (w *Tracker) reportRun(ctx context.Context, r Run) error {
	end := w.group.AwaitTurn(ctx) // before the clock is read, since the wait is no part of the round trip
	asked := time.Now()
	clock, err := apiClock.CallLeader(ctx, w.peers, rpc.None{})
	took := time.Since(asked)
	end()
	if err != nil {
		return err
	}
	if took > 2*group.BriefTimeout {
		return errors.New("the leader has told its time too late")
	}
	convert := func(t time.Time) time.Time { return clock.Time.Add(t.Sub(asked) - took/2).UTC() }
	r.Began = convert(r.Began)
	if r.Over() {
		r.Ended = convert(r.Ended)
	}
	return apiRun.CallLeader(ctx, w.peers, runReport{r, clock.Term})
}

// estimateEnd returns when and why a run has ended whose host has not said so.
func (w *Tracker) estimateEnd(ctx context.Context, r Run) End {
	at := func(i lease.Instant) time.Time { return time.Now().Add(min(0, i.Sub(w.group.Now()))).UTC() }
	if old := w.group.Resumed.Record; old != nil && old.Lease.Until != 0 && old.Lease.Term == r.Term {
		return End{Ended: at(old.Lease.Until), Measured: cluster.Exact, Planned: true, Reason: "vipd was restarted"}
	}
	history := w.group.Machine.State().History
	next := slices.IndexFunc(history, func(c cluster.Change) bool { return c.Term > r.Term })
	change := cluster.Change{Reason: r.Host + " stopped serving without a report"}
	if next >= 0 {
		change = history[next]
	}
	until, accuracy := w.findLastHeld(ctx, r.Term+1)
	end := EndBefore(change, at(until), accuracy)
	if accuracy == cluster.AtLeast { // no host has a timestamp, so the run was shorter than stampInterval
		end.Ended = r.Began
		end.Measured = cluster.About
	}
	if end.Ended.Before(r.Began) && r.Began.Before(time.Now()) {
		end.Ended = r.Began
	}
	if end.Measured == cluster.Exact { // of the VIPs; the host's own report may still come
		end.Measured = cluster.AtMost
	}
	if end.Measured == cluster.About {
		end.Reason = "vipd was down on a majority of the hosts"
	}
	return end
}
