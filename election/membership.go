package election

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

// membership changes the members and voters of one log, one step at a time. Its methods run on the leader.
// [roster] decides on these changes for the cluster, and [namedGroup] repeats them in each named group.
type membership struct {
	*raftGroup
	replicator *replicator
	peers      *peers
	witness    *Witness
	changing   chan struct{} // holds a token during a change of membership
	last       lease.Instant // when the last step ended; only for the owner of the token
}

// roster decides which hosts are members of the cluster (admit.go, remove.go) and which groups exist
// (founding.go, group_membership.go). Its methods run on the leader of the cluster.
type roster struct {
	*membership
	groups *groups
}

// change runs f while no other change of membership runs. f may call step and rest.
func (r *membership) change(ctx context.Context, f func() error) error {
	select {
	case r.changing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("another change of membership is under way: %w", context.Cause(ctx))
	}
	defer func() { <-r.changing }()
	return f()
}

// step performs one change of raft's configuration, T after the last step of this member. By then
// no lease rests on the configuration before the present configuration, whose majorities need not
// overlap with those of the next configuration. No lease of another leader is left either.
func (r *membership) step(ctx context.Context, f func() raft.IndexFuture) error {
	defer r.guard.Attend()()
	if err := r.rest(ctx); err != nil {
		return err
	}
	defer func() { r.last = r.now() }()
	return r.replicator.confirmed(ctx, f())
}

// rest blocks until T after the last step of this member, and for the moment that raft needs after Attend.
// It fails when ctx has ended.
func (r *membership) rest(ctx context.Context) error {
	pause(ctx, max(r.last.Add(r.protocol.Bound()).Sub(r.now()), time.Millisecond))
	return context.Cause(ctx) // nobody waits for a step any more that would begin now
}

// await blocks until condition holds, for commitTimeout at most. It fails when this host does not
// lead.
func (r *membership) await(ctx context.Context, condition func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	holds := false
	switch {
	case !r.changed.until(ctx, func() bool { holds = condition(); return holds || !r.leading() }):
		return context.Cause(ctx)
	case !holds:
		return cluster.ErrNoLeader
	}
	return nil
}

// recordReport replicates what a member reports of itself.
func (r *membership) recordReport(ctx context.Context, m cluster.Member) error {
	if s, _, known := r.find(m.ID); !known || string(s.ID) != m.ID {
		return cluster.UnknownMember(m.ID)
	}
	if err := m.Check(); err != nil {
		return err
	}
	st := r.machine.State()
	known, _ := st.Member(m.ID)
	if _, taken := st.Namesake(m); taken && known.Name != "" { // history and hold-down go by names
		if m.Name = known.Name; reflect.DeepEqual(known, m) {
			return nil
		}
	}
	return r.replicator.commit(ctx, cluster.Command{Member: &m})
}
