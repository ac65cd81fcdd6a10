package election

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/wait"
)

// Lease returns this member's current lease.
func (n *Node) Lease() cluster.Lease {
	term, until := n.group.Protocol.Current()
	left := max(0, until.Sub(n.group.Now()))
	ending := left > 0 && left <= n.group.NearEnd()
	return cluster.Lease{
		Held: left > 0, Term: term, Left: left, Ending: ending, Chosen: n.Mover.Chosen(), Superseded: n.group.Protocol.Superseded(),
		Replaced: left == 0 && n.group.Machine.State().History.Last().Term > term, RaisedFrom: n.group.Protocol.RaisedFrom(term),
	}
}

// Changed returns a channel that is signalled when the lease is acquired, is
// about to expire, ends or changes term, and when the replicated state or the
// leader may have changed. It supports one reader.
func (n *Node) Changed() <-chan struct{} { return n.watched }

// watchLease signals the lease's imminent and actual expiry. It also records
// this member as the holder of each term in which it acquires the lease.
func (n *Node) watchLease(ctx context.Context) {
	var was cluster.Lease
	var recorded uint64
	for changed := true; ; {
		applied := n.applied.Next()
		if changed {
			n.watched.Send()
			n.Holders.SinceChange() // records when the change was seen
			n.Holders.LogChange()
			n.host.pki.NoteChange(n.group)
			n.Tenures.Wake()
		}
		lease := n.Lease()
		if lease.Held != was.Held || lease.Ending != was.Ending || lease.Term != was.Term || lease.Superseded != was.Superseded {
			n.watched.Send()
		}
		if was.Ending && !lease.Ending && lease.Held && lease.Term == was.Term {
			events.LateRenewal.Debug(n.group.Log, zap.Uint64("term", lease.Term))
		}
		was = lease
		if lease.Held && recorded != lease.Term {
			recorded = lease.Term
			term := lease.Term
			n.background.Go(func() {
				_ = n.Orders.InheritFreeze(ctx) // before anybody preempts; SyncMembersLoop retries
				n.group.AfterElections(ctx, func() {
					if err := n.Holders.Record(ctx, term); err != nil && !errors.Is(err, cluster.ErrNoLeader) {
						n.group.Log.Warn("the change of holder is not in the history", zap.Uint64("term", term), zap.Error(err))
					}
				})
			})
		}
		wait := lease.Left - n.group.NearEnd()
		switch {
		case !lease.Held:
			wait = time.Hour
		case lease.Ending:
			wait = lease.Left + time.Millisecond
		}
		timer := time.NewTimer(wait)
		changed = false
		select {
		case <-timer.C:
		case <-n.group.Protocol.Changed():
			n.group.Changed.Send()
		case <-applied:
			changed = true
		case <-ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// YieldToOtherGroups blocks while other groups on this host are electing a leader or binding their VIPs after the same failure
// as this one, for at most T/5 and 100 ms. Call it before starting a service, which would compete with them for the CPU.
func (n *Node) YieldToOtherGroups(ctx context.Context) {
	n.group.Yield(ctx, min(n.group.Detect()/5, 100*time.Millisecond))
}

// Raft takes a snapshot when the log has snapshotThreshold entries more than the last one covers, and then keeps
// trailingEntries for members that lag.
const (
	snapshotThreshold = 128
	trailingEntries   = 64
)

// compactAtStart takes the snapshot that is due when the node starts. Raft itself looks at the log only after it has run for
// two to four minutes. The log of a daemon that restarts more often would grow without limit, and each start reads all of it.
func (n *Node) compactAtStart(ctx context.Context) {
	covered, _ := n.group.View.Snapshot()
	due := covered + snapshotThreshold
	if n.group.View.LastIndex() < due || !n.group.Changed.Until(ctx, func() bool { return n.group.Raft.AppliedIndex() >= due }) {
		return
	}
	if !wait.Sleep(ctx, max(n.group.Detect(), applyDelay)) { // the leases of all groups come first
		return
	}
	n.group.AfterElections(ctx, func() {
		if err := n.group.Raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrRaftShutdown) {
			n.group.Log.Debug("the log is not shortened yet", zap.Error(err))
		}
	})
}
