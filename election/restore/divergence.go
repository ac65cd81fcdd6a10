package restore

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// This file finds a log that has diverged from the leader's (Rule "one history", test/model/timelines.pml).
//
// Raft assumes that an index and a term identify an entry, and that no committed entry is ever replaced. After a
// restore from a backup, detected or not, both can be wrong: a term may have had another leader, and the next leader
// may lack entries that a follower has applied. Raft notices neither, and the members' states would differ for good. So
// each follower compares checksums of its log with those of each new leader, and discards its own if they contradict
// each other.

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiLog = rpc.Endpoint[rpc.None, datadir.LineageLog]{Path: "/log", Scope: rpc.PerGroup, Leader: true}
)

// ruleOneHistory names the rule that a mutation test disables to skip the comparison.
const ruleOneHistory = "one history"

const (
	// compareDelay keeps the comparison out of the way of a failover.
	compareDelay = time.Second
	// maxCompared limits the entries of one comparison. A log rarely has a fifth of that.
	maxCompared = 1000
)

// CompareLogs compares this member's log with the leader's once in each term, and again if applied entries were
// replaced. It returns when ctx is done, or after it has ordered the log to be discarded.
func (c *Checker) CompareLogs(ctx context.Context) {
	for !group.LeftOut(ruleOneHistory) {
		changed := c.group.Changed.Next()
		if c.group.Leader() == "" || (c.group.Compared.Load() == c.group.Raft.CurrentTerm() && !c.group.Overwritten.Load()) {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return
			}
		}
		if !wait.Sleep(ctx, wait.Coalesced(compareDelay)) {
			return
		}
		if c.hasDiverged(ctx) {
			c.marks.noteDiverged(c.group)
			return
		}
	}
}

// hasDiverged compares this member's log with the leader's. It returns false if it cannot tell yet.
func (c *Checker) hasDiverged(ctx context.Context) bool {
	defer c.group.AwaitTurn(ctx)()
	// The own log is read first. The leader's log only grows, so it then has all that this member can have got from the
	// leader.
	own, snapshot := c.describeLog()
	if !c.group.Leading() {
		leader, err := apiLog.CallLeader(ctx, c.peers, rpc.None{})
		switch {
		case err != nil, leader.Term != own.Term, c.group.Raft.CurrentTerm() != own.Term:
			return false
		case own.Contradicts(leader, snapshot):
			return true
		}
	}
	c.group.Compared.Store(own.Term)
	return c.group.Overwritten.Load()
}

// answerLog describes the leader's log to a follower. A leader that may be about to discard its own log refuses: if its
// followers discarded theirs too, nobody would have one. A named group's log goes with the cluster's, so its leader
// waits until that has been compared.
func (c *Checker) answerLog(context.Context, rpc.None) (datadir.LineageLog, error) {
	if d := c.group.Host.Cluster; c.group != d && (d.Compared.Load() != d.Raft.CurrentTerm() || d.Restored()) {
		return datadir.LineageLog{}, cluster.ErrNoLeader
	}
	l := c.OwnLog()
	if !c.group.View.Leading(l.Term) || c.group.Overwritten.Load() {
		return datadir.LineageLog{}, cluster.ErrNoLeader
	}
	return l, nil
}

// OwnLog describes this member's log, for a comparison in which it is the leader.
func (c *Checker) OwnLog() datadir.LineageLog {
	l, _ := c.describeLog()
	return l
}

// describeLog returns the checksums of the newest entries, and the last entry of the snapshot. It leaves out the
// entries that a snapshot from the leader has made obsolete.
func (c *Checker) describeLog() (l datadir.LineageLog, snapshot datadir.Position) {
	l.Term = c.group.Raft.CurrentTerm()
	l.Last = c.group.View.LastIndex()
	snapshot.Index, snapshot.Term = c.group.View.Snapshot() // afterwards, so that it covers all obsolete entries
	l.Last = max(l.Last, snapshot.Index)
	var e raft.Log
	for index := l.Last; len(l.Entries) < maxCompared && c.group.Data.GetLog(index, &e) == nil && (index != snapshot.Index || e.Term == snapshot.Term); index-- {
		l.Entries = append(l.Entries, datadir.LineageEntryOf(e))
	}
	slices.Reverse(l.Entries)
	return l, snapshot
}
