package restore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
)

// This file ends the restrictions of a member whose disk was restored from a backup (Rule "restore",
// test/model/restore.pml). Such a member has forgotten votes and entries, so it neither votes nor holds. There are two ways
// out:
//
//   - Usually the intact voters, those that were not restored, elect a leader. The member has caught up once it has all
//     that this leader has committed.
//   - If they are too few, an election needs the member's vote. Raft's comparison of logs is then not enough, since the
//     member no longer has the entries that it once acknowledged. So it asks all voters for their logs, and votes only
//     for the one with the best, its sponsor. It first skips all terms in which it may have voted.

// CatchUp applies the restrictions to this group, and lifts them once its log has caught up. It runs until ctx is done.
func (c *Checker) CatchUp(ctx context.Context) {
	var plan catchUpElection
	for was := false; ; {
		// The channel is taken before the state is read, so that no change in between is missed.
		changed := c.marks.restoreChanged.Next()
		state := c.marks.RestoreState()
		// Another restore makes the sponsor and the skipped terms void.
		if state.Count != plan.count {
			plan = catchUpElection{count: state.Count}
		}
		restored := c.group.Restored()
		if restored || was {
			c.group.Protocol.SetRestored(restored, plan.sponsor)
			c.reporter.Wake()
		}
		if was && !restored {
			c.group.Log.Info("this host has caught up with the cluster's log")
		}
		var retry <-chan time.Time
		was = restored
		// A log that is about to be discarded cannot catch up. The named groups wait for the cluster's log.
		if restored && !state.Discards() && (!state.All || c.group == c.group.Host.Cluster) {
			switch alone := state.Shared && slices.Equal(c.group.View.Voters(), []raft.ServerID{c.group.Self}); {
			case alone && c.group.Raft.State() == raft.Leader: // elected under a configuration that the cluster has left behind
				c.marks.noteDiverged(c.group.Host.Cluster)
			// The log names this host as the only voter, although there are others. It waits for their leader's log.
			case alone:
			case c.hasCaughtUp(ctx, plan):
				c.marks.noteCaughtUp(c.group, state)
				continue
			default:
				c.chooseSponsor(ctx, &plan)
			}
			retry = time.After(min(max(c.group.Detect()/2, 100*time.Millisecond), time.Second))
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
	count   int           // the [group.RestoreState.Count] for which this plan was made
	sponsor raft.ServerID // the voter with the best log; empty until all have answered
	term    uint64        // above all terms in which this member may have voted; 0 until then
	waiting lease.Instant // since when all hosts have answered, and have elected nobody with the witness; else 0
}

// hasCaughtUp reports whether this member has all that a leader has committed, and an entry of that leader's term. A
// heartbeat would not do, since it says nothing about the log. The member may be the leader itself, but only in a term
// after all voters have confirmed that it has the best log.
func (c *Checker) hasCaughtUp(ctx context.Context, plan catchUpElection) bool {
	ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout+2*c.group.Detect())
	defer cancel()
	l, err := c.peers.AskLeader(ctx)
	if err != nil || (l.ID == c.group.Self && (plan.term == 0 || l.Term <= plan.term)) {
		return false
	}
	return c.group.Changed.Until(ctx, func() bool {
		_, term := c.group.View.LastEntry()
		return term == l.Term && c.group.Raft.AppliedIndex() >= max(l.Commit, 1)
	})
}

// chooseSponsor prepares an election if the voters that were not restored are too few for one. That needs the state
// of all voters, since any of them may have what this member has lost. The best log says who the voters are.
func (c *Checker) chooseSponsor(ctx context.Context, plan *catchUpElection) {
	logs, complete := c.surveyLogs(ctx)
	sponsor := bestLog(logs)
	voters := logs[sponsor].Voters
	term := uint64(0)
	intact := 0
	waiting := cmp.Or(plan.waiting, c.group.Now())
	plan.waiting = 0
	if !complete || !slices.Contains(voters, c.group.Self) {
		return
	}
	for _, id := range voters {
		log, answered := logs[id]
		if !answered && !lease.IsStored(id) {
			return
		}
		// A witness in a store cannot be asked. It counts as intact until the wait for it has run out.
		if (answered && !log.Restored) || (!answered && c.group.Now().Sub(waiting) < c.witnessTimeout(logs)) {
			intact++
		}
		term = max(term, log.Term)
	}
	if c.group.Leader() == "" {
		plan.waiting = waiting
	}
	if intact > len(voters)/2 {
		return
	}
	// The terms are skipped only once, or each round would depose the leader that the last one has elected.
	if plan.term == 0 {
		term = group.TermAfterRecovery(term, time.Now())
		if c.group.Guard.SkipTo(term) != nil {
			return
		}
		plan.term = term
	}
	// The sponsor is named only after the terms are skipped, or this member could vote twice in one term.
	plan.sponsor = sponsor
	c.group.Protocol.SetRestored(true, sponsor)
}

// witnessTimeout returns how long a witness in a store counts as an intact voter. The witness may have entries that
// this member has lost, so it comes first; but it may be gone, and only a leader can replace it. A witness that the
// intact hosts can read gets the time for its promise to expire and for several elections.
func (c *Checker) witnessTimeout(logs map[raft.ServerID]logSummary) time.Duration {
	timeout := lease.StoredDetect(c.group.Protocol.Bound())
	for _, log := range logs {
		if !log.Restored && !log.NoWitness {
			return 6 * timeout
		}
	}
	if slices.ContainsFunc(c.group.View.Voters(), pair.IsVoter) { // a casting vote has no log of its own
		return c.group.Protocol.Bound()
	}
	return timeout
}

// surveyLogs asks the voters that this member expects for their logs, and then the voters that those expect, since the
// members may have changed after the backup. complete says that every host has answered that any restored member
// expects.
func (c *Checker) surveyLogs(ctx context.Context) (logs map[raft.ServerID]logSummary, complete bool) {
	own := summarize(c.group)
	logs = map[raft.ServerID]logSummary{c.group.Self: own}
	asked := map[raft.ServerID]bool{c.group.Self: true}
	for due := slices.Clone(own.Expected); len(due) > 0; due = due[1:] {
		s := raft.Server{ID: raft.ServerID(due[0].ID), Address: raft.ServerAddress(due[0].Address)}
		if asked[s.ID] || lease.IsStored(s.ID) {
			continue
		}
		asked[s.ID] = true
		if report, err := c.marks.Exchange(ctx, s); err == nil {
			if log, runs := report.Logs[c.group.Info.ID]; runs {
				due = append(due, log.Expected...)
				logs[s.ID] = log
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

// bestLog returns the member with the newest log among those that are voters in their own, or "". The lower ID breaks a
// tie, so that all restored members choose the same sponsor.
func bestLog(logs map[raft.ServerID]logSummary) (best raft.ServerID) {
	for id, log := range logs {
		newer := cmp.Or(cmp.Compare(log.LastTerm, logs[best].LastTerm), cmp.Compare(log.LastIndex, logs[best].LastIndex), cmp.Compare(best, id)) > 0
		if newer && slices.Contains(log.Voters, id) {
			best = id
		}
	}
	return best
}
