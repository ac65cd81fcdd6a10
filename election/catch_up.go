package election

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/pair"
)

// The methods in this file end the restrictions of a restored member, see restore.go. They run on every host.

// catchUp applies the restrictions to this group, and lifts them once its log has caught up.
func (n *logChecker) catchUp(ctx context.Context) {
	var plan catchUpElection
	for was := false; ; {
		changed, state := n.marks.restoreChanged.wait(), n.marks.restoreState()
		if state.Count != plan.count {
			plan = catchUpElection{count: state.Count}
		}
		restored := n.Restored()
		if restored || was {
			n.protocol.SetRestored(restored, plan.sponsor)
			n.reporter.wake()
		}
		if was && !restored {
			n.log.Info("this host has caught up with the cluster's log")
		}
		var retry <-chan time.Time
		if was = restored; restored && !state.discards() && (!state.All || n.raftGroup == n.local.cluster) {
			switch alone := state.Shared && slices.Equal(n.view.Voters(), []raft.ServerID{n.self}); {
			case alone && n.raft.State() == raft.Leader: // elected under a configuration that the cluster has left behind
				n.marks.noteDiverged(n.local.cluster)
			case alone:
			case n.hasCaughtUp(ctx, plan):
				n.marks.noteCaughtUp(n.raftGroup, state)
				continue
			default:
				n.chooseSponsor(ctx, &plan)
			}
			retry = time.After(min(max(n.detect()/2, 100*time.Millisecond), time.Second))
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// catchUpElection is a restored member's part in an election that cannot do without it.
type catchUpElection struct {
	count   int           // see [restoreState]
	sponsor raft.ServerID // the voter with the best log; empty until all have answered
	term    uint64        // above all terms in which this member may have voted; 0 until then
	waiting lease.Instant // since when all hosts have answered, and have elected nobody with the witness; else 0
}

// hasCaughtUp reports whether this member has all that a leader has committed, and an entry of that
// leader's term. It may be the leader itself if all voters have confirmed that it has the best log.
func (n *logChecker) hasCaughtUp(ctx context.Context, plan catchUpElection) bool {
	ctx, cancel := context.WithTimeout(ctx, briefTimeout+2*n.detect())
	defer cancel()
	l, err := n.peers.askLeader(ctx)
	if err != nil || l.ID == n.self && (plan.term == 0 || l.Term <= plan.term) {
		return false
	}
	return n.changed.until(ctx, func() bool {
		_, term := n.view.LastEntry()
		return term == l.Term && n.raft.AppliedIndex() >= max(l.Commit, 1)
	})
}

// chooseSponsor prepares an election if the voters that were not restored are too few for one. That needs the state
// of all voters, since any of them may have what this member has lost. The best log says who the voters are.
func (n *logChecker) chooseSponsor(ctx context.Context, plan *catchUpElection) {
	logs, complete := n.surveyLogs(ctx)
	sponsor := bestLog(logs)
	voters, term, intact, waiting := logs[sponsor].Voters, uint64(0), 0, cmp.Or(plan.waiting, n.now())
	if plan.waiting = 0; !complete || !slices.Contains(voters, n.self) {
		return
	}
	for _, id := range voters {
		log, answered := logs[id]
		if !answered && !lease.IsStored(id) {
			return
		}
		if answered && !log.Restored || !answered && n.now().Sub(waiting) < n.witnessTimeout(logs) {
			intact++
		}
		term = max(term, log.Term)
	}
	if n.leader() == "" {
		plan.waiting = waiting
	}
	if intact > len(voters)/2 {
		return
	}
	if plan.term == 0 {
		if term = termAfterRecovery(term, time.Now()); n.guard.SkipTo(term) != nil {
			return
		}
		plan.term = term
	}
	plan.sponsor = sponsor
	n.protocol.SetRestored(true, sponsor)
}

// witnessTimeout returns how long a witness in a store counts as an intact voter. It may have entries that this member
// has lost, so it comes first; but it may be gone, and only a leader can replace it. One that the intact hosts can read
// gets the time for its promise to expire and for several elections.
func (n *logChecker) witnessTimeout(logs map[raft.ServerID]logSummary) time.Duration {
	timeout := lease.StoredDetect(n.protocol.Bound())
	for _, log := range logs {
		if !log.Restored && !log.NoWitness {
			return 6 * timeout
		}
	}
	if slices.ContainsFunc(n.view.Voters(), pair.IsVoter) { // a casting vote has no log of its own
		return n.protocol.Bound()
	}
	return timeout
}

// surveyLogs asks the voters that this member expects, and those that they expect. It is complete if all have answered that a
// restored member expects.
func (n *logChecker) surveyLogs(ctx context.Context) (logs map[raft.ServerID]logSummary, complete bool) {
	own := summarize(n.raftGroup)
	logs, asked := map[raft.ServerID]logSummary{n.self: own}, map[raft.ServerID]bool{n.self: true}
	for due := slices.Clone(own.Expected); len(due) > 0; due = due[1:] {
		s := raft.Server{ID: raft.ServerID(due[0].ID), Address: raft.ServerAddress(due[0].Address)}
		if asked[s.ID] || lease.IsStored(s.ID) {
			continue
		}
		asked[s.ID] = true
		if report, err := n.marks.exchange(ctx, s); err == nil {
			if log, runs := report.Logs[n.group.ID]; runs {
				logs[s.ID], due = log, append(due, log.Expected...)
			}
		}
	}
	for _, log := range logs {
		for _, v := range log.Expected {
			if _, has := logs[raft.ServerID(v.ID)]; log.Restored && !has && !lease.IsStored(raft.ServerID(v.ID)) {
				return logs, false
			}
		}
	}
	return logs, true
}

// bestLog returns the member with the newest log among those that may stand for election, or "".
func bestLog(logs map[raft.ServerID]logSummary) (best raft.ServerID) {
	for id, log := range logs {
		newer := cmp.Or(cmp.Compare(log.LastTerm, logs[best].LastTerm), cmp.Compare(log.LastIndex, logs[best].LastIndex), cmp.Compare(best, id)) > 0
		if newer && slices.Contains(log.Voters, id) {
			best = id
		}
	}
	return best
}
