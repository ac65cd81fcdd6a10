package election

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
)

const (
	successorTimeout = time.Second     // for a successor that is merely behind
	startupTimeout   = 5 * time.Second // for a named successor that has just started
)

// Mover moves the lease from the leader to another member. Its methods run on the leader. But Move
// and Preempt run on every member, and answerReady and chosen on the successor.
type Mover struct {
	*raftGroup
	replicator *replicator
	reporter   *reporter
	peers      *peers
	// unwellIn is the term in which this member last said that it would take over although unwell;
	// 0 if this member was well then.
	unwellIn atomic.Uint64
}

// Move is a request to move the lease.
type Move struct {
	Target string        `json:"target"` // a member's name or id; empty: the best successor
	Reason string        `json:"reason"`
	Cause  cluster.Cause `json:"cause"`
	Hasty  bool          `json:"hasty"` // without warming up the successor and without drain time
}

// Moved is the answer of a holder that has handed over.
type Moved struct {
	To      string `json:"to,omitempty"`         // the name of the member that was told to take over
	HookErr string `json:"hook_error,omitempty"` // of the script that had to stop the service
}

// Successor returns the member that would take over. That is the member target; or, if target is
// empty, the best member that is in contact, has all entries and reports itself well. If least is
// [lease.Unwell] and there is no such member, a member that is merely able to hold will do.
//
// Successor fails if no member can take over, or if target can't. Before it fails it blocks for up
// to 1.2 T, which is longer than a quarantine, but for no more than a second. If target itself
// refuses, as a member does that has just started, the limit is five seconds instead of a second.
// Only the leader knows the successor.
func (v *Mover) Successor(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error) {
	limit := successorTimeout
	if target != "" {
		limit = startupTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, min(v.detect()*6/5, limit))
	defer cancel()
	began := v.now()
	settle, late := began.Add(v.detect()/4), began.Add(successorTimeout)
	for wait := 5 * time.Millisecond; ; wait = min(2*wait, 40*time.Millisecond) {
		m, err := v.successorNow(ctx, target, lease.Ready)
		if err != nil && least == lease.Unwell && (target != "" || !v.hasHealthy() || v.now() >= settle) {
			m, err = v.successorNow(ctx, target, lease.Unwell)
		}
		_, refused := errors.AsType[*notYet](err)
		if err == nil || v.now() >= late && !(refused && target != "") || !pause(ctx, wait) {
			return m, err
		}
	}
}

// notYet says why a member that was asked would not take over now.
type notYet struct{ error }

// hasHealthy reports whether another member is in contact and has reported itself well. That member
// may merely be behind.
func (v *Mover) hasHealthy() bool {
	me := v.reporter.reported()
	return slices.ContainsFunc(v.candidates(), func(id raft.ServerID) bool {
		_, m, ok := v.find(string(id))
		return ok && m.Beside(me).Healthy && v.reachable(id)
	})
}

// successorNow is Successor with a single attempt. It blocks only for the answers of the members
// that it asks.
func (v *Mover) successorNow(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error) {
	if !v.leading() {
		return cluster.Member{}, cluster.ErrNoLeader
	}
	if target != "" {
		return v.namedSuccessor(ctx, target, least)
	}
	me, ids := v.reporter.reported(), v.candidates()
	slices.SortStableFunc(ids, v.comparing(v.self))
	for _, id := range ids {
		s, m, ok := v.find(string(id))
		if m = m.Beside(me); !ok || !Suffices(m, least) || !v.canSucceed(s) {
			continue
		}
		if m, err := v.ready(ctx, m, least); err == nil {
			return m, nil
		}
	}
	return cluster.Member{}, ErrNoSuccessor
}

// Suffices reports whether m is at least as fit as least, which is [lease.Ready] or [lease.Unwell].
func Suffices(m cluster.Member, least lease.Fitness) bool {
	return m.Healthy || m.Able && least == lease.Unwell
}

// ErrNoSuccessor says that no member can take over.
var ErrNoSuccessor = hint.New("no other healthy member is in contact", "see `vipd status`")

// NoSuccessor says why the member that an operator has named can't take over. what and advice are the
// obstacle, see [cluster.MemberStatus.Obstacle].
func NoSuccessor(name, what, advice string) error {
	return hint.New(fmt.Sprintf("%s can't take over: %s", name, what), strings.TrimPrefix(advice+", or name another member, or none", ", or "))
}

// namedSuccessor returns the member with a name or id, or an error if that member would not take
// over.
func (v *Mover) namedSuccessor(ctx context.Context, name string, least lease.Fitness) (cluster.Member, error) {
	s, m, ok := v.find(name)
	if !ok {
		return cluster.Member{}, cluster.UnknownMember(name)
	}
	if s.ID == v.self {
		return cluster.Member{}, hint.New(name+" leads already", "name another member, or none")
	}
	m = m.Beside(v.reporter.reported())
	seen := cluster.MemberStatus{Member: m, Voter: s.Suffrage == raft.Voter, Contact: v.contact(s.ID, v.self)}
	seen.Healthy = Suffices(m, least)
	what, advice := seen.Obstacle(v.detect())
	if what == "" && !v.canSucceed(s) {
		what, advice = "has not caught up with the log", "try again in some seconds"
	}
	if what != "" {
		return cluster.Member{}, NoSuccessor(name, what, advice)
	}
	return v.ready(ctx, m, least)
}

// ready asks m whether m would obey a take-over call now, and returns m as it is now. The leader
// asks before it gives up the lease, since the last report of m may be old.
//
// A leader without a lease, such as a witness that was elected, gives up nothing. For such a leader
// only a refusal counts: on a slow network no answer may ever be in time, and no member would hold.
// If a leader without a lease is able to hold, and merely unwell, it waits longer for the answer: T
// instead of T/4. Otherwise two unwell members that remember each other as well would pass the lead
// to and fro.
func (v *Mover) ready(ctx context.Context, m cluster.Member, least lease.Fitness) (cluster.Member, error) {
	timeout := v.detect() / 4
	if _, until := v.protocol.Current(); until == 0 && v.reporter.reported().Able {
		timeout = v.detect()
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	now, err := apiReady.call(ctx, v.peers, m.Address, none{})
	if _, until := v.protocol.Current(); until == 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return m, nil
	}
	if now.ID == "" { // the first release only says that it would obey
		now = m
	}
	if now = now.Beside(v.reporter.reported()); err == nil && !Suffices(now, least) {
		err = errors.New("unwell: " + now.Reason)
	}
	if err != nil {
		return m, hint.Explain(&notYet{err}, fmt.Sprintf("%s can't take over: %v", m.Name, err), "try again in some seconds, or name another member, or none")
	}
	return now, nil
}

// answerReady answers the leader, which is about to hand over to this member. If this member is
// unwell and the leader still tells it to take over, this member knows that there was no better
// member.
func (v *Mover) answerReady(context.Context, none) (cluster.Member, error) {
	me := v.reporter.reported()
	me.Checks = nil
	unwellIn := uint64(0)
	if !me.Healthy {
		unwellIn = v.raft.CurrentTerm()
	}
	v.unwellIn.Store(unwellIn)
	return me, v.protocol.MayObey()
}

// chosen reports whether the last leader handed over to this member although this member was
// unwell.
func (v *Mover) chosen() bool {
	term := v.raft.CurrentTerm()
	return v.unwellIn.Load()+1 == term && v.protocol.HasObeyed(term-1)
}

func (v *Mover) canSucceed(s raft.Server) bool {
	return s.Suffrage == raft.Voter && v.reachable(s.ID) && v.guard.Matched(s.ID) >= v.raft.CommitIndex()
}

// Prepare makes another member warm the service up before this member stops the service, and blocks
// until that is done.
func (v *Mover) Prepare(ctx context.Context, to cluster.Member) error {
	err := apiPrepare.call(ctx, v.peers, to.Address, none{})
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		// The member was reached, or the call would have failed long before: the script there is
		// slow.
		err = context.Cause(ctx)
	}
	return fmt.Errorf("prepare %s: %w", to.Name, err)
}

// Rhythm is a load balancer's probe schedule for a host. Hosts exchange durations, since their clocks differ.
type Rhythm struct {
	Address  string        `json:"address"`  // of the load balancer
	Interval time.Duration `json:"interval"` // between two probes; 0: nobody probes the host regularly
	Next     time.Duration `json:"next"`     // until the next probe
}

// Timing asks the successor how long to wait with the hand-over, so that the load balancer notices
// it at once. mine is the rhythm of this host. Timing blocks for one call, but for no longer than a
// second.
func (v *Mover) Timing(ctx context.Context, to cluster.Member, mine Rhythm) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, briefTimeout)
	defer cancel()
	if wait, err = apiTiming.call(ctx, v.peers, to.Address, mine); err != nil {
		return 0, fmt.Errorf("ask %s when to hand over: %w", to.Name, err)
	}
	return wait, nil
}

// maxConnections is how many connections fit into one call.
const maxConnections = 500

// Bequeath sends this host's list of client connections to the new holder. It blocks for a call
// for each 500 connections.
func (v *Mover) Bequeath(ctx context.Context, to cluster.Member, connections []cluster.Connection) error {
	for some := range slices.Chunk(connections, maxConnections) {
		if err := apiInherit.call(ctx, v.peers, to.Address, some); err != nil {
			return fmt.Errorf("tell %s of %d connections: %w", to.Name, len(connections), err)
		}
	}
	return nil
}

// Intend records in the history why the coming hand-over happens, and who wants the hand-over. The
// lease runs on. Intend blocks for one replicated entry, but for no more than a second. It fails
// only if this member no longer leads. If a disk that hangs or is full prevents the record, Intend
// logs that and returns nil: the hand-over shall go on.
func (v *Mover) Intend(reason string, cause cluster.Cause) error {
	reason, _, _ = strings.Cut(reason, " (hint: ") // it will be history
	reason = cluster.Brief(reason)
	err := v.replicator.commitSoon(cluster.Command{Intent: &cluster.Intent{Term: v.raft.CurrentTerm(), Reason: reason, Cause: cause}})
	if err == nil || errors.Is(err, cluster.ErrNoLeader) {
		return err
	}
	v.log.Warn("the reason of the hand-over can't be recorded; the hand-over goes on", zap.String("reason", reason), zap.Error(err))
	return nil
}

// HandOver gives up the lease of term for good, closes the gate, and only then tells another member
// to take over. If term is 0, HandOver takes the present term. If this member leads in another term
// by now, HandOver fails and gives up nothing.
//
// HandOver blocks until another member leads. It fails if raft can't pass the lead on, or if no
// member has taken over within 2 T; this member then falls silent, so that the other members elect.
// In both cases this member holds nothing any more.
func (v *Mover) HandOver(ctx context.Context, to cluster.Member, term uint64) error {
	switch now := v.raft.CurrentTerm(); {
	case term == 0:
		term = now
	case term != now:
		return fmt.Errorf("hand over to %s: the lease was of term %d, and this is term %d", to.Name, term, now)
	}
	v.protocol.Abdicate(term)
	future := v.raft.LeadershipTransferToServer(raft.ServerID(to.ID), raft.ServerAddress(to.Address))
	failed := make(chan error, 1)
	// At its shutdown raft may never answer a transfer that it has not begun.
	go func() { failed <- future.Error() }()
	ctx, cancel := context.WithTimeout(ctx, 2*v.detect())
	defer cancel()
	for {
		changed := v.changed.wait()
		if leader := v.leader(); leader != v.self && leader != "" {
			return nil
		}
		select {
		case err := <-failed:
			if err != nil {
				return fmt.Errorf("hand over to %s: %w", to.Name, err)
			}
			failed = nil
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("hand over to %s: nobody has taken over: %w", to.Name, context.Cause(ctx))
		}
	}
}

// Move asks the leader to hand over, and blocks until another member leads. That member may not
// hold the addresses yet.
func (v *Mover) Move(ctx context.Context, m Move) (Moved, error) {
	return apiHandOver.callLeader(ctx, v.peers, m)
}

var errLeaving = errors.New("this host is leaving the cluster")

// Preempt asks the leader to hand over to this host. It blocks until the leader has handed over or
// refuses. A host that is leaving the cluster does not ask: it has just handed over.
func (v *Mover) Preempt(ctx context.Context, reason string) error {
	if v.host.isLeaving() {
		return errLeaving
	}
	_, err := v.Move(ctx, Move{Target: string(v.self), Reason: reason})
	return err
}
