package lease

import (
	"time"

	"github.com/hashicorp/raft"
)

// A process that replaces itself passes its state on in a Record, so the new one needs no quarantine, and the gate
// stays open (Rule "restart", model/restart.pml). To the protocol, that is a leader or follower whose Raft has
// returned to the follower state, as it may at any time.

// Record is the state of a suspended [Protocol]. It is valid only on the boot that made it, only once, and only if
// that Protocol never continues.
type Record struct {
	Self       raft.ServerID `json:"self"`
	Started    Instant       `json:"started"`
	Quarantine Instant       `json:"quarantine"`
	Forgotten  Instant       `json:"forgotten"`

	Voted     uint64 `json:"voted"`
	Abdicated uint64 `json:"abdicated"`
	Obeyed    uint64 `json:"obeyed"`

	PromisedTerm  uint64        `json:"promised_term"`
	PromisedTo    raft.ServerID `json:"promised_to"`
	PromisedUntil Instant       `json:"promised_until"`
	Heard         Instant       `json:"heard"`

	Term     uint64  `json:"term"`     // of the last lease
	Until    Instant `json:"until"`    // the gate's deadline; 0 without a lease
	Degraded bool    `json:"degraded"` // the lease may rest on a promise in the store
}

// restart is the part of a [Protocol] that concerns restarts.
type restart struct {
	inherited   uint64 // the term of a lease from a Record, which only a later term can extend; 0 if there was none
	continuedBy uint64 // the term that has continued it
	raised      uint64 // see [Guard.RaiseTerm]

	awaitedTerm  uint64 // see AwaitRestart
	awaitedUntil Instant
}

// Suspend returns the state, and blocks every other method until the process ends or calls abandon (Rule
// "restart"). After that call the record must not be used.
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
	gate.SetDeadline(int64(r.Until))
	return p
}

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
