package election

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// This file carries a node across `vipd restart`, which replaces the process without a failover (Rule "restart" in
// docs/design.md). The steps are:
//
//  1. A leader has the members write for its election, and announces the restart, so that they do not elect a successor
//     meanwhile.
//  2. The old process suspends the node, and gets a [Record] of its promises, its lease and its progress.
//  3. The new process opens the node with that record. It leaves the gate open, and needs no quarantine, the pause in
//     which a started member waits out the promises that it has forgotten.
//  4. Raft starts as a follower, so a previous leader campaigns at once. It must win before the inherited lease ends.
//
// Safety rests only on steps 2 and 3. If the others fail, the lease expires as after a crash.

// RestartTimeout is how much longer than detect the members wait for a leader that has announced its restart.
const RestartTimeout = 3 * time.Second

// errForeignRecord refuses a record whose promises and lease are not this member's.
var errForeignRecord = errors.New("the previous process was another member than the one in the data directory")

// newProtocol returns the lease state of a node that is opened. It passes the bound, the longest detect that any member
// may use, because the quarantine must last that long. The caller then sets the present detect.
func newProtocol(cfg Config, self raft.ServerID, bound time.Duration, view *lease.View) *lease.Protocol {
	if cfg.Resume == nil {
		return lease.NewProtocol(self, bound, cfg.Now, view, cfg.Gate)
	}
	return lease.ResumeProtocol(cfg.Resume.Lease, bound, cfg.Now, view, cfg.Gate)
}

// closeGate closes the gate, unless its deadline is inherited. Opening a node begins with that, since a crashed process
// may have left the gate open, and reading the disk may fail or hang.
func (cfg Config) closeGate() {
	if cfg.Resume == nil {
		cfg.Gate.SetDeadline(0)
	}
}

// inherit prepares an assembled node for r, which may be nil. A holder's tenure continues, so that the restart does not
// count as downtime.
func (n *Node) inherit(r *Record) {
	n.group.Resumed.Record = r
	n.group.Resumed.Replaying.Store(r != nil)
	if r == nil {
		return
	}
	n.Tenures.InheritRuns(r.Runs)
	if r.Lease.Until != 0 {
		n.Tenures.ContinueTenure(r.Lease.Term)
	}
}

// PrepareRestart blocks until a holder can be elected again without a write, and fails if it cannot. The reservation for
// that goes into the [Record]. If the next process does not read that, this member settles instead.
func (n *Node) PrepareRestart(ctx context.Context, readsReservation bool) error {
	if n.Lease().Held {
		if err := n.Mover.ArrangeOwn(ctx, n.group.Raft.CurrentTerm()+1, n.casting.IsKept()); err != nil {
			return err
		}
	}
	if readsReservation {
		return nil
	}
	return n.disks.SettleNow(ctx)
}

// SuspendWrites holds back this node's writes until resume is called, and waits for those that have begun. It fails only
// for a holder, whose lease would not outlast the restart.
func (n *Node) SuspendWrites(ctx context.Context) (resume func(), err error) {
	resume = n.store.Suspend(ctx)
	if !n.store.IsSynced() && n.Lease().Held {
		err = group.ErrOwnDisk
	}
	return resume, err
}

// AnnounceRestart asks the members to wait for this host if it leads. A member that does not hear that
// waits for detect as usual.
func (n *Node) AnnounceRestart(ctx context.Context) {
	if !n.group.Leading() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout)
	defer cancel()
	var calls sync.WaitGroup
	defer calls.Wait()
	for _, s := range n.group.View.Configuration().Servers {
		if s.ID == n.group.Self || lease.IsStored(s.ID) || !n.group.Reachable(s.ID) {
			continue
		}
		calls.Go(func() {
			if err := apiRestart.Call(ctx, n.peers, string(s.Address), rpc.None{}); err != nil {
				n.group.Log.Debug("cannot announce the restart", zap.String("address", string(s.Address)), zap.Error(err))
			}
		})
	}
}

// handleRestart answers [Node.AnnounceRestart]. It has an effect only if the caller is this member's leader.
func (n *Node) handleRestart(ctx context.Context, _ rpc.None) error {
	n.group.Protocol.AwaitRestart(raft.ServerID(rpc.CallerOf(ctx).ID), RestartTimeout+n.Detect())
	return nil
}

// Suspend stops the node from promising, voting and moving the gate until the process ends or calls abandon. Most of
// its methods block meanwhile.
func (n *Node) Suspend() (r Record, abandon func()) {
	r.Leading = n.group.Leading()
	r.Applied = n.group.Raft.AppliedIndex()
	r.Paired = n.host.pairing.IsActive()
	r.Runs = n.Tenures.EncodeEndedRuns()
	// These come last: the first keeps the protocol's lock, which some of the calls above need.
	var resumeLease, resumeBallot func()
	r.Lease, resumeLease = n.group.Protocol.Suspend()
	r.Ballot, resumeBallot = n.group.Ballot.Suspend()
	if !n.store.IsSynced() {
		r.Ballot = lease.Reservation{}
	}
	return r, func() {
		resumeBallot()
		resumeLease()
	}
}

// Resuming reports whether the node was opened with a [Record], and has not caught up with the cluster since.
func (n *Node) Resuming() bool { return n.group.Resumed.Replaying.Load() }

// resume has a previous leader elected again, and waits for the replicated state. Raft restores that from its last
// snapshot, where the cluster may not be frozen yet, or another host may be preferred.
func (n *Node) resume(ctx context.Context) {
	r := n.group.Resumed.Record
	if r == nil {
		return
	}
	if r.Leading {
		n.group.Protocol.StandAlone(n.group.Raft, n.group.Log)
		for _, s := range n.group.View.Configuration().Servers { // or each group would need a second connection for its first heartbeat
			if s.ID != n.group.Self && !lease.IsStored(s.ID) {
				n.host.beat.Warm(s.ID, s.Address) //nolint:contextcheck // the connection belongs to the beat
			}
		}
	}
	n.group.Changed.Until(ctx, func() bool {
		return !n.group.IsMember() || n.group.Leading() || (n.group.Leader() != "" && n.group.Raft.AppliedIndex() >= r.Applied)
	})
	// Raft counts an entry as applied once it has queued it for the state machine. A leader can wait for that queue
	// with a barrier; a follower can only give it some time.
	applied := false
	if n.group.Leading() {
		turn, cancel := context.WithTimeout(ctx, group.BriefTimeout) // commands wait for the end of the restart
		n.group.AfterElections(turn, func() { applied = n.replicator.Barrier(ctx) == nil })
		cancel()
	}
	if !applied {
		wait.Sleep(ctx, applyDelay)
	}
	n.group.Resumed.Replaying.Store(false)
	n.watched.Send()
}

// applyDelay is how long the state machine may take for the entries that Raft counts as applied.
const applyDelay = 100 * time.Millisecond
