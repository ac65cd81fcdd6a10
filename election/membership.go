package election

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/rpc"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// membership changes the members and voters of one log, one step at a time. Its methods run on the leader.
// [roster] decides on these changes for the cluster, and [memberSync] repeats them in each named group.
type membership struct {
	group      *group.Group
	replicator *group.Replicator
	peers      *rpc.Peers
	witness    *storeVote
	changing   chan struct{} // semaphore held during a membership change
	last       lease.Instant // when the last step ended; guarded by [membership.changing]
}

// newMembership returns the membership of a group.
func newMembership(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, witness *storeVote) *membership {
	return &membership{
		group:      g,
		replicator: replicator,
		peers:      peers,
		witness:    witness,
		changing:   make(chan struct{}, 1),
	}
}

// roster decides which hosts are members of the cluster (admit.go, remove.go) and which groups exist
// (founding.go, groups.go). Its methods run on the leader of the cluster.
type roster struct {
	group      *group.Group
	membership *membership
	replicator *group.Replicator
	peers      *rpc.Peers
	witness    *storeVote
	groups     *group.Set
	marks      restoreReports
	pair       pairVotes

	groupPeers sync.Map // the *peers of each named group that runs, by its *raftGroup
}

// restoreReports knows which members have not caught up after a restore.
type restoreReports interface {
	// IsBehind reports whether a member has last said so about a group.
	IsBehind(member raft.ServerID, g cluster.Group) bool
	// Exchange asks a member again.
	Exchange(ctx context.Context, peer raft.Server) (markReport, error)
}

// pairVotes is this host's part in a pair.
type pairVotes interface {
	// CheckHasVotesOf fails if a member cannot be removed because it is silent and has a casting vote.
	CheckHasVotesOf(id raft.ServerID) error
	// CanUseOwnVotes reports whether this host can use the votes of all groups that it leads.
	CanUseOwnVotes() bool
}

// newRoster returns the roster of the cluster. m is the membership of the default group.
func newRoster(m *membership, marks restoreReports, pair pairVotes) *roster {
	return &roster{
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

// addGroup lets the roster call the leader of a named group. Call it before the host lists the group as running.
func (r *roster) addGroup(g *group.Group, peers *rpc.Peers) { r.groupPeers.Store(g, peers) }

// removeGroup undoes [roster.addGroup]. Call it after the host has stopped listing the group.
func (r *roster) removeGroup(g *group.Group) { r.groupPeers.Delete(g) }

// FinishRemovals completes or cancels the removals that an earlier leader of the cluster has begun.
func (r *roster) FinishRemovals(ctx context.Context) error { return r.membership.finishRemovals(ctx) }

// Change runs f exclusively of other membership changes. f may call
// [membership.step] and [membership.awaitStepInterval].
func (r *membership) Change(ctx context.Context, f func() error) error {
	select {
	case r.changing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("another change of membership is under way: %w", context.Cause(ctx))
	}
	defer func() { <-r.changing }()
	return f()
}

// Change is [membership.Change] with a state that f can decide on, see [group.Replicator.AwaitState].
func (r *roster) Change(ctx context.Context, f func() error) error {
	return r.membership.Change(ctx, func() error {
		if err := r.replicator.AwaitState(ctx); err != nil {
			return err
		}
		return f()
	})
}

// step performs one Raft configuration change, at least T after this member's
// previous one. By then no lease depends on the configuration before the
// current one, whose majorities need not overlap with the next one's. Any other
// leader's lease has expired too.
func (r *membership) step(ctx context.Context, f func() raft.IndexFuture) error {
	defer r.group.Guard.Attend()()
	if err := r.awaitStepInterval(ctx); err != nil {
		return err
	}
	defer func() { r.last = r.group.Now() }()
	return r.replicator.AwaitFuture(ctx, f())
}

// awaitStepInterval waits until T after this member's last step, and at least for the moment
// that Raft needs after Attend. It fails if ctx is done.
func (r *membership) awaitStepInterval(ctx context.Context) error {
	wait.Sleep(ctx, max(r.last.Add(r.group.Protocol.Bound()).Sub(r.group.Now()), time.Millisecond))
	return context.Cause(ctx) // do not start a step that nobody waits for
}

// await blocks until condition is true, for at most CommitTimeout. It fails if
// this host is not the leader.
func (r *membership) await(ctx context.Context, condition func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, group.CommitTimeout)
	defer cancel()
	holds := false
	switch {
	case !r.group.Changed.Until(ctx, func() bool { holds = condition(); return holds || !r.group.Leading() }):
		return context.Cause(ctx)
	case !holds:
		return cluster.ErrNoLeader
	}
	return nil
}
