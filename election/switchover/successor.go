package switchover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

const (
	// SuccessorTimeout is how long a leader waits for a successor that is just lagging.
	SuccessorTimeout = time.Second
	namedTimeout     = 5 * time.Second  // for the answer of a successor that the operator has named
	catchUpTimeout   = 12 * time.Second // Raft's back-off for a member that was unreachable grows to 10.24 s
)

// Successor returns the member that would take over: target or, if that is
// empty, the best member that is reachable, caught up and healthy. If least is
// [lease.Unwell] and there is no such member, an unhealthy but eligible one
// will do. Only the leader can choose a successor.
//
// The call fails if no member can take over, or target cannot. Before failing, it retries for 1.2 T, but at most one
// second; target has up to five to answer. On slow links the limit is at least the time to ask each member once. If
// least is [lease.Ready], a healthy leader goes on waiting for a member that has just started: until its quarantine is
// over and it has the log, at most 1.2 T or 12 s, whichever is longer.
func (v *Mover) Successor(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error) {
	if target == "" {
		if m, found := v.preferredSuccessor(ctx); found {
			return m, nil
		}
	}
	end := v.group.Now().Add(max(v.group.Protocol.Bound()*6/5, catchUpTimeout))
	for {
		m, err := v.searchBriefly(ctx, target, least)
		if err == nil || least != lease.Ready || v.group.Now() >= end || !v.expectsSuccessor(ctx, target) {
			return m, err
		}
	}
}

// searchTimeout limits the time for answers. The limit is longer for a named target, since no other member will do.
func searchTimeout(target string) time.Duration {
	if target != "" {
		return namedTimeout
	}
	return SuccessorTimeout
}

// searchBriefly is Successor without the wait for a member that has just started.
func (v *Mover) searchBriefly(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, max(min(v.group.Detect()*6/5, searchTimeout(target)), v.callTime(v.group.Candidates()...)))
	defer cancel()
	began := v.group.Now()
	if target == "" {
		// This wait precedes the search, which takes the first member that has the whole log.
		v.awaitBest(ctx, least)
	}
	settle := began.Add(v.group.Detect() / 4)
	late := began.Add(SuccessorTimeout)
	expectsHealthy := func() bool { return target == "" && v.hasHealthy() && v.group.Now() < settle }
	var earlier error
	for n := 0; ; n++ {
		m, err := v.SuccessorNow(ctx, target, lease.Ready)
		// An unhealthy member is the second choice, and is not tried while a healthy one may only be lagging.
		if err != nil && least == lease.Unwell && !expectsHealthy() {
			m, err = v.SuccessorNow(ctx, target, lease.Unwell)
		}
		if ctx.Err() != nil && earlier != nil {
			return cluster.Member{}, earlier // the attempt was cut short, and [Mover.Ready] may take that for consent
		}
		if err == nil || v.group.Now() >= late || !wait.Sleep(ctx, wait.Backoff(n, 5*time.Millisecond, 40*time.Millisecond)) {
			return m, err
		}
		earlier = err
	}
}

// expectsSuccessor reports whether target, or any voter if that is empty, needs only time to become a successor. It
// asks them, since the record of a member that has just started is outdated. An unhealthy leader does not wait, because
// it must be free to hand over to any member.
func (v *Mover) expectsSuccessor(ctx context.Context, target string) bool {
	names := []raft.ServerID{raft.ServerID(target)}
	if target == "" {
		names = v.group.Candidates()
	}
	return slices.ContainsFunc(names, func(name raft.ServerID) bool {
		me := v.reporter.Reported()
		s, m, ok := v.group.Find(string(name))
		couldHold := ok && s.ID != v.group.Self && s.Suffrage == raft.Voter && !m.Witness
		if !v.group.Leading() || !me.Healthy || !couldHold {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, max(min(v.group.Detect(), searchTimeout(target)), v.callTime(s.ID)))
		defer cancel()
		now, err := ReadyCall.Call(ctx, v.peers, m.Address, rpc.None{})
		return errors.Is(err, lease.ErrQuarantine) || (err == nil && now.Beside(me).Healthy)
	})
}

// callTime returns how long it may take to call those of the members that are reachable, one after the other. A call
// takes three round trips with its handshakes, and gets twice that, but at most 2 T.
func (v *Mover) callTime(members ...raft.ServerID) (total time.Duration) {
	roundTrips := v.group.Protocol.Figures().RoundTrips
	for _, id := range members {
		if v.group.Reachable(id) {
			total += min(6*roundTrips[id], 2*v.group.Detect())
		}
	}
	return total
}

// briefLag returns how long the best member may delay a switchover that is urgent: T/4, but at most 250 ms.
func (v *Mover) briefLag() time.Duration { return min(v.group.Detect(), SuccessorTimeout) / 4 }

// awaitBest gives the best member [Mover.briefLag] to catch up with the log. A quicker member may have
// just completed an entry's majority, and would be chosen in its place. Without a lease nobody serves, and speed
// comes first.
func (v *Mover) awaitBest(ctx context.Context, least lease.Fitness) {
	if _, until := v.group.Protocol.Current(); until == 0 {
		return
	}
	timeout := v.briefLag()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for v.bestLags(least, v.group.Now().Sub(v.group.Protocol.LedSince()) < timeout) {
		if !wait.Sleep(ctx, 2*time.Millisecond) {
			return
		}
	}
}

// bestLags reports whether only its log keeps the best member from taking over. A leader that is new may not have had
// its first answer yet.
func (v *Mover) bestLags(least lease.Fitness, newLeader bool) bool {
	me := v.reporter.Reported()
	ids := v.group.Candidates()
	slices.SortStableFunc(ids, v.group.SuccessorOrder(v.group.Self))
	for _, id := range ids {
		s, m, ok := v.group.Find(string(id))
		isFit := ok && Suffices(m.Beside(me), least) && s.Suffrage == raft.Voter
		if isFit && (newLeader || v.group.Reachable(id)) {
			return !v.canSucceed(s)
		}
	}
	return false
}

// hasHealthy reports whether another member is reachable and healthy, even if
// its log lags.
func (v *Mover) hasHealthy() bool {
	me := v.reporter.Reported()
	return slices.ContainsFunc(v.group.Candidates(), func(id raft.ServerID) bool {
		_, m, ok := v.group.Find(string(id))
		return ok && m.Beside(me).Healthy && v.group.Reachable(id)
	})
}

// SuccessorNow is a single attempt of Successor. It blocks only on the members
// that it queries.
func (v *Mover) SuccessorNow(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error) {
	if !v.group.Leading() {
		return cluster.Member{}, cluster.ErrNoLeader
	}
	if v.group.Restored() { // it might not vote for the successor, and it catches up only while it leads
		return cluster.Member{}, hint.New("the leader was restored from a backup and has not caught up", "try again in a few seconds")
	}
	if target != "" {
		return v.namedSuccessor(ctx, target, least)
	}
	return v.bestSuccessor(ctx, least, func(raft.ServerID) bool { return true })
}

// bestSuccessor returns the best of the wanted members that would take over.
func (v *Mover) bestSuccessor(ctx context.Context, least lease.Fitness, wanted func(raft.ServerID) bool) (cluster.Member, error) {
	me := v.reporter.Reported()
	ids := v.group.Candidates()
	slices.SortStableFunc(ids, v.group.SuccessorOrder(v.group.Self))
	for _, id := range ids {
		s, m, ok := v.group.Find(string(id))
		m = m.Beside(me)
		// The checks that need no call come first. The records may be stale, so the member itself has the last word.
		if !ok || !wanted(id) || !Suffices(m, least) || !v.canSucceed(s) {
			continue
		}
		if m, err := v.Ready(ctx, m, least); err == nil {
			return m, nil
		}
	}
	return cluster.Member{}, ErrNoSuccessor
}

// Suffices reports whether m is at least as fit as least, which is [lease.Ready] or [lease.Unwell].
func Suffices(m cluster.Member, least lease.Fitness) bool {
	return m.Healthy || (m.Able && least == lease.Unwell)
}

// ErrNoSuccessor says that no member can take over.
var ErrNoSuccessor = hint.New("no other healthy member is in contact", "see `vipd status`")

// NoSuccessor returns the error for a requested successor that cannot take
// over. what and advice come from [cluster.MemberStatus.Obstacle].
func NoSuccessor(name, what, advice string) error {
	return hint.New(fmt.Sprintf("%s can't take over: %s", name, what), strings.TrimPrefix(advice+", or name another member, or none", ", or "))
}

// namedSuccessor returns the member with a name or id, or an error if that member would not take
// over.
func (v *Mover) namedSuccessor(ctx context.Context, name string, least lease.Fitness) (cluster.Member, error) {
	s, m, ok := v.group.Find(name)
	if !ok {
		return cluster.Member{}, cluster.UnknownMember(name)
	}
	if s.ID == v.group.Self {
		return cluster.Member{}, hint.New(name+" leads already", "name another member, or none")
	}
	m = m.Beside(v.reporter.Reported())
	seen := cluster.MemberStatus{Member: m, Voter: s.Suffrage == raft.Voter, Contact: v.group.Contact(s.ID, v.group.Self)}
	seen.Healthy = Suffices(m, least)
	what, advice := seen.Obstacle(v.group.Detect())
	if what == "" && !v.canSucceed(s) {
		what = "has not caught up with the log"
		advice = "try again in a few seconds"
	}
	if what != "" {
		return cluster.Member{}, NoSuccessor(name, what, advice)
	}
	return v.Ready(ctx, m, least)
}

// Ready asks m whether it would accept TimeoutNow, and returns its current
// record. The leader asks before giving up the lease, because m's last report
// may be stale.
//
// A leader without a lease, such as an elected witness, has nothing to lose. Such a leader treats only an explicit
// refusal as a failure: on a slow network every request might time out, and there would never be a holder. If such a
// leader is eligible but unhealthy, it waits T instead of T/4 for the response. Otherwise two unhealthy members with
// stale records of each other would pass the leadership back and forth.
func (v *Mover) Ready(ctx context.Context, m cluster.Member, least lease.Fitness) (cluster.Member, error) {
	if v.orders.Halt() != nil { // m may not have applied that yet
		return m, NoSuccessor(m.Name, diag.HaltReason, "run `vipd service start`")
	}
	timeout := max(v.group.Detect()/4, v.callTime(raft.ServerID(m.ID)))
	switch _, until := v.group.Protocol.Current(); {
	case until != 0: // a busy moment must not cost the best member its turn; half of the search is left for the next
		timeout = max(timeout, 2*v.briefLag())
	case v.reporter.Reported().Able:
		timeout = v.group.Detect()
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	now, err := ReadyCall.Call(ctx, v.peers, m.Address, rpc.None{})
	if _, until := v.group.Protocol.Current(); until == 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return m, nil
	}
	if rpc.IsOutOfSockets(err) {
		return m, nil // this host can't ask, and should hand over all the more
	}
	now = now.Beside(v.reporter.Reported())
	if err == nil && !Suffices(now, least) {
		err = errors.New("unhealthy: " + now.Reason)
	}
	if err != nil {
		return m, hint.Explain(err, fmt.Sprintf("%s can't take over: %v", m.Name, err), "try again in a few seconds, or name another member, or none")
	}
	return now, nil
}

// answerReady answers the leader's readiness check before a switchover. An unhealthy member that is told to take over
// anyway knows that there was no better successor.
func (v *Mover) answerReady(context.Context, rpc.None) (cluster.Member, error) {
	me := v.reporter.Reported()
	me.Checks = nil
	unhealthyTerm := uint64(0)
	if !me.Healthy {
		unhealthyTerm = v.group.Raft.CurrentTerm()
	}
	// The term is stored before the answer leaves, because the request to take over may follow at once.
	v.unhealthyTerm.Store(unhealthyTerm)
	return me, v.group.Protocol.MayObey()
}

// Chosen reports whether the last leader handed over to this member although it
// was unhealthy.
func (v *Mover) Chosen() bool {
	term := v.group.Raft.CurrentTerm()
	return v.unhealthyTerm.Load()+1 == term && v.group.Protocol.HasObeyed(term-1)
}

// canSucceed reports whether a member is a voter in contact that has the committed entries. A holder also takes one whose
// disk is still storing them, since it serves while [Mover.Arrange] waits for that.
func (v *Mover) canSucceed(s raft.Server) bool {
	g := v.group
	_, lease := g.Protocol.Current()
	hasLog := g.Guard.Matched(s.ID) >= g.Raft.CommitIndex() || (lease != 0 && g.Guard.IsStoring(s.ID, g.Data.Speed().Limit))
	return s.Suffrage == raft.Voter && g.Reachable(s.ID) && hasLog
}
