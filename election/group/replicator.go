package group

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/hint"
)

// maxEntry is the maximum size of a log entry in bytes. Raft batches several
// entries, and the whole batch must fit into one RPC.
const maxEntry = 64 << 10

// ErrCommitTimeout says that an entry was not committed in time. It may still take effect.
var ErrCommitTimeout = errors.New("not confirmed by a majority within " + BriefTimeout.String())

// ErrNotConfirmed is [ErrCommitTimeout] after the full [CommitTimeout].
var ErrNotConfirmed = hint.New(fmt.Sprintf("not confirmed by a majority within %s", CommitTimeout),
	"it may still take effect; `vipd status` shows which members are unreachable or unhealthy")

// ErrOwnDisk says that the leader cannot store an entry itself.
var ErrOwnDisk = hint.New("a write to the holder's data directory hangs", "`vipd status` shows whether the other members can write")

// hangPoll is how often a commit looks whether the disk hangs.
const hangPoll = 20 * time.Millisecond

// Replicator commits entries to the replicated log. Its methods fail with
// [cluster.ErrNoLeader] on any member but the leader, except [Replicator.End],
// which runs on every host.
type Replicator struct {
	group   *Group
	ended   chan struct{}  // closed when Raft has shut down
	late    sync.WaitGroup // commits that may outlive CommitUnlessHung
	applied atomic.Uint64  // the term of the last barrier that has succeeded
	lulls   lulls
	busy    activity
}

// NewReplicator returns the replicator of a group.
func NewReplicator(g *Group) *Replicator {
	return &Replicator{group: g, ended: make(chan struct{})}
}

// Commit replicates c and blocks until it is committed. It first waits for the end of a lull, see lull.go.
func (r *Replicator) Commit(ctx context.Context, c cluster.Command) error {
	if err := r.awaitLull(ctx); err != nil {
		return err
	}
	return r.CommitNow(ctx, c)
}

// CommitNow is [Replicator.Commit] for an entry that a change of holder needs, and so ignores a lull.
func (r *Replicator) CommitNow(ctx context.Context, c cluster.Command) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if len(body) > maxEntry {
		return fmt.Errorf("the log entry has %d bytes; the limit is %d", len(body), maxEntry)
	}
	if err := r.diskFailure(); err != nil { // or the entry would take effect whenever the disk is repaired
		return err
	}
	defer r.busy.begin()()
	f := r.group.Raft.Apply(body, CommitTimeout)
	if err := r.AwaitFuture(ctx, f); err != nil {
		return fmt.Errorf("replicate: %w", err)
	}
	if err, ok := f.Response().(error); ok {
		return err
	}
	return nil
}

// CommitUnlessHung is like [Replicator.CommitNow], but fails with [ErrOwnDisk] once this member's own disk hangs, or it
// has made way for that reason. c may then still take effect.
func (r *Replicator) CommitUnlessHung(c cluster.Command) error {
	term := r.group.Raft.CurrentTerm()
	done := make(chan error, 1)
	// Nothing interrupts a commit that waits for the disk, so the commit runs beside the check for a hung write.
	r.late.Go(func() { done <- r.CommitNow(context.Background(), c) })
	poll := time.NewTicker(hangPoll)
	defer poll.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-poll.C:
			if r.group.Data.Condition().Hangs || r.group.Protocol.IsSilent(term) {
				return cmp.Or(r.diskFailure(), ErrOwnDisk)
			}
		}
	}
}

// Barrier is a Raft barrier: it blocks until all of this leader's entries,
// including its configuration, are committed and applied locally. It first waits for the end of a lull.
func (r *Replicator) Barrier(ctx context.Context) error {
	if err := r.awaitLull(ctx); err != nil {
		return err
	}
	return r.BarrierNow(ctx)
}

// BarrierNow is to [Replicator.Barrier] what [Replicator.CommitNow] is to [Replicator.Commit].
func (r *Replicator) BarrierNow(ctx context.Context) error {
	// The term is read before the barrier. Read afterwards, it could be a later term, for which the barrier says
	// nothing.
	term := r.group.Raft.CurrentTerm()
	if err := r.diskFailure(); err != nil {
		return err
	}
	defer r.busy.begin()()
	err := r.AwaitFuture(ctx, r.group.Raft.Barrier(CommitTimeout))
	if err == nil {
		r.applied.Store(term)
	}
	return err
}

// AwaitState blocks until this leader has applied the entries of earlier terms. Until then, the leader's state is
// stale, and empty after a restart. The call needs a commit at most once in a term.
func (r *Replicator) AwaitState(ctx context.Context) error {
	if r.HasState() {
		return nil
	}
	return r.BarrierNow(ctx)
}

// HasState reports whether this member has been elected in the present term, and has applied the entries of earlier ones.
func (r *Replicator) HasState() bool { return r.applied.Load() == r.group.Raft.CurrentTerm() }

// diskFailure returns an [ErrOwnDisk] with the error and the remedy if this member leads and its writes fail, or else nil.
func (r *Replicator) diskFailure() error {
	failure := r.group.Data.Condition().Failure
	if failure == nil || !r.group.Leading() {
		return nil
	}
	return hint.Explain(ErrOwnDisk, fmt.Sprintf("%s cannot write to its data directory: %v", r.group.Name, failure), datadir.Remedy(failure))
}

// AwaitFuture waits for f to commit, for at most CommitTimeout, and only as long as this member's writes do not fail.
func (r *Replicator) AwaitFuture(ctx context.Context, f raft.Future) error {
	ctx, cancel := context.WithTimeout(ctx, CommitTimeout)
	defer cancel()
	done := outcome(f, r.ended)
	for {
		select {
		case err := <-done:
			return commitError(err)
		case <-r.group.Data.NextFailure():
			if err := r.diskFailure(); err != nil {
				return hint.Add(err, hint.Of(err)+"; the change may still take effect then")
			}
		case <-ctx.Done():
			return ErrNotConfirmed
		}
	}
}

// commitError translates the result of a future, which may be nil.
func commitError(err error) error {
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost) || errors.Is(err, raft.ErrRaftShutdown) {
		return cluster.ErrNoLeader
	}
	if errors.Is(err, raft.ErrLeadershipTransferInProgress) { // nothing was appended, so callers may retry
		return fmt.Errorf("%w: %w", cluster.ErrNoLeader, err)
	}
	return err
}

// Outcome returns a channel that receives the result of f, at the latest when Raft has shut down.
func (r *Replicator) Outcome(f raft.Future) <-chan error { return outcome(f, r.ended) }

// End wakes all callers that are still waiting for Raft. Call it after Raft has
// shut down.
func (r *Replicator) End() {
	// The late commits wait for futures that Raft has abandoned, and return only once the channel is closed.
	close(r.ended)
	r.late.Wait()
}

// outcome returns a channel that receives the result of f, at the latest when ended is closed.
//
// At shutdown, hashicorp/raft abandons the futures in its queues, and nothing can interrupt a call of Error.
// Each future has a field for that purpose, which Raft sets only for its own use, and in a type that it does
// not export.
func outcome(f raft.Future, ended chan struct{}) <-chan error {
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer {
		if field := v.Elem().FieldByName("ShutdownCh"); field.CanSet() && field.IsZero() {
			field.Set(reflect.ValueOf(ended))
		}
	}
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	return done
}
