package election

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// membership changes the members and voters of one log, one step at a time. Its methods run on the leader.
// [roster] decides on these changes for the cluster, and [namedGroup] repeats them in each named group.
type membership struct {
	*raftGroup
	replicator *replicator
	peers      *peers
	witness    *Witness
	changing   chan struct{} // semaphore held during a membership change
	last       lease.Instant // when the last step ended; guarded by [membership.changing]
}

// roster decides which hosts are members of the cluster (admit.go, remove.go) and which groups exist
// (founding.go, group_membership.go). Its methods run on the leader of the cluster.
type roster struct {
	*membership
	groups *groups
}

// change runs f exclusively of other membership changes. f may call
// [membership.step] and [membership.awaitStepInterval].
func (r *membership) change(ctx context.Context, f func() error) error {
	select {
	case r.changing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("another change of membership is under way: %w", context.Cause(ctx))
	}
	defer func() { <-r.changing }()
	return f()
}

// change is [membership.change] with a state that f can decide on, see [replicator.awaitState].
func (r *roster) change(ctx context.Context, f func() error) error {
	return r.membership.change(ctx, func() error {
		if err := r.replicator.awaitState(ctx); err != nil {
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
	defer r.guard.Attend()()
	if err := r.awaitStepInterval(ctx); err != nil {
		return err
	}
	defer func() { r.last = r.now() }()
	return r.replicator.awaitFuture(ctx, f())
}

// awaitStepInterval waits until T after this member's last step, and at least for the moment
// that Raft needs after Attend. It fails if ctx is done.
func (r *membership) awaitStepInterval(ctx context.Context) error {
	wait.Sleep(ctx, max(r.last.Add(r.protocol.Bound()).Sub(r.now()), time.Millisecond))
	return context.Cause(ctx) // do not start a step that nobody waits for
}

// await blocks until condition is true, for at most commitTimeout. It fails if
// this host is not the leader.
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

// recordReport commits a member's report about itself.
func (r *membership) recordReport(ctx context.Context, m cluster.Member) error {
	if s, _, known := r.find(m.ID); !known || string(s.ID) != m.ID {
		return cluster.UnknownMember(m.ID)
	}
	if err := m.Check(); err != nil {
		return err
	}
	st := r.machine.State()
	known, _ := st.Member(m.ID)
	if _, taken := st.Namesake(m); taken && known.Name != "" { // the history and hold-down are keyed by name
		if m.Name = known.Name; reflect.DeepEqual(known, m) {
			return nil
		}
	}
	return r.replicator.commit(ctx, cluster.Command{Member: &m})
}
