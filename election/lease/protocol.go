package lease

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file decides when this member's gate may be open. Raft alone cannot, because a leader that was frozen or
// partitioned does not know that it has been replaced. With T as the failure detection timeout, the terms are:
//
//   - An acknowledgement is a successful response to a request of the leader.
//   - A promise comes with each acknowledgement: for 0.95 T, its sender votes for no other member.
//   - A lease lets the leader open its gate for 0.75 T, counted from when it sent a request that a majority has
//     acknowledged. It therefore ends before that majority's promises, and so before anybody else can be elected.
//   - The quarantine is the first T after a start. Promises are kept only in memory, so the member sits out those that
//     it may have forgotten: it does not vote, campaign or hold.
//   - To abdicate is to give up the lease of a term for good. The leader may then send its successor TimeoutNow, Raft's
//     request to campaign at once. That election need not wait for the promises to expire.
//
// Rule names refer to docs/design.md, and test/model/lease.pml checks the same rules. leftOut is always false in production;
// mutation tests use it to disable one rule.

// Gate passes packets for the VIPs until a deadline and drops them afterwards,
// whatever happens to this process. The deadline is an absolute CLOCK_BOOTTIME
// value in nanoseconds; zero closes the gate. SetDeadline must neither block
// nor fail, and the deadline must be in effect when it returns.
type Gate interface {
	SetDeadline(boottime int64)
}

// ErrQuarantine is the refusal of a member that has just started. Its text must not change, because peers of earlier
// releases recognize it by that.
var ErrQuarantine = errors.New("started less than detect ago: promises from before are forgotten and may still run")

var (
	errPromised = errors.New("promised to another leader")
	errVoted    = errors.New("voted in a later term")
	errUnable   = errors.New("this member can't hold the VIPs")
)

// ErrFault means that a bug in vipd was about to violate the lease protocol.
var ErrFault = hint.New("the gate was about to be opened against the rules", "this is a bug in vipd: report it with the logs of all members")

// Protocol is one member's lease state: the promises that it has made and received. The rules depend on the order in
// which the [Guard] calls the methods. All methods run under one lock and do no I/O except writing the gate's deadline,
// so a hung disk cannot delay the closing of the gate.
//
// The design is the read lease of the Raft dissertation, §6.4.1, except that the followers enforce it: an
// acknowledgement is a promise not to vote for another leader.
type Protocol struct {
	times atomic.Pointer[timing] // the lengths of leases and promises; replaced only under mu
	self  raft.ServerID          // this member
	now   func() Instant         // reads CLOCK_BOOTTIME, the clock by which the gate expires
	raft  ownRaft                // the local Raft instance, whose term and voters can change at any time
	gate  Gate

	// Stored counts the vote of a witness in an object store, or of a pair's casting vote, towards the lease. It must
	// not be reassigned.
	Stored *Stored

	// callerBound is the longest T that the sender of the request in Raft's hands may use; 0 if it has not said. The
	// promise to it must cover that T.
	callerBound atomic.Int64

	timers     Mutex        // held while Raft's timeouts are changed
	suspended  int          // the waits for a disk that keep Raft's election timeout from running; guarded by timers
	raftDetect atomic.Int64 // a minimum for Raft's timeouts on a slow network, or 0; no lease depends on it

	// mu guards all fields below. The gate is written only under it, so that a check and the deadline that follows from
	// it are one step.
	mu Mutex
	// mayHold allows extending a lease, and mayAcquire also starting one. mayAcquire implies mayHold. Both are false
	// until the first call of SetFitness.
	mayHold    bool
	mayAcquire bool
	// quarantine is the time before which this member does not vote, campaign or hold. After a fault it never ends.
	quarantine Instant
	// extended is when a lease was last started, extended or shortened; 0 if there has been none.
	extended Instant
	// voted is the highest term in which this member has sent a vote or asked for votes. It acknowledges no leader of
	// an earlier term, and extends no lease of one: the winner of that election may already hold.
	voted uint64
	// abdicated is the highest term whose lease this member has given up. The gate never opens again in that term or an
	// earlier one.
	abdicated uint64
	// obeyed is the highest term in which this member has accepted TimeoutNow. The leader of that term has closed its
	// gate, so promises to other members up to that term are void.
	obeyed uint64
	// promised is the last promise: this member votes for nobody but to before until. term is the leader's, and never
	// falls. A holder promises itself for as long as its gate is open, so that its own vote cannot elect a rival.
	promised struct {
		term  uint64
		to    raft.ServerID
		until Instant
	}
	// held is the state of the last term in which this member was acknowledged as the leader. It remains after the
	// member has stopped leading.
	held struct {
		term uint64
		// acked has the send time of the last request that each peer has acknowledged in term. A peer that has
		// acknowledged none reads as 0, which supports no lease.
		acked map[raft.ServerID]Instant
		// until is the gate's deadline. It stays in the past when a lease expires, and is 0 after the gate was closed.
		until Instant
	}

	// started is when this member last lost its promises, which is at each start except `vipd restart`.
	started Instant
	// forgotten extends the quarantine for votes. Other members may use a longer T than this one knows, and promises
	// from before the start may then run until this time. It only grows.
	forgotten Instant

	// restored says that the disk comes from a backup and has not caught up. The member then holds no lease, and votes
	// only for sponsor, which is empty until all voters have been asked for their logs.
	restored bool
	sponsor  raft.ServerID

	restart restart         // a lease that was inherited from the previous process
	silence silence         // whether this leader has stopped sending, to force an election
	report  report          // diagnostics, on which no rule depends
	ids     []raft.ServerID // buffer reused by [Protocol.voters]
	changed wait.Signal     // has a token after a lease has begun or was given up, or a term has begun
	faults  chan error      // has the first violated invariant, for [Protocol.Run] to return
}

// NewProtocol closes the gate and returns the state of a freshly started
// member, which has forgotten any earlier promises (Rule "quarantine"). now
// must read CLOCK_BOOTTIME.
func NewProtocol(self raft.ServerID, detect time.Duration, now func() Instant, own ownRaft, gate Gate) *Protocol {
	p := &Protocol{
		self: self, now: now, raft: own, gate: gate,
		changed: wait.NewSignal(), faults: make(chan error, 1),
	}
	p.times.Store(timingFor(detect, detect))
	p.Stored = &Stored{protocol: p, epoch: 1}
	// The gate closes first: a previous process may have left it open, and its promise to itself is forgotten.
	gate.SetDeadline(0)
	p.started = now()
	p.quarantine = p.started.Add(detect)
	if leftOut(ruleQuarantine) {
		p.quarantine = 0
	}
	return p
}

// Acknowledged records peer's successful response to a request in term, and extends the lease accordingly (Rule
// "send time"). sent is the request's send time. The result is the round-trip time, or 0 if this member has left term.
// The lease must not count from the arrival of the response, which may have been delayed until after the peer's promise
// has ended.
func (p *Protocol) Acknowledged(term uint64, peer raft.ServerID, sent Instant) (took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term < p.held.term {
		return 0
	}
	p.noteEnd(sent)
	// A new term discards the old acknowledgements, so the term begins before this acknowledgement is recorded.
	p.beginTerm(term)
	if sent > p.held.acked[peer] {
		p.held.acked[peer] = sent
	}
	// This acknowledgement may show that the others have a quorum. A leader whose disk hangs then steps aside before
	// the lease is extended.
	p.stepAsideIfHung(term)
	now := p.now()
	p.noteRoundTrip(peer, now.Sub(sent))
	p.extend(now)
	return now.Sub(sent)
}

// beginTerm discards the acknowledgements of earlier terms, since another member may have led in between. Only an
// inherited lease that is still running continues into the new term.
func (p *Protocol) beginTerm(term uint64) {
	if term > p.held.term {
		p.held.acked = make(map[raft.ServerID]Instant)
		p.held.until = p.carried()
		p.held.term = term
		p.Stored.wrote = 0
		if p.held.until != 0 {
			p.restart.continuedBy = term
		}
		p.report.led = p.now()
		p.signal()
	}
}

// extend moves the deadline to the latest time that a majority's
// acknowledgements cover (Rule "send time"), unless another rule, such as Rule
// "restore", forbids it.
func (p *Protocol) extend(now Instant) {
	term := p.held.term
	switch {
	// Acknowledgements can arrive long after they were sent. By then this member may have voted in a later term, or
	// promised another leader, and its own place in the majority no longer counts.
	case !p.mayHold, p.restored, now < p.quarantine, p.voted > term,
		p.abdicated >= term && !leftOut(ruleAbdication), p.boundToOther(p.self, now), p.silence.term >= term:
		return
	case term == p.restart.inherited: // Rule "restart": Raft no longer leads that term
		return
	}
	voters := p.voters(term)
	// Raft has left the term, or this member has lost its vote.
	if !slices.Contains(voters, p.self) {
		p.close(now)
		return
	}
	until := p.majority(voters, now).Add(p.Length())
	began := p.held.until <= now // also true after an earlier lease of this term has expired
	// A late acknowledgement never shortens a lease. An unhealthy member keeps its lease, but starts none.
	if until <= p.held.until || until <= now || (began && !p.mayAcquire) {
		return
	}
	p.open(until, now)
	if began {
		p.signal()
	}
}

// voters returns the voters of the latest configuration (Rule "send time"), or nil if Raft has left term. The
// configuration is read before the term, because Raft enters a term before applying a configuration from that term. The
// caller must have recorded the acknowledgements first. The result is only valid until the next call.
//
// The majorities of two successive configurations overlap, because a leader changes one member at a time (Raft
// dissertation §4.1). Package member keeps the changes T apart, so no lease depends on a configuration older than the
// previous one (Rule "identity").
func (p *Protocol) voters(term uint64) []raft.ServerID {
	p.ids = appendVoters(p.ids[:0], p.raft.Configuration())
	if p.raft.Term() != term && !leftOut(ruleFresh) {
		return nil
	}
	return p.ids
}

// majority returns the k-th latest acknowledged send time among the voters, where k is the quorum size (Rule
// "send time"). This member counts with now, which is safe because [Protocol.open] makes the member promise itself.
func (p *Protocol) majority(voters []raft.ServerID, now Instant) Instant {
	sent := make([]Instant, 0, 16) // stays on the stack for up to 16 voters
	for _, id := range voters {
		switch {
		case id == p.self:
			sent = append(sent, now)
		case IsStored(id):
			sent = append(sent, p.Stored.sent(id))
		default:
			sent = append(sent, p.held.acked[id])
		}
	}
	slices.Sort(sent)
	return sent[(len(sent)-1)/2]
}

// open opens the gate until the given time (Rule "gate"); no other method does. A lease is also the member's promise to
// itself (Rule "promise"). The callers are not trusted: a deadline that the rules forbid is treated as a bug, see
// [Protocol.fault].
func (p *Protocol) open(until, now Instant) {
	switch {
	case until > now.Add(p.Length()):
		p.fault(now, "for longer than a lease")
		return
	case now < p.quarantine:
		p.fault(now, "in quarantine")
		return
	case p.abdicated >= p.held.term && !leftOut(ruleAbdication):
		p.fault(now, "after abdication")
		return
	}
	p.noteRenewal(now)
	p.held.until = until
	if !leftOut(ruleOwnLease) {
		p.promised.term = p.held.term
		p.promised.to = p.self
		p.promised.until = until
	}
	p.gate.SetDeadline(int64(until))
	p.extended = now
}

// ExtendedSince reports whether a lease has been started or extended at or after an instant.
func (p *Protocol) ExtendedSince(at Instant) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.extended >= at
}

// fault handles a violated invariant. It closes the gate and makes Run fail, which stops the daemon. The member's state
// can no longer be trusted, so the member stays in quarantine and does not lead until the process exits.
func (p *Protocol) fault(now Instant, what string) {
	p.quarantine = math.MaxInt64
	p.silence.term = max(p.silence.term, p.held.term)
	p.close(now)
	select {
	case p.faults <- fmt.Errorf("%w: %s, in term %d", ErrFault, what, p.held.term):
	default: // an earlier fault is already stopping the daemon
	}
}

// close closes the gate (Rule "gate"), and only then ends the member's promise
// to itself (Rule "promise").
func (p *Protocol) close(now Instant) {
	p.gate.SetDeadline(0)
	p.noteClose(now)
	p.held.until = 0
	if p.promised.to == p.self {
		p.promised.until = min(p.promised.until, now)
	}
	p.signal()
}

// promise binds this member to the leader of term before an acknowledgement is sent (Rule "promise"). After an error,
// the acknowledgement must not be sent.
func (p *Protocol) promise(term uint64, leader raft.ServerID) error {
	return p.promiseCovering(term, leader, time.Duration(p.callerBound.Load()))
}

// promiseCovering is [Protocol.promise] for a leader that may use a T of up to bound, or has not said if that is 0.
func (p *Protocol) promiseCovering(term uint64, leader raft.ServerID, bound time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.coverBound(bound)
	if err := p.checkLeader(term, leader); err != nil {
		return err
	}
	now := p.now()
	// The promise covers the leader's T as well as this member's. A promise never ends sooner than the previous
	// promise, which may have been made under a longer T.
	until := max(now.Add(p.times.Load().promise), now.Add(promiseFor(bound)), p.promised.until)
	if leftOut(rulePromise) {
		until = p.promised.until
	}
	p.promised.term = term
	p.promised.to = leader
	p.promised.until = until
	p.noteHeard(term, now)
	// A later term has a leader. This member's lease should have ended by now, but has not if its clock was paused.
	if p.held.until != 0 && p.held.term < term {
		p.noteLate(now)
		p.close(now)
	}
	return nil
}

// mayFollow returns nil if a request from leader in term may be passed to Raft
// (Rule "serial").
func (p *Protocol) mayFollow(term uint64, leader raft.ServerID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.checkLeader(term, leader)
}

// checkLeader rejects a leader if this member has voted or promised in a later
// term, or has promised to another leader in the same term (Rule "serial").
func (p *Protocol) checkLeader(term uint64, leader raft.ServerID) error {
	switch {
	case leftOut(ruleSerial):
		return nil
	case p.voted > term:
		return errVoted
	case p.promised.term > term:
		return errPromised
	case p.promised.term == term && p.promised.to != leader:
		return fmt.Errorf("two leaders in term %d: %s and %s", term, p.promised.to, leader)
	}
	return nil
}

// mayVote returns nil if this member may grant candidate a vote or pre-vote in
// term (Rule "votes"). transfer is the candidate's claim that the previous
// term's leader sent it TimeoutNow.
func (p *Protocol) mayVote(term uint64, candidate raft.ServerID, transfer bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.checkVote(term, candidate, transfer, p.now())
}

// vote records a vote for candidate in term (Rule "votes"). The guard calls vote after Raft has granted the vote and
// before sending the response. After an error, the response must not be sent.
func (p *Protocol) vote(term uint64, candidate raft.ServerID, transfer bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkVote(term, candidate, transfer, p.now()); err != nil {
		return err
	}
	// The check and the record are one step under the lock. From here on, no leader of an earlier term gets a promise.
	p.voted = max(p.voted, term)
	return nil
}

// recordCandidacy records this member's candidacy in term before RequestVote is sent
// (Rule "serial"). A candidacy may claim to be a leadership transfer only in
// the term after an accepted TimeoutNow (Rule "take-over call").
func (p *Protocol) recordCandidacy(term uint64, transfer bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if transfer && term != p.obeyed+1 {
		return fmt.Errorf("no take-over call of term %d was obeyed", term-1)
	}
	if err := p.checkVote(term, p.self, transfer, p.now()); err != nil {
		return err
	}
	p.voted = max(p.voted, term)
	return nil
}

// checkVote returns why this member must not vote for candidate, which may be the
// member itself (Rules "quarantine", "restore", "promise" and "take-over call").
func (p *Protocol) checkVote(term uint64, candidate raft.ServerID, transfer bool, now Instant) error {
	// The quarantine and a restore are checked first, because a transfer overrides neither.
	if now < p.quarantine {
		return ErrQuarantine
	}
	if p.restored && candidate != p.sponsor {
		return errRestored
	}
	if err := p.checkForgotten(transfer, now); err != nil {
		return err
	}
	if !p.boundToOther(candidate, now) {
		return nil
	}
	// A transfer overrides only a promise to a leader of an earlier term. A transfer never overrides this member's own
	// lease, which ends only when the gate closes.
	if transfer && p.promised.to != p.self && p.promised.term < term {
		return nil // that leader abdicated before it sent TimeoutNow
	}
	return errPromised
}

// boundToOther reports whether a promise to a member other than id is still in force (Rule "promise"). Accepting a
// leader's TimeoutNow voids the promise to that leader (Rule "take-over call").
func (p *Protocol) boundToOther(id raft.ServerID, now Instant) bool {
	made := p.promised
	return now < made.until && made.to != id && (made.to == p.self || made.term > p.obeyed)
}

// Abdicate permanently gives up the lease for term and closes the gate (Rule "abdication"). TimeoutNow may be sent only
// after Abdicate has returned.
func (p *Protocol) Abdicate(term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	if term > p.abdicated {
		p.abdicated = term
		// A repeated call must not postpone the silence that follows a failed switchover.
		p.silence.since = now
	}
	// The leader leaves degraded mode, so that its next write withdraws the witness's promise. The successor may need
	// that vote.
	p.Stored.invalidateWrites()
	p.close(now)
}

// HasAbdicated reports whether this member has given up the lease of term (Rule "abdication").
func (p *Protocol) HasAbdicated(term uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return term != 0 && p.abdicated == term
}

// acceptTimeoutNow accepts the TimeoutNow that leader sent after abdicating in term, which
// voids the promise to that leader (Rule "take-over call"). All earlier
// requests have been answered by then.
func (p *Protocol) acceptTimeoutNow(term uint64, leader raft.ServerID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if leftOut(ruleTakeOver) {
		p.obeyed = max(p.obeyed, term)
		return nil
	}
	if err := p.checkMayTakeOver(); err != nil {
		return err
	}
	// A delayed TimeoutNow says nothing about the present leader, whose gate may be open.
	if p.promised.term != term || p.promised.to != leader || p.voted > term {
		return fmt.Errorf("take-over call of %s in term %d is not from the current leader", leader, term)
	}
	p.obeyed = max(p.obeyed, term)
	return nil
}

// checkMayTakeOver returns why this member would currently reject TimeoutNow (Rules
// "fitness" and "quarantine").
func (p *Protocol) checkMayTakeOver() error {
	switch {
	case !p.mayHold || p.silence.hanging || p.restored:
		return errUnable
	case p.now() < p.quarantine:
		return ErrQuarantine
	}
	return nil
}

// SetFitness sets whether this member may hold a lease and whether it may
// acquire a new one (Rule "fitness"). An [Unable] member does not extend its
// lease. An [Unwell] member extends it, but acquires no new one. Either may
// still be elected, because it may be the only member with the complete log.
// Its gate then stays closed and it hands over.
func (p *Protocol) SetFitness(f Fitness) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mayHold = f != Unable
	p.mayAcquire = f >= LastResort
	p.stepAsideIfHung(p.held.term)
	p.extend(p.now()) // using the acknowledgements already received
}
