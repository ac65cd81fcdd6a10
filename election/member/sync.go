package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// Operators add and remove members only in the cluster, that is, in the default group. Each named group has its own
// Raft log with its own list of members, which only its own leader can change. This file lets that leader copy the
// cluster's changes.
//
// An addition follows the cluster's. A removal precedes the cluster's: the cluster first marks the member as leaving,
// so that the groups can drop the member while it still acknowledges entries.

// Sync makes the members of the cluster members of a named group, one step at a time. It acts only on the group's leader.
type Sync struct {
	group      *group.Group // the named group
	membership *Membership
	replicator *group.Replicator
	cluster    *group.Group // the default group
	orders     freezeHeir
}

// freezeHeir keeps the freeze of a named group.
type freezeHeir interface {
	// InheritFreeze copies a freeze or thaw of the cluster that the group has missed.
	InheritFreeze(ctx context.Context) error
}

// NewSync returns the synchronization of the named group whose membership is m.
func NewSync(m *Membership, orders freezeHeir) *Sync {
	return &Sync{group: m.group, membership: m, replicator: m.replicator, cluster: m.group.Host.Cluster, orders: orders}
}

// SyncMembersLoop keeps the group's membership in sync with the cluster's while
// this host leads the group.
func (r *Sync) SyncMembersLoop(ctx context.Context) {
	for {
		changed := r.cluster.Changed.Next()
		if r.group.Leading() {
			err := errors.Join(r.orders.InheritFreeze(ctx), r.membership.Change(ctx, func() error { return r.syncMembers(ctx) }))
			if err == nil {
				err = r.membership.finishRemovals(ctx)
			}
			if err != nil && !errors.Is(err, cluster.ErrNoLeader) {
				r.group.Log.Debug("the group does not have the members of the cluster yet", zap.Error(err))
			}
		}
		select {
		case <-changed:
		case <-time.After(wait.Coalesced(time.Second)):
		case <-ctx.Done():
			return
		}
	}
}

// syncMembers reconciles the group's membership with the cluster's, one step at a time. The model is the cluster's
// committed state, which records each addition and each removal only after Raft's step. A leader that is about to be
// removed steps down.
//
// This host's copy of that state may be stale, and show a removal that has been cancelled: after a restart, the copy is
// the last snapshot. So a removal waits for a leader of the cluster, and never costs the quorum.
func (r *Sync) syncMembers(ctx context.Context) error {
	st := r.cluster.Machine.State()
	if st.Leaving != "" && r.cluster.Leader() == "" {
		return cluster.ErrNoLeader
	}
	if st.Leaving == string(r.group.Self) {
		r.group.StepDown(r.group.Raft.CurrentTerm(), "this host is being removed from the cluster")
		return nil
	}
	// Removals come before additions. A host that has joined again has the address of its former ID, and Raft allows
	// each address only once.
	for _, s := range r.group.View.Configuration().Servers {
		if gone := slices.Contains(st.Removed, string(s.ID)) || string(s.ID) == st.Leaving; !gone || s.ID == r.group.Self {
			continue
		}
		// The member's record is deleted after the step, and so shows that the removal is not complete yet.
		if err := r.ensureRecord(ctx, s.ID); err != nil {
			return err
		}
		if err := r.membership.checkQuorumWithout(s.ID, string(s.Address)); err != nil {
			return err
		}
		if err := r.membership.drop(ctx, s.ID); err != nil {
			return fmt.Errorf("drop %s: %w", s.Address, err)
		}
	}
	for _, m := range st.Members {
		id := raft.ServerID(m.ID)
		address := raft.ServerAddress(m.Address)
		if !r.cluster.InConfiguration(id) || m.ID == st.Leaving {
			continue
		}
		// The witness's object must exist before the witness is a member, since a missing object counts as lost.
		if lease.IsStored(id) {
			if err := r.followWitness(ctx, id); err != nil {
				return err
			}
		}
		if r.group.InConfiguration(id) {
			continue
		}
		// The new member's silence counts from now, and not from the start of this leader's term.
		r.group.Admitted.Store(id, r.group.Now())
		if err := r.membership.step(ctx, func() raft.IndexFuture { return r.group.Raft.AddNonvoter(id, address, 0, group.CommitTimeout) }); err != nil {
			return fmt.Errorf("add %s: %w", m.Name, err)
		}
	}
	// The votes come last, because they depend on which hosts are left and on which have caught up.
	if err := r.membership.demote(ctx, ""); err != nil {
		return err
	}
	if len(r.group.Role.MayVote(r.membership.waiting(0))) > 0 {
		return r.membership.promote(ctx)
	}
	return nil
}

// followWitness creates the object for a witness that is not in the group yet,
// and commits its member record, since no host reports for it.
func (r *Sync) followWitness(ctx context.Context, id raft.ServerID) error {
	if !r.group.InConfiguration(id) {
		if err := r.membership.witness.Prepare(ctx); err != nil {
			return fmt.Errorf("make the object of the witness for this group: %w", err)
		}
	}
	return r.ensureRecord(ctx, id)
}

// ensureRecord records a member that has never reported to the group, from the cluster's record.
func (r *Sync) ensureRecord(ctx context.Context, id raft.ServerID) error {
	m, known := r.cluster.Machine.State().Member(string(id))
	if _, recorded := r.group.Machine.State().Member(string(id)); recorded || !known {
		return nil
	}
	if !lease.IsStored(id) { // the rest of the record is about the default group
		m = cluster.Member{ID: m.ID, Name: m.Name, Address: m.Address, Version: m.Version, Reason: "is being removed"}
	}
	return r.replicator.Commit(ctx, cluster.Command{Member: &m})
}
