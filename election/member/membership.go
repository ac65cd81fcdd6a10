package member

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// This file serializes the changes of a group's members (Rule "identity" in docs/design.md).
//
// Raft's list of members and votes is its configuration, and a step changes it by one member. Raft needs no more,
// because the majorities of two successive configurations overlap. A lease needs more, since it rests on the majority
// at the time of its last extension, and runs on for 0.75 T, where T is the failure detection timeout. After two quick
// steps, a majority of the newest configuration could elect a leader while that lease still runs. So steps are at least
// T apart.
//
// A change is an operation such as a join or a removal, which may take several steps. Only one runs at a time.

// Membership changes the members and voters of one log, one step at a time. Its methods run on the leader.
// [Roster] decides on these changes for the cluster, and [Sync] repeats them in each named group.
type Membership struct {
	group      *group.Group
	replicator *group.Replicator
	peers      *rpc.Peers
	witness    *StoreVote    // the group's witness in an object store, if it has one
	changing   chan struct{} // held during a change; a channel, so that a context can end the wait
	last       lease.Instant // when this member's last step ended, or 0; guarded by changing
}

// NewMembership returns the membership of a group.
func NewMembership(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, witness *StoreVote) *Membership {
	return &Membership{
		group:      g,
		replicator: replicator,
		peers:      peers,
		witness:    witness,
		changing:   make(chan struct{}, 1),
	}
}

// Roster decides which hosts are members of the cluster (admit.go, remove.go) and which groups exist
// (founding.go, groups.go). Its methods run on the leader of the cluster.
type Roster struct {
	group      *group.Group // the default group, whose members are those of the cluster
	membership *Membership
	replicator *group.Replicator
	peers      *rpc.Peers
	witness    *StoreVote
	groups     *group.Set // the named groups that run on this host
	marks      restoreReports
	pair       pairVotes

	// groupPeers maps the *group.Group of each named group that runs to its *rpc.Peers.
	groupPeers sync.Map
}

// restoreReports knows which members have not caught up after a restore.
type restoreReports interface {
	// IsBehind reports whether a member has last said so about a group.
	IsBehind(member raft.ServerID, g cluster.GroupInfo) bool
	// Exchange asks a member again.
	Exchange(ctx context.Context, peer raft.Server) (restore.MarkReport, error)
}

// pairVotes is this host's part in a pair.
type pairVotes interface {
	// CheckHasVotesOf fails if a member cannot be removed because it is silent and has a casting vote.
	CheckHasVotesOf(id raft.ServerID) error
	// CanUseOwnVotes reports whether this host can use the votes of all groups that it leads.
	CanUseOwnVotes() bool
}

// NewRoster returns the roster of the cluster. m is the membership of the default group.
func NewRoster(m *Membership, marks restoreReports, pair pairVotes) *Roster {
	return &Roster{
		group:      m.group,
		membership: m,
		replicator: m.replicator,
		peers:      m.peers,
		witness:    m.witness,
		groups:     m.group.Host.Groups,
		marks:      marks,
		pair:       pair,
	}
}

// AddGroup lets the roster call the leader of a named group. Call it before the host lists the group as running.
func (r *Roster) AddGroup(g *group.Group, peers *rpc.Peers) { r.groupPeers.Store(g, peers) }

// RemoveGroup undoes [Roster.AddGroup]. Call it after the host has stopped listing the group.
func (r *Roster) RemoveGroup(g *group.Group) { r.groupPeers.Delete(g) }

// FinishRemovals completes or cancels the removals that an earlier leader of the cluster has begun.
func (r *Roster) FinishRemovals(ctx context.Context) error { return r.membership.finishRemovals(ctx) }

// Change runs f exclusively of other membership changes. f may call
// [Membership.step] and [Membership.awaitStepInterval].
func (r *Membership) Change(ctx context.Context, f func() error) error {
	select {
	case r.changing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("another change of membership is under way: %w", context.Cause(ctx))
	}
	defer func() { <-r.changing }()
	return f()
}

// AwaitChanges blocks on the leader until the changes of the members that are under way have ended.
func (r *Membership) AwaitChanges(ctx context.Context) error {
	return r.Change(ctx, func() error { return nil })
}

// Change is [Membership.Change] with a state that f can decide on, see [group.Replicator.AwaitState].
func (r *Roster) Change(ctx context.Context, f func() error) error {
	return r.membership.Change(ctx, func() error {
		// A new leader's state may lack the changes of earlier leaders, so it is brought up to date before f decides.
		if err := r.replicator.AwaitState(ctx); err != nil {
			return err
		}
		return f()
	})
}

// step performs one Raft configuration change, at least T after this member's previous change. By then no lease depends
// on the configuration before the current one, whose majorities need not overlap with those of the next configuration.
// Any other leader's lease has expired too.
func (r *Membership) step(ctx context.Context, f func() raft.IndexFuture) error {
	// The guard otherwise delays Raft's idle requests, and Raft tells a member of its removal only if none is in
	// flight.
	defer r.group.Guard.Attend()()
	if err := r.awaitStepInterval(ctx); err != nil {
		return err
	}
	// A step that has failed counts too, since Raft uses a configuration as soon as it is in the log.
	defer func() { r.last = r.group.Now() }()
	return r.replicator.AwaitFuture(ctx, f())
}

// awaitStepInterval waits until T after this member's last step, by the longest T that any member may use. It waits at
// least a millisecond, in which the requests that [lease.Guard.Attend] has released can return. It fails if ctx is
// done.
func (r *Membership) awaitStepInterval(ctx context.Context) error {
	wait.Sleep(ctx, max(r.last.Add(r.group.Protocol.Bound()).Sub(r.group.Now()), time.Millisecond))
	return context.Cause(ctx) // do not start a step that nobody waits for
}

var errTimeout = fmt.Errorf("timed out after %s", group.CommitTimeout)

// await blocks until condition is true. It fails with [errTimeout] after CommitTimeout, and if
// this host is not the leader.
func (r *Membership) await(ctx context.Context, condition func() bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, group.CommitTimeout, errTimeout)
	defer cancel()
	holds := false
	switch {
	case !r.group.Changed.Until(ctx, func() bool {
		holds = condition()
		return holds || !r.group.Leading()
	}):
		return context.Cause(ctx)
	case !holds:
		return cluster.ErrNoLeader
	}
	return nil
}
