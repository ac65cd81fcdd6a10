package castingvote

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// This file decides whether a group's casting vote counts on this host. The casting vote is the third voter of a pair.
// The vote agrees with the one host that keeps it according to the ledger, and that host is then a quorum alone. The
// vote has no log or term of its own, so the rules of docs/design.md stand in for those of a real voter:
//
//   - The keeper gives the vote to its peer when the peer leads, and only after its own lease no longer rests on the
//     vote (Rule "give").
//   - The receiver uses the vote only with a log as new as the giver's, and in no earlier term (Rule "receive").
//
// In the mode available, a peer takes over as soon as nobody answers its probes for the VIPs. Two more rules then
// apply:
//
//   - The vote extends a running lease. Once the lease has ended, the vote has lapsed: the peer may have taken over
//     unnoticed, so only a takeover by this host lets the vote start another (Rule "lapse").
//   - A host that removes its VIPs first takes the vote out of its lease (Rule "release").
//
// T is the failure detection timeout, and [group.LeftOut] is false except in mutation tests.

// Casting is one group's casting vote on this host. casting_wire.go answers Raft for it. Every group has one, which
// does nothing outside a pair.
type Casting struct {
	group      *group.Group
	pairing    *Pairing
	peers      *rpc.Peers
	replicator *group.Replicator
	reporter   recordReporter
	tenures    tenureSource

	// mu is held from checking that the vote counts until it has extended the lease or voted. [Casting.cut] takes the
	// mutex too, so no such use is still under way after a cut.
	mu lease.Mutex
	// mayHold says that this host is eligible to hold. mu guards it.
	mayHold bool
	// giving stops the use of the vote while it is being given away, before the ledger says so. It stays set in a group
	// that has ended.
	giving atomic.Bool
	// reached is the last state of the vote whose log this host has matched. It saves reading the log at each
	// heartbeat.
	reached atomic.Pointer[pair.Vote]
	// skipped says that the vote has sent Raft to a later term. Raft is then a follower without a leader, and
	// [Casting.Run] makes it campaign at once.
	skipped atomic.Bool
	// peerTerm is the last term that the peer is known to have reached above this host's. Raft does not enter the term
	// of a response that deposes it, and with the vote its next election would not wait for the peer's answer. So the
	// vote elects this host only above that term.
	peerTerm atomic.Uint64

	// allowed is the [lease.Instant] of the last takeover that lets the vote start a lease; else 0.
	allowed atomic.Int64
	// released says why this host last gave up a lease; nil if this process never has.
	released atomic.Pointer[voteRelease]
	// loggedMACs has the MAC addresses that were only in the log at the start; nil if the group was no pair then.
	loggedMACs atomic.Pointer[unappliedMACs]
}

// recordReporter knows this host's state in a group.
type recordReporter interface {
	// Reported returns this host's current member record.
	Reported() cluster.Member
	// AfterTakeover returns the record that a takeover would give it.
	AfterTakeover() cluster.Member
	// Wake has a changed record reported.
	Wake()
}

// tenureSource knows when this host has held the VIPs of a group.
type tenureSource interface {
	// LastTenure returns the zero value if this process has never held.
	LastTenure() downtime.Past
}

// NewVote returns the casting vote of a group that is being opened. It forgets where an earlier instance of the group
// has ended.
func (p *Pairing) NewVote(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, reporter recordReporter, tenures tenureSource) *Casting {
	p.ended.Delete(g.Info.ID)
	return &Casting{group: g, pairing: p, peers: peers, replicator: replicator, reporter: reporter, tenures: tenures}
}

// Route registers the peer call that the leader answers.
func (c *Casting) Route(r *rpc.Router) { apiSplit.Handle(r, c.recordSplit) }

// IsKept reports whether this host may use the vote, at least from some term on.
func (c *Casting) IsKept() bool {
	_, kept := c.kept()
	return kept
}

// voteRelease says when and why this host gave up a lease that rested on the vote.
type voteRelease struct {
	at     lease.Instant
	reason string
}

// kept returns the vote, and whether this host may use it from the vote's term on (Rules "meet" and "receive"). Beside a
// single host, as during the removal of the other, it always counts.
func (c *Casting) kept() (pair.Vote, bool) {
	voters := c.group.View.Voters()
	s := c.pairing.state.Load()
	if len(voters) == 2 && slices.Contains(voters, c.group.Self) && slices.ContainsFunc(voters, pair.IsVoter) {
		return pair.Vote{}, true
	}
	own, _ := pair.New(voters)
	v := s.Ledger.Vote(c.group.Info.ID)
	isKeeper := s.Ledger.SamePair(own) && v.Keeper == string(c.group.Self)
	hasMet := s.active || group.LeftOut(ruleMeet)
	if !isKeeper || c.giving.Load() || !hasMet {
		return v, false
	}
	if r := c.reached.Load(); r == nil || *r != v {
		// The giver may have committed entries with the vote alone, and a real voter would have them.
		if v.Log.After(c.Position()) && !group.LeftOut(ruleReceive) {
			return v, false
		}
		c.reached.Store(&v)
	}
	return v, true
}

// counts reports whether this host may use the vote in a term.
func (c *Casting) counts(term uint64) bool {
	v, kept := c.kept()
	return kept && (term >= v.Term || group.LeftOut(ruleReceive))
}

// firstTerm returns the term of the last takeover if the vote counts in no earlier one, and else 0. A group can be
// below it if it was founded later, was dormant, or had other voters. A group of just the two hosts may get the vote back.
func (c *Casting) firstTerm() uint64 {
	l := c.pairing.state.Load().Ledger
	if l.Takeover.Term == 0 || l.Vote(c.group.Info.ID).Term < l.Takeover.Term {
		return 0
	}
	voters := c.group.View.Voters()
	if !c.isConfigured() {
		voters = append(slices.Clip(voters), raft.ServerID(l.Voter))
	}
	if own, _ := pair.New(voters); !l.SamePair(own) {
		return 0
	}
	return l.Takeover.Term
}

// isConfigured reports whether the group has a casting vote among its voters. It has none during a change of the mode.
func (c *Casting) isConfigured() bool {
	return slices.ContainsFunc(c.group.View.Voters(), pair.IsVoter)
}

// reliesOnProbes reports whether the pair is in the mode available, where only this host's answers for the VIPs keep a
// silent peer from taking over.
func (c *Casting) reliesOnProbes() bool {
	return pair.ModeOf(c.pairing.state.Load().Ledger.Voter) == pair.Available && len(c.group.View.Voters()) >= 3
}

// SetEligible ends the vote's part of the lease before an ineligible host removes the VIPs (Rule "release"). Otherwise
// the peer could take over during the rest of the lease, and this host hold again without a probe.
func (c *Casting) SetEligible(eligible bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.mayHold
	c.mayHold = eligible
	if was && c.hasReleased() && c.isConfigured() {
		c.group.Protocol.Stored.Cut()
	}
}

// hasReleased reports whether Rule "release" keeps the vote out of the lease. The caller must hold c.mu.
func (c *Casting) hasReleased() bool {
	return !c.mayHold && c.reliesOnProbes() && !group.LeftOut(ruleRelease)
}

// holds reports whether this host has the group's lease.
func (c *Casting) holds() bool {
	_, until := c.group.Protocol.Current()
	return until != 0
}

// allowLease lets the vote start one lease, since a takeover has found the VIPs free.
func (c *Casting) allowLease() { c.allowed.Store(int64(c.group.Now())) }

// isAllowedWithin reports whether a takeover less than some time ago has allowed a lease that has not begun yet.
func (c *Casting) isAllowedWithin(limit time.Duration) bool {
	at := lease.Instant(c.allowed.Load())
	used := c.group.Protocol.ExtendedSince(at) && !group.LeftOut(ruleOneLease) // the probes came before that lease
	return at != 0 && !used && c.group.Now().Sub(at) <= limit
}

// hasLapsed reports whether the vote may start no lease, because the peer may have taken over unnoticed (Rule "lapse").
func (c *Casting) hasLapsed() bool {
	return c.reliesOnProbes() && !group.LeftOut(ruleLapse) && !c.holds() && !c.isAllowedWithin(2*c.group.Detect())
}

// keepsTerm reports whether this host stays the leader of its term through a takeover. It does not if the peer may have
// held since, unless it only repeats a takeover that it could not use in time.
func (c *Casting) keepsTerm() bool {
	mayBeReplaced := c.hasVIPs() && c.hasLapsed() && !c.isAllowedWithin(3*c.group.Detect()+time.Second)
	return c.group.Leading() && !mayBeReplaced
}

// electionTerm returns the first term above a given one to which this host may skip for an election.
func (c *Casting) electionTerm(above uint64) uint64 {
	return c.pairing.state.Load().Ledger.ElectionTerm(string(c.group.Self), above)
}

// RaiseTerm elects this host above a term. A running lease continues.
func (c *Casting) RaiseTerm(above uint64) {
	floor := c.electionTerm(max(above, c.group.Raft.CurrentTerm())) - 1
	err := raftio.CheckTerm(floor, c.group.Raft.CurrentTerm())
	if err == nil {
		err = c.group.Guard.RaiseTerm(floor)
	}
	if err != nil {
		c.group.Log.Debug("the term is not raised", zap.Error(err))
	}
}

// release ends the part of the lease that rests on the vote. In the mode available, the vote so lapses at once.
func (c *Casting) release(reason string) {
	// The permission for another lease ends before the cut, or the next heartbeat could start a lease again.
	c.noteRelease(reason)
	c.cut()
}

// noteRelease keeps the reason for the end of a running lease, and allows no further one.
func (c *Casting) noteRelease(reason string) {
	c.allowed.Store(0)
	if c.holds() {
		c.released.Store(&voteRelease{c.group.Now(), reason})
	}
}

// WhyReleased returns why this host has given up its last lease to its peer, or "" if it has not.
func (c *Casting) WhyReleased() string {
	if r := c.released.Load(); r != nil && r.at > c.group.Protocol.LedSince() && !c.group.Protocol.ExtendedSince(r.at.Add(c.group.NearEnd())) {
		return r.reason
	}
	return ""
}

// awaitsTakeover reports whether this host could hold, but not on its lapsed vote. As the leader it would keep its term
// through the takeover, and that may be below one in which the peer has held. A peer in contact rules a takeover out,
// and may need a leader to get its log back. An election that a takeover has just begun goes on, since only its lease
// needs new probes.
func (c *Casting) awaitsTakeover() bool {
	s := c.pairing.state.Load()
	silent := c.pairing.silentFor(s) > c.group.Detect()*3/4
	couldHold := c.hasVIPs() && c.reporter.Reported().Able
	return silent && c.hasLapsed() && couldHold && !c.pairing.isElecting(s, []*Casting{c})
}

// lacks reports whether the group has the voters of the pair, and this host cannot hold it alone.
func (c *Casting) lacks() bool {
	own, _ := pair.New(c.group.View.Voters())
	_, kept := c.kept()
	return c.pairing.state.Load().Ledger.SamePair(own) && (!kept || c.hasLapsed() || c.group.Restored())
}

// hasVIPs reports whether the group has anything to hold on this host: VIPs, or a service without an address.
func (c *Casting) hasVIPs() bool {
	s := c.group.Settings.Load()
	return len(s.Addresses) > 0 || s.NoAddress
}

// cut ends the part of the lease that rests on the vote. The caller must have made sure that the vote no longer counts.
func (c *Casting) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.group.Protocol.Stored.Cut()
}

// Run lets the vote follow the group's leader until ctx is done. It may block on a hung disk.
func (c *Casting) Run(ctx context.Context) {
	if c.isConfigured() {
		c.loadMACs()
	}
	for {
		// The channel is taken first, so that a change during the steps below is not missed.
		changed := c.group.Changed.Next()
		if c.group.Raft.State() == raft.Follower && c.skipped.Swap(false) {
			c.group.Protocol.StandAlone(c.group.Raft, c.group.Log)
		}
		// A leader that stops gives the vote away in its own term, and must not get it back.
		err := c.give(func(v pair.Vote, peer raft.ServerID) bool {
			return c.group.Leader() == peer && c.group.Raft.CurrentTerm() > v.Term
		})
		// The steps that wait for a commit come last, so that they do not delay the campaign or the move of the vote.
		if err = errors.Join(err, c.reportSplit(ctx), c.awaitState(ctx)); err != nil {
			c.group.Log.Debug("the ledger of the pair is not updated yet", zap.Error(err))
			wait.Sleep(ctx, min(c.group.Detect()/2, time.Second)) // the attempt itself has woken this loop
		}
		pause := time.Hour
		if c.pairing.state.Load().Ledger.Voter != "" {
			pause = wait.Coalesced(time.Second)
		}
		select {
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// awaitState has a leader that keeps the vote apply its log, even if the group has nothing to start. [Pairing.isWhole]
// needs the applied state in the mode fence.
//
// The wait can last for [group.CommitTimeout], and withholds nothing that [Casting.Run] could do meanwhile. The vote
// answers Raft and extends the lease in Raft's own goroutines. The loop campaigns or gives the vote away only once this
// host has stopped leading, and Raft fails the barrier at that moment. The loop then pauses for at most T/2, as after
// any error.
func (c *Casting) awaitState(ctx context.Context) error {
	fences := pair.ModeOf(c.pairing.state.Load().Ledger.Voter) == pair.Fence
	if !fences || c.group.Raft.State() != raft.Leader || !c.IsKept() {
		return nil
	}
	return c.replicator.AwaitState(ctx)
}

// give moves the vote to the peer if this host has it and due says so (Rule "give"). This host stops using the vote,
// cuts the lease, stores the move, and only then lets the peer know. In any other order, a crash or a delay would let
// both hosts use the vote.
func (c *Casting) give(due func(v pair.Vote, peer raft.ServerID) bool) error {
	p := c.pairing
	gives := func(s *pairState) bool {
		own, _ := pair.New(c.group.View.Voters())
		v := s.Ledger.Vote(c.group.Info.ID)
		return s.Ledger.SamePair(own) && v.Keeper == string(c.group.Self) && due(v, p.peer(s.Ledger))
	}
	// This runs after every change, so a first check avoids the lock, which a hung write may hold.
	if !gives(p.state.Load()) {
		return nil
	}
	p.writing.Lock()
	defer p.writing.Unlock()
	s := p.state.Load()
	if !gives(s) {
		return nil
	}
	c.giving.Store(true)
	defer c.giving.Store(false)
	c.cut()
	// The position is read after the cut. Each entry that the vote has acknowledged is in the log by then, so the peer
	// cannot use the vote without those entries.
	next := s.with(s.Ledger.Give(c.group.Info.ID, c.group.Raft.CurrentTerm(), c.Position()))
	if group.LeftOut(ruleGive) {
		p.update(func(s *pairState) { s.Stored = next })
	} else if err := p.store(next, func(*pairState) {}); err != nil {
		return err
	}
	p.due.Send()
	return nil
}

// Position returns the last entry of the log.
func (c *Casting) Position() (p pair.Position) {
	p.Index, p.Term = c.group.View.LastEntry()
	return p
}
