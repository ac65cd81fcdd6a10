package restore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/lineage"
	"github.com/vipd/vipd/election/internal/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// The peer calls of this package. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiLog = rpc.Endpoint[rpc.None, lineage.Log]{Path: "/log", Scope: rpc.PerGroup, Leader: true}
)

// After a restore, detected or not, two members can have different entries with the same index and term, and a leader
// can replace entries that a follower has applied. Raft notices neither. So each follower compares its log with that of
// each new leader, and discards its own if they have diverged (Rule "one history", model/timelines.pml).

// ruleOneHistory is the name of a rule, see [group.LeftOut].
const ruleOneHistory = "one history"

const (
	// compareDelay keeps the comparison out of the way of a failover.
	compareDelay = time.Second
	// maxCompared limits the entries of one comparison. A log rarely has a fifth of that.
	maxCompared = 1000
)

// CompareLogs runs on every host until ctx is done.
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
		if !wait.Sleep(ctx, coalesce.Wait(compareDelay)) {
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
	own, snapshot := c.describeLog()
	if !c.group.Leading() {
		leader, err := apiLog.CallLeader(ctx, c.peers, rpc.None{})
		switch {
		case errors.Is(err, rpc.ErrLegacyPeer):
		case err != nil, leader.Term != own.Term, c.group.Raft.CurrentTerm() != own.Term:
			return false
		case own.Contradicts(leader, snapshot):
			return true
		}
	}
	c.group.Compared.Store(own.Term)
	return c.group.Overwritten.Load()
}

// answerLog runs on the leader. A named group's waits until it knows that it keeps its own logs: if it discarded them
// with the cluster's log, and its followers theirs, nobody would have the group's.
func (c *Checker) answerLog(context.Context, rpc.None) (lineage.Log, error) {
	if d := c.group.Host.Cluster; c.group != d && (d.Compared.Load() != d.Raft.CurrentTerm() || d.Restored()) {
		return lineage.Log{}, cluster.ErrNoLeader
	}
	l := c.OwnLog()
	if !c.group.View.Leading(l.Term) || c.group.Overwritten.Load() {
		return lineage.Log{}, cluster.ErrNoLeader
	}
	return l, nil
}

// OwnLog describes this member's log, for a comparison in which it is the leader.
func (c *Checker) OwnLog() lineage.Log {
	l, _ := c.describeLog()
	return l
}

// describeLog leaves out the entries that a snapshot from the leader has made obsolete.
func (c *Checker) describeLog() (l lineage.Log, snapshot lineage.Position) {
	l.Term = c.group.Raft.CurrentTerm()
	l.Last = c.group.View.LastIndex()
	snapshot.Index, snapshot.Term = c.group.View.Snapshot() // afterwards, so that it covers all obsolete entries
	l.Last = max(l.Last, snapshot.Index)
	var e raft.Log
	for index := l.Last; len(l.Entries) < maxCompared && c.group.Data.GetLog(index, &e) == nil && (index != snapshot.Index || e.Term == snapshot.Term); index-- {
		l.Entries = append(l.Entries, lineage.EntryOf(e))
	}
	slices.Reverse(l.Entries)
	return l, snapshot
}
