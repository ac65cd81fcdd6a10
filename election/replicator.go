package election

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
)

// maxEntry is the maximum size of a log entry in bytes. Raft batches several
// entries, and the whole batch must fit into one RPC.
const maxEntry = 64 << 10

var errCommitTimeout = errors.New("not confirmed by a majority within " + briefTimeout.String())

// replicator commits entries to the replicated log. Its methods fail with
// [cluster.ErrNoLeader] on any member but the leader, except [replicator.end],
// which runs on every host.
type replicator struct {
	group   *raftGroup
	ended   chan struct{}  // closed when Raft has shut down
	late    sync.WaitGroup // commits that may outlive commitBriefly
	applied atomic.Uint64  // the term of the last barrier that has succeeded
}

// newReplicator returns the replicator of a group.
func newReplicator(g *raftGroup) *replicator {
	return &replicator{group: g, ended: make(chan struct{})}
}

// commit replicates c and blocks until it is committed.
func (r *replicator) commit(ctx context.Context, c cluster.Command) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if len(body) > maxEntry {
		return fmt.Errorf("the log entry has %d bytes; the limit is %d", len(body), maxEntry)
	}
	f := r.group.raft.Apply(body, commitTimeout)
	if err := r.awaitFuture(ctx, f); err != nil {
		return fmt.Errorf("replicate: %w", err)
	}
	if err, ok := f.Response().(error); ok {
		return err
	}
	return nil
}

// commitBriefly is like [replicator.commit], but blocks for at most a second.
// After errCommitTimeout, c may still take effect.
func (r *replicator) commitBriefly(c cluster.Command) error {
	done := make(chan error, 1)
	r.late.Go(func() { done <- r.commit(context.Background(), c) })
	select {
	case err := <-done:
		return err
	case <-time.After(briefTimeout):
		return errCommitTimeout
	}
}

// barrier is a Raft barrier: it blocks until all of this leader's entries,
// including its configuration, are committed and applied locally.
func (r *replicator) barrier(ctx context.Context) error {
	term := r.group.raft.CurrentTerm()
	err := r.awaitFuture(ctx, r.group.raft.Barrier(commitTimeout))
	if err == nil {
		r.applied.Store(term)
	}
	return err
}

// awaitState blocks until this leader has applied the entries of earlier terms. Before that, its state is
// stale, and empty after a restart. It needs a commit at most once in a term.
func (r *replicator) awaitState(ctx context.Context) error {
	if r.applied.Load() == r.group.raft.CurrentTerm() {
		return nil
	}
	return r.barrier(ctx)
}

// awaitFuture waits for f to commit, for at most commitTimeout.
func (r *replicator) awaitFuture(ctx context.Context, f raft.Future) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	select {
	case err := <-outcome(f, r.ended):
		if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost) || errors.Is(err, raft.ErrRaftShutdown) {
			return cluster.ErrNoLeader
		}
		if errors.Is(err, raft.ErrLeadershipTransferInProgress) { // nothing was appended, so callers may retry
			return fmt.Errorf("%w: %w", cluster.ErrNoLeader, err)
		}
		return err
	case <-ctx.Done():
		return hint.New(fmt.Sprintf("not confirmed by a majority within %s", commitTimeout),
			"it may still take effect; `vipd status` shows which members are unreachable or unhealthy")
	}
}

// outcome returns a channel that receives the result of f, at the latest when Raft has shut down.
func (r *replicator) outcome(f raft.Future) <-chan error { return outcome(f, r.ended) }

// end wakes all callers that are still waiting for Raft. Call it after Raft has
// shut down.
func (r *replicator) end() {
	close(r.ended)
	r.late.Wait()
}
