package downtime

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
)

// leaderClock is the time of the leader of a term.
type leaderClock struct {
	Time time.Time `json:"time"`
	Term uint64    `json:"term"`
}

// runReport is a host's account of its own run.
type runReport struct {
	Run   Run    `json:"run"`
	Clock uint64 `json:"clock"` // the term of the leader whose clock gives the times
}

// storedLedger returns the ledger as it is in the log.
func (w *Tracker) storedLedger() Ledger {
	return w.ledger.Ledger(w.group.Machine.State())
}

// Ledger returns when the group was served. It does not block.
func (w *Tracker) Ledger() Ledger {
	return w.storedLedger().WithHistory(w.group.Machine.State().Review(time.Time{}))
}

func (w *Tracker) answerClock(context.Context, rpc.None) (leaderClock, error) {
	return leaderClock{time.Now(), w.group.Raft.CurrentTerm()}, nil
}

// recordRun runs on the leader.
func (w *Tracker) recordRun(ctx context.Context, report runReport) error {
	r := report.Run
	r.Host = cluster.Brief(r.Host)
	r.Reason = cluster.Brief(r.Reason)
	if r.Term > report.Clock {
		return cluster.ErrNoLeader
	}
	if c := w.group.Machine.State().History.Successor(r.Term); c.Drill != "" && r.Over() {
		r.Planned = r.Planned || r.Ended.After(c.Time.Add(-c.Unheld-w.group.Detect()))
	}
	return w.changeLedger(ctx, report.Clock, func(l Ledger) (Ledger, bool) { return l.With(r, report.Clock) })
}

// endLapsedRun lets a leader that does not serve yet record that its predecessor does not either.
func (w *Tracker) endLapsedRun(ctx context.Context) {
	term := w.group.Raft.CurrentTerm()
	if w.group.Leader() != w.group.Self || w.group.Now().Sub(w.group.Protocol.LedSince()) < measureDelay {
		return
	}
	if _, lapsed := w.storedLedger().Lapsed(term); !lapsed {
		return
	}
	if err := w.changeLedger(ctx, term, func(l Ledger) (Ledger, bool) { return l, false }); err != nil {
		w.group.Log.Debug("the downtime is not in the history yet", zap.Error(err))
	}
}

// changeLedger runs on the leader of term. It also ends the runs of earlier terms.
func (w *Tracker) changeLedger(ctx context.Context, term uint64, change func(Ledger) (Ledger, bool)) error {
	select {
	case w.writing <- struct{}{}:
		defer func() { <-w.writing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if w.group.HasLostQuorum() {
		return cluster.ErrNoLeader
	}
	if err := w.replicator.AwaitState(ctx); err != nil {
		return err
	}
	stored, _ := w.group.Machine.State().ClaimOf(LedgerID)
	l, changed := change(w.Ledger())
	for r, lapsed := l.Lapsed(term); lapsed; r, lapsed = l.Lapsed(term) {
		l = l.WithEstimate(r, w.estimateEnd(ctx, r))
		changed = true
	}
	if w.group.Raft.CurrentTerm() != term {
		return cluster.ErrNoLeader
	}
	if !changed {
		return nil
	}
	failures := Outages(w.group.Machine.State())
	command := cluster.RecordCommand(LedgerID, stored.Number+1, l.Encode(failures))
	if err := w.replicator.Commit(ctx, command); err != nil {
		return err
	}
	now, _ := w.group.Machine.State().ClaimOf(LedgerID)
	if !now.Equal(*command.Claim) { // a write that had timed out came first
		return group.ErrCommitTimeout
	}
	return nil
}
