package switchover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file decides when a planned election may begin: in a switchover, in `vipd restart`, and to pass the term of a
// member that is ahead. The holder serves until that election can finish without a write:
//
//   - The candidate and a quorum have reserved its term (reserve.go).
//   - They have the whole log, so that none of them is busy with an entry.
//   - No other entry follows meanwhile, see [group.Replicator.BeginLull].

// ErrNoElection says that an election could not finish, whoever stands.
var ErrNoElection = hint.New("too few members can write to their disks for an election, so the holder stays",
	"`vipd status` shows whose disk hangs")

var errCandidateLags = errors.New("it does not store the log")

// Arrange records the reason for a switchover, and blocks until its election needs no disk. The lease is not affected.
// The result is the member to hand over to. That is another than to if m names none, and to cannot write.
func (v *Mover) Arrange(ctx context.Context, to cluster.Member, m Move) (cluster.Member, error) {
	err := v.beforeElection(ctx, v.group.Raft.CurrentTerm()+1, func(ctx context.Context, t *turnout) (err error) {
		// If only this member cannot write, the reservations show whether the others can do without it.
		err = v.Intend(m.Reason, m.Cause) //nolint:contextcheck // the commit has a timeout of its own
		if err != nil && !errors.Is(err, group.ErrOwnDisk) {
			return err
		}
		to, err = v.awaitSuccessor(ctx, t, to, m)
		// This comes last, since any of the writes may be the one that hangs. A holder that cannot serve makes way even
		// then, so that an operator may confirm the takeover.
		if !m.isUrgent() && v.disks.awaitsOperator() {
			return ErrNoElection
		}
		return err
	})
	return to, err
}

// isUrgent reports whether the holder hands over by itself, because it cannot serve.
func (m Move) isUrgent() bool { return m.Cause == cluster.ByItself && m.Target == "" }

// ArrangeOwn blocks until this leader can be elected again in term without a write. It fails if it cannot. A pair's
// casting vote counts only if keepsVote says that this host may use it.
func (v *Mover) ArrangeOwn(ctx context.Context, term uint64, keepsVote bool) error {
	return v.beforeElection(ctx, term, func(ctx context.Context, t *turnout) error {
		if i := slices.IndexFunc(t.voters, pair.IsVoter); i >= 0 && !keepsVote {
			t.note(t.voters[i], ErrNoElection)
		}
		return v.awaitElectable(ctx, t, v.group.Self, group.CommitTimeout, false)
	})
}

// beforeElection asks the voters to reserve term, and calls await in a lull. After a success the lull goes on for as
// long as await has taken, and at least a second. That covers the stop of the service, unless the stop takes longer than
// the entry that it might then have to wait for.
func (v *Mover) beforeElection(ctx context.Context, term uint64, await func(context.Context, *turnout) error) error {
	began := time.Now()
	endLull := v.replicator.BeginLull()
	v.disks.arranged.Add(1)
	// The calls outlast the wait for a quorum. The other voters then follow the winner without a write too.
	asking, cancel := context.WithCancel(context.WithoutCancel(ctx))
	err := await(ctx, v.disks.askVoters(asking, term))
	rest := max(time.Since(began), group.BriefTimeout)
	if err != nil {
		rest = 0
	}
	time.AfterFunc(rest, func() {
		cancel()
		v.disks.arranged.Add(-1)
	})
	endLull(rest)
	return err
}

// awaitSuccessor waits until to is electable, or another member that can take over if m names none. It turns to that
// one when to has failed, or has taken as long as a write that hangs. While clients are not served, it waits only briefly.
func (v *Mover) awaitSuccessor(ctx context.Context, t *turnout, to cluster.Member, m Move) (cluster.Member, error) {
	least := lease.Ready
	if !to.Healthy {
		least = lease.Unwell
	}
	limit := v.group.Data.Speed().Limit
	if m.isUrgent() {
		limit = v.briefLag()
	}
	for began := time.Now(); ; {
		err := v.awaitElectable(ctx, t, raft.ServerID(to.ID), limit, m.isUrgent())
		if err == nil || errors.Is(err, ErrNoElection) || errors.Is(err, cluster.ErrNoLeader) || ctx.Err() != nil {
			return to, err
		}
		mayGoOn := time.Since(began) < group.CommitTimeout
		if m.Target == "" && mayGoOn {
			if other, err := v.otherSuccessor(ctx, t, to, least); err == nil {
				to = other
				continue
			}
		}
		if !errors.Is(err, errCandidateLags) || !mayGoOn {
			return to, hint.Explain(err, fmt.Sprintf("%s can't take over: %v", to.Name, err), "check that host's disk, or name another member, or none")
		}
	}
}

// otherSuccessor returns the best member but to that can take over. Unless to has failed, that member must be ready.
func (v *Mover) otherSuccessor(ctx context.Context, t *turnout, to cluster.Member, least lease.Fitness) (cluster.Member, error) {
	_, lost := t.answer(raft.ServerID(to.ID))
	return v.bestSuccessor(ctx, least, func(id raft.ServerID) bool {
		answered, failure := t.answer(id)
		isReady := answered && v.group.Guard.Matched(id) >= v.group.Raft.CommitIndex()
		return string(id) != to.ID && failure == nil && (isReady || lost != nil)
	})
}

// awaitElectable waits until candidate can be elected without a write. After limit, it fails if the candidate is not
// ready. Otherwise it then accepts voters that are still busy with entries, which only delays the election.
//
// Going on without this leader's own disk costs a pair's clients a takeover. So a write that is just overdue is awaited
// like any other, unless the election is urgent.
func (v *Mover) awaitElectable(ctx context.Context, t *turnout, candidate raft.ServerID, limit time.Duration, isUrgent bool) error {
	g := v.group
	began := time.Now()
	needed := g.Raft.LastIndex()
	for n := 0; ; n++ {
		isLate := time.Since(began) >= limit
		if !isLate {
			needed = g.Raft.LastIndex()
		}
		hasLog := func(id raft.ServerID) bool { return id == g.Self || g.Guard.Matched(id) >= needed }
		hangs := g.Data.Condition().Hangs && (isUrgent || v.disks.isHopeless())
		isStuck := func(id raft.ServerID) bool { return id == g.Self && hangs }
		isAwaited := func(id raft.ServerID) bool { return g.Reachable(id) && !isStuck(id) }
		isIdle := func(id raft.ServerID) bool { return (isLate || hasLog(id)) && !isStuck(id) }
		hasQuorum, mayGetQuorum := t.quorum(isAwaited, isIdle)
		answered, failure := t.answer(candidate)
		isReady := answered && hasLog(candidate)
		isQuiet := isLate || v.replicator.IsIdle() || hangs // a hung entry reaches no other member
		switch {
		case !g.Leading():
			return cluster.ErrNoLeader
		case failure != nil:
			return failure
		case isReady && hasQuorum && isQuiet:
			return nil
		case isLate && !isReady:
			return errCandidateLags
		case !mayGetQuorum, time.Since(began) >= group.CommitTimeout:
			return ErrNoElection
		}
		if !wait.Sleep(ctx, wait.Backoff(n/8, time.Millisecond, 20*time.Millisecond)) {
			return context.Cause(ctx)
		}
	}
}
