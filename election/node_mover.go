package election

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
)

// Mover performs switchovers: it moves the lease from the leader to another member. Its methods run on the leader,
// except that Move and Preempt run on any member.
type Mover struct {
	group *group.Group
	mover *switchover.Mover
}

// Successor returns the member that would take over: target or, if that is
// empty, the best member that is reachable, caught up and healthy. If least is
// [lease.Unwell] and there is no such member, an unhealthy but eligible one
// will do. Only the leader can choose a successor.
//
// It fails if no member can take over, or target cannot. Before that it retries
// for 1.2 T, but at most one second; target has up to five to answer.
// On slow links it is at least the time to ask each member once.
// If least is [lease.Ready], a healthy leader goes on waiting for a member that has just started: until its
// quarantine is over and it has the log, at most 1.2 T or 12 s, whichever is longer.
func (v *Mover) Successor(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error) {
	return v.mover.Successor(ctx, target, least)
}

// Prepare makes the successor warm up the service before this member stops it,
// and waits for that.
func (v *Mover) Prepare(ctx context.Context, to cluster.Member) error {
	return v.mover.Prepare(ctx, to)
}

// Timing asks the successor how long to delay the switchover so that the load
// balancer notices it immediately. mine is this host's probe schedule. It
// blocks for one RPC, at most a second.
func (v *Mover) Timing(ctx context.Context, to cluster.Member, mine Rhythm) (wait time.Duration, err error) {
	return v.mover.Timing(ctx, to, switchover.Rhythm(mine))
}

// Intend records the reason and the initiator of the coming switchover, without
// affecting the lease. It blocks for one commit, at most a second, and fails
// only if this member is no longer the leader. If a hung or full disk prevents
// the record, it logs that and returns nil so that the switchover proceeds.
func (v *Mover) Intend(reason string, cause cluster.Cause) error {
	return v.mover.Intend(reason, cause)
}

// HandOver permanently gives up the lease of term, closes the gate, and only
// then tells the successor to take over. A term of 0 means the current one. If
// the term has changed, it fails without giving anything up.
//
// It blocks until another member is the leader. It fails if Raft cannot
// transfer the leadership or nobody takes over within 2 T; this member then
// stops sending heartbeats, which forces an election. Either way, this member
// no longer holds the lease.
func (v *Mover) HandOver(ctx context.Context, to cluster.Member, term uint64) error {
	return v.mover.HandOver(ctx, to, term)
}

// Bequeath sends this host's list of client connections to the new holder. It
// blocks for one RPC per 500 connections.
func (v *Mover) Bequeath(ctx context.Context, to cluster.Member, connections []cluster.Connection) error {
	return v.mover.SendConnections(ctx, to, connections)
}

// Move asks the leader for a switchover and blocks until another member leads.
// That member may not hold the VIPs yet. A leader that has failed leaves its
// connection open, so the wait for an answer is limited from the next election on.
func (v *Mover) Move(ctx context.Context, m Move) (Moved, error) {
	moved, err := v.mover.Move(ctx, switchover.Move(m))
	return Moved(moved), err
}

// Preempt asks the leader to hand over to this host. It blocks until the leader has handed over or
// refuses. A host that is leaving the cluster does not ask: it has just handed over.
func (v *Mover) Preempt(ctx context.Context, reason string) error {
	return v.mover.Preempt(ctx, reason)
}

// NoSuccessor returns the error for a requested successor that cannot take
// over. what and advice come from [cluster.MemberStatus.Obstacle].
func NoSuccessor(name, what, advice string) error { return switchover.NoSuccessor(name, what, advice) }

// Suffices reports whether m is at least as fit as least, which is [lease.Ready] or [lease.Unwell].
func Suffices(m cluster.Member, least lease.Fitness) bool { return switchover.Suffices(m, least) }
