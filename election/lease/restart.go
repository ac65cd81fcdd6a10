package lease

import (
	"time"

	"github.com/hashicorp/raft"
)

// This file lets `vipd restart` replace the process without closing the gate (Rule "restart", test/model/restart.pml).
//
// An ordinary start closes the gate and begins a quarantine, because the member has forgotten its promises not to vote
// for other leaders. Here the old process freezes its state in a [Record], and the new one continues from it. To the
// protocol, that is a member whose Raft has returned to the follower state, as it may at any time. An inherited lease
// runs until its deadline, and only winning a new term extends it.

// Record is the state of a suspended [Protocol]. A record is valid only on the boot that made it, since its instants
// are readings of that boot's clock. A record is valid only once, and only if the Protocol never continues, since the
// record would lack any later promise. Its JSON is stored.
type Record struct {
	Self       raft.ServerID `json:"self"`       // the member whose state this is
	Started    Instant       `json:"started"`    // the last start without a record
	Quarantine Instant       `json:"quarantine"` // no vote, candidacy or lease before this time
	Forgotten  Instant       `json:"forgotten"`  // the end of the quarantine by the longest T of the peers

	Voted     uint64 `json:"voted"`     // the highest term in which the member has voted or campaigned
	Abdicated uint64 `json:"abdicated"` // the highest term whose lease it has given up for good
	Obeyed    uint64 `json:"obeyed"`    // the highest term in which it has accepted TimeoutNow

	// The last promise: the member votes for nobody but PromisedTo, the leader of PromisedTerm, before PromisedUntil.
	PromisedTerm  uint64        `json:"promised_term"`
	PromisedTo    raft.ServerID `json:"promised_to"`
	PromisedUntil Instant       `json:"promised_until"`
	Heard         Instant       `json:"heard"` // when it last acknowledged a leader; 0 if never

	Term  uint64  `json:"term"`  // of the last lease
	Until Instant `json:"until"` // the gate's deadline; 0 without a lease
	// Degraded says that the lease may rest on a promise of the witness in an object store. Without it, the first write
	// of the new process would withdraw that promise while the gate is still open.
	Degraded bool `json:"degraded"`
}

// restart is the part of a [Protocol] that carries a lease from one term into a later one. The protocol's mutex guards
// it.
type restart struct {
	// inherited is the term of the lease from a Record or from before [Guard.RaiseTerm]; 0 if there was none. Raft no
	// longer leads that term, so late acknowledgements must not extend its lease.
	inherited uint64
	// continuedBy is the last term that began while the inherited lease was still running; 0 if none has.
	continuedBy uint64
	// raised is the term in which the last [Guard.RaiseTerm] made this member campaign; 0 if there was none.
	raised uint64

	// The leader of awaitedTerm has announced its restart. Until awaitedUntil, this follower neither campaigns nor
	// grants a pre-vote to another member, unless it has acknowledged a later term.
	awaitedTerm  uint64
	awaitedUntil Instant
}

// Suspend returns the state, and blocks every other method until the process ends or calls abandon (Rule "restart").
// After abandon, the record must not be used. Suspend keeps the lock, because a promise made after the record was taken
// would be lost.
func (p *Protocol) Suspend() (r Record, abandon func()) {
	p.mu.Lock()
	r = Record{
		Self: p.self, Started: p.started, Quarantine: p.quarantine, Forgotten: p.forgotten,
		Voted: p.voted, Abdicated: p.abdicated, Obeyed: p.obeyed,
		PromisedTerm: p.promised.term, PromisedTo: p.promised.to, PromisedUntil: p.promised.until, Heard: p.report.heard,
		Term: p.held.term, Degraded: p.Stored.degraded,
	}
	if p.held.until > p.now() {
		r.Until = p.held.until
	}
	return r, p.mu.Unlock
}

// ResumeProtocol is [NewProtocol] for the process that has replaced the one which made r (Rule "restart"). Closing
// gate must also close the gate of that process.
func ResumeProtocol(r Record, detect time.Duration, now func() Instant, own ownRaft, gate Gate) *Protocol {
	// NewProtocol closes its gate, so the real one is attached only afterwards.
	p := NewProtocol(r.Self, detect, now, own, noGate{})
	p.gate = gate
	p.started = r.Started
	p.quarantine = r.Quarantine
	p.forgotten = r.Forgotten
	p.voted = r.Voted
	p.abdicated = r.Abdicated
	p.obeyed = r.Obeyed
	if leftOut(ruleRestart) { // the time of the last contact would delay the vote as well
		r.PromisedUntil = 0
		r.Heard = 0
	}
	p.promised.term = r.PromisedTerm
	p.promised.to = r.PromisedTo
	p.promised.until = r.PromisedUntil
	p.held.term = r.Term
	p.held.until = r.Until
	p.held.acked = make(map[raft.ServerID]Instant)
	p.restart.inherited = r.Term
	p.Stored.degraded = r.Degraded
	if r.Heard != 0 {
		p.noteHeard(r.PromisedTerm, r.Heard)
	}
	p.report.lastQueried = now()
	// The gate gets the record's deadline, which closes it if the record has no lease.
	gate.SetDeadline(int64(r.Until))
	return p
}

// noGate is a [Gate] without any effect.
type noGate struct{}

func (noGate) SetDeadline(int64) {}

// carried returns what is left of the present lease when this member begins to lead a later term: all of an
// inherited one, under which no other member can have held, and nothing of any other.
func (p *Protocol) carried() Instant {
	if p.held.term == p.restart.inherited && p.held.until > p.now() {
		return p.held.until
	}
	return 0
}

// resumesLease reports whether this member has inherited a lease that is still running, and has not led since.
func (p *Protocol) resumesLease() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.carried() != 0
}

// AwaitRestart makes this member support no other candidate than its leader for d, or until there is a later term.
// Safety does not depend on it.
func (p *Protocol) AwaitRestart(leader raft.ServerID, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.promised.to == leader {
		p.restart.awaitedTerm = p.promised.term
		p.restart.awaitedUntil = p.now().Add(d)
	}
}

// AwaitsLeader reports whether this member waits for a leader that restarts.
func (p *Protocol) AwaitsLeader() bool { return p.awaitsRestart(p.self) }

// awaitsRestart reports whether candidate must wait for a leader that restarts.
func (p *Protocol) awaitsRestart(candidate raft.ServerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.promised.term == p.restart.awaitedTerm && p.promised.to != candidate && p.now() < p.restart.awaitedUntil
}
