package switchover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// Mover performs switchovers, which move the lease from the leader to another member. The methods run on the leader,
// except that Move and Preempt run on any member, and answerReady and [Mover.Chosen] on the successor.
type Mover struct {
	group      *group.Group
	replicator *group.Replicator
	reporter   reporter
	orders     haltSource
	disks      *Disks
	peers      *rpc.Peers
	// unhealthyTerm is the term in which this member last agreed to take over while
	// unhealthy; 0 if it was healthy then.
	unhealthyTerm atomic.Uint64
}

// New returns the mover of a group.
func New(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, reporter reporter, orders haltSource, disks *Disks) *Mover {
	return &Mover{
		group:      g,
		replicator: replicator,
		peers:      peers,
		reporter:   reporter,
		orders:     orders,
		disks:      disks,
	}
}

// reporter knows this host's state in the group.
type reporter interface {
	// Reported returns this host's current member record.
	Reported() cluster.Member
}

// haltSource knows what an operator has ordered for the group.
type haltSource interface {
	// Halt returns who has stopped the service on all hosts, or nil.
	Halt() *cluster.Freeze
}

// Move is a switchover request.
type Move struct {
	Target string        `json:"target"` // a member's name or id; empty: the best successor
	Reason string        `json:"reason"`
	Cause  cluster.Cause `json:"cause"`
	Hasty  bool          `json:"hasty"` // skip warming up the successor and the drain time
}

// Moved is the holder's response after a switchover.
type Moved struct {
	To      string `json:"to,omitempty"`         // the name of the member that was told to take over
	HookErr string `json:"hook_error,omitempty"` // error of the script that stops the service
	// WriteTime is how long the last entries have taken on that member's disk; 0 if that is not known.
	WriteTime time.Duration `json:"write_time,omitempty"`
}

// Prepare makes the successor warm up the service before this member stops it, and waits for the successor's answer.
func (v *Mover) Prepare(ctx context.Context, to cluster.Member) error {
	err := PrepareCall.Call(ctx, v.peers, to.Address, rpc.None{})
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		// A connection failure would have come much sooner, so the member's script
		// is slow.
		err = context.Cause(ctx)
	}
	return fmt.Errorf("prepare %s: %w", to.Name, err)
}

// Rhythm is a load balancer's probe schedule for a host. Hosts exchange durations, since their clocks differ.
type Rhythm struct {
	Address  string        `json:"address"`  // the load balancer's address
	Interval time.Duration `json:"interval"` // probe interval; 0 if the host is not probed regularly
	Next     time.Duration `json:"next"`     // until the next probe
}

// Timing asks the successor how long to delay the switchover so that the load
// balancer notices it immediately. mine is this host's probe schedule. It
// blocks for one RPC, at most a second.
func (v *Mover) Timing(ctx context.Context, to cluster.Member, mine Rhythm) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout)
	defer cancel()
	if wait, err = apiTiming.Call(ctx, v.peers, to.Address, mine); err != nil {
		return 0, fmt.Errorf("ask %s when to hand over: %w", to.Name, err)
	}
	return wait, nil
}

// maxConnections is how many connections fit into one RPC.
const maxConnections = 500

// Bequeath sends this host's list of client connections to the new holder. It
// blocks for one RPC per 500 connections.
func (v *Mover) Bequeath(ctx context.Context, to cluster.Member, connections []cluster.Connection) error {
	for some := range slices.Chunk(connections, maxConnections) {
		if err := InheritCall.Call(ctx, v.peers, to.Address, some); err != nil {
			return fmt.Errorf("tell %s of %d connections: %w", to.Name, len(connections), err)
		}
	}
	return nil
}

// Intend records the reason and the initiator of the coming switchover, without affecting the lease. The call blocks
// for one commit, which also shows that a quorum can write. It fails without that proof, with [group.ErrOwnDisk] if this
// member's own disk is the cause.
func (v *Mover) Intend(reason string, cause cluster.Cause) error {
	reason = cluster.Brief(diag.WithoutHints(reason)) // a hint would be stale in the history
	err := v.replicator.CommitUnlessHung(cluster.Command{Intent: &cluster.Intent{Term: v.group.Raft.CurrentTerm(), Reason: reason, Cause: cause}})
	switch {
	case err == nil, errors.Is(err, group.ErrOwnDisk), errors.Is(err, cluster.ErrNoLeader) && !errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return err
	case errors.Is(err, group.ErrNotConfirmed):
		return ErrNoElection
	}
	v.group.Log.Warn("cannot record the reason for the switchover; continuing", zap.String("reason", reason), zap.Error(err))
	return nil
}

// HandOver permanently gives up the lease of term, closes the gate, and only then tells the successor to take over. A
// term of 0 means the current one. If the term has changed, the call fails without giving anything up.
//
// The call blocks until another member is the leader, and fails if Raft cannot transfer the leadership or nobody takes
// over within 2 T plus the time for the writes; this member then stops sending heartbeats, which forces an election.
// Either way, this member no longer holds the lease of that term. The call also fails as soon as this member leads a
// later term, in which the caller must serve again.
func (v *Mover) HandOver(ctx context.Context, to cluster.Member, term uint64) error {
	switch now := v.group.Raft.CurrentTerm(); {
	case term == 0:
		term = now
	case term != now:
		return fmt.Errorf("hand over to %s: the lease was of term %d, and this is term %d", to.Name, term, now)
	}
	// The gate closes before the successor is told. The successor's election does not wait for the voters' promises, so
	// its gate may open at once (Rule "abdication").
	v.group.StepDown(term, "switchover to "+to.Name)
	defer v.group.Guard.SuspendElectionTimeout()() // Raft would give the transfer up after T
	failed := v.callSuccessor(raft.ServerID(to.ID), raft.ServerAddress(to.Address))
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(v.awaitTimeout(ctx, raft.ServerID(to.ID), term)) }()
	for {
		// The channel is taken before the state is read, so that no change in between is missed.
		changed := v.group.Changed.Next()
		if leader := v.group.Leader(); leader != v.group.Self && leader != "" {
			return nil
		}
		if now := v.group.View.Term(); now > term && v.group.View.Leading(now) {
			return fmt.Errorf("hand over to %s: it has not taken over, and this host leads again", to.Name)
		}
		select {
		case err := <-failed:
			if err != nil {
				return fmt.Errorf("hand over to %s: %w", to.Name, err)
			}
			// Raft reports success once this member has left its term, which may be before the successor is elected.
			failed = nil
		case <-changed:
		case <-time.After(pollInterval): // nothing signals a leader that only the heartbeats show
		case <-ctx.Done():
			if v.group.Data.Condition().Hangs {
				return hint.New("this host has made way for "+to.Name+", and cannot follow another leader while it cannot write",
					"`vipd status` on "+to.Name+" shows who holds")
			}
			id := raft.ServerID(to.ID)
			v.group.Log.Warn("the successor has not taken over", zap.String("member", to.Name),
				zap.Duration("silent_for", v.group.Now().Sub(v.group.Protocol.LastAcked(id))),
				zap.Uint64("its_last_entry", v.group.Guard.Matched(id)), zap.Uint64("last_entry", v.group.View.LastIndex()))
			return fmt.Errorf("hand over to %s: nobody has taken over: %w", to.Name, context.Cause(ctx))
		}
	}
}

// callSuccessor tells a member to take over, and returns a channel for the result. Raft does that only once its own write
// has completed. If that hangs, the member is told without Raft, except in a pair: it would need this member's vote.
func (v *Mover) callSuccessor(id raft.ServerID, address raft.ServerAddress) <-chan error {
	if !v.group.Data.Condition().Hangs || slices.ContainsFunc(v.group.View.Voters(), pair.IsVoter) {
		return v.replicator.Outcome(v.group.Raft.LeadershipTransferToServer(id, address))
	}
	result := make(chan error, 1)
	result <- v.group.Guard.CallSuccessor(id, address)
	return result
}

// handOverWrites is how many writes one after the other a switchover may wait for after the abdication, if they were not
// made before: the last entry on both hosts, and the term and the vote on the successor and on a voter.
const handOverWrites = 6

// awaitTimeout returns when a switchover to a member that has begun now has taken too long, or ctx is done. The 2 T
// start again for as long as the writes may take at the speed of the slower of the two disks, and this leader of term
// goes on sending. Only the
// successor's completed writes count, or a disk that has stalled would extend the wait for itself.
func (v *Mover) awaitTimeout(ctx context.Context, to raft.ServerID, term uint64) error {
	detect := v.group.Detect()
	began := time.Now()
	end := began.Add(2 * detect)
	for time.Now().Before(end) && wait.Sleep(ctx, min(time.Until(end), detect/4)) {
		own := v.group.Data.Speed()
		write := min(max(own.Slowest, v.group.Guard.WriteTime(to)), own.Limit)
		_, successor, _ := v.group.Find(string(to))
		isHopeless := v.group.Data.Condition().Hangs || !successor.Able
		if time.Since(began) < handOverWrites*write && !isHopeless {
			v.group.Protocol.PostponeSilence(term)
			end = time.Now().Add(2 * detect)
		}
	}
	return context.DeadlineExceeded
}

// Move asks the leader for a switchover and blocks until another member leads.
// That member may not hold the VIPs yet. A leader that has failed leaves its
// connection open, so the wait for an answer is limited from the next election on.
func (v *Mover) Move(ctx context.Context, m Move) (Moved, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// The term is read before the call, so that an election during the call is noticed.
	term := v.group.View.Term()
	go func() {
		if v.group.Changed.Until(ctx, func() bool { return v.group.View.Term() != term }) {
			select {
			case <-time.After(rpc.CallTimeout + 2*v.group.Detect()):
				cancel()
			case <-ctx.Done():
			}
		}
	}()
	return HandOverCall.CallLeader(ctx, v.peers, m)
}

var errLeaving = errors.New("this host is leaving the cluster")

// Preempt asks the leader to hand over to this host. It blocks until the leader has handed over or
// refuses. A host that is leaving the cluster does not ask: it has just handed over.
func (v *Mover) Preempt(ctx context.Context, reason string) error {
	if v.group.Host.IsLeaving() {
		return errLeaving
	}
	_, err := v.Move(ctx, Move{Target: string(v.group.Self), Reason: reason})
	return err
}
