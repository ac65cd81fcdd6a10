package lease

import (
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// This file lets a lease rest on a voter that is no host: a witness in an object store, or the casting vote of a pair.
//
// A host that acknowledges the leader promises not to vote for another member, and times that promise itself. An object
// has no clock. The object's promise is a field that the leader writes, and a rival may take the vote only after seeing
// the same version for 0.95 T'. T' is a longer form of T, the failure detection timeout. The leader counts each such
// write for 0.75 T' from when it was sent.
//
// The leader makes that promise only while it needs the witness's vote, which is called degraded mode. To cut is to
// leave that mode: the leader first shortens its lease to what the hosts alone support, and only then withdraws the
// promise. In the other order, a rival could be elected while the gate is still open.
//
// A pair's casting vote has no object. The host that keeps it answers for it, and package castingvote decides when that
// counts. Rule names refer to docs/design.md, and leftOut is false except in mutation tests.

// StoredPrefix is the ID prefix of object-store witnesses. Host IDs are
// hexadecimal.
const StoredPrefix = "store-"

// IsStored reports whether id belongs to an object-store witness or a pair's casting vote, and so to no host.
func IsStored(id raft.ServerID) bool { return strings.HasPrefix(string(id), StoredPrefix) }

// isCasting reports whether id is the casting vote of a pair. It has the prefix of a witness in a store, but is as fast
// as a host and promises no longer.
func isCasting(id raft.ServerID) bool { return strings.HasPrefix(string(id), StoredPrefix+"pair-") }

// StoredDetect returns T', which replaces T for promises and leases that depend
// on an object-store witness: a write is slower than a heartbeat and costs
// money.
func StoredDetect(detect time.Duration) time.Duration { return max(10*time.Second, 2*detect) }

// StoredPromise returns how long a member must observe the object unchanged
// before it may take a vote that is promised to another member: 0.95 T'.
func StoredPromise(detect time.Duration) time.Duration {
	return promiseFor(StoredDetect(detect))
}

// Stored is the part of the protocol for an object-store witness: a voter that
// is just an object, with no process or clock. A member executes its RPCs to
// the witness directly on the object, see package witness. test/model/witness.pml
// has the same rules.
//
// While the other hosts respond, the leader is in normal mode: its writes
// promise the witness's vote to nobody, and its lease does not depend on the
// witness. Otherwise it is degraded: each write promises it that vote, and its
// lease also depends on the promise. In both modes, the gate is never opened
// for more than one lease duration ahead.
type Stored struct {
	protocol *Protocol

	// degraded says that each write promises the witness's vote to this member. Like all fields below, it is guarded by
	// the protocol's mutex.
	degraded bool
	// changed is the time of the last change of the mode; 0 if there was none.
	changed Instant
	// epoch starts at 1, and grows with each cut or abdication. A write counts only if its epoch is still current when
	// the response arrives: a later write may have withdrawn its promise.
	epoch uint64
	// wrote is the send time of the last promise that counts; 0 if there is none. A new term and a cut reset it.
	wrote Instant
	// witness is the voter that made that promise. It says nothing about another witness that replaces this one.
	witness raft.ServerID
}

// Degrade enters degraded mode: until the next Cut, each write promises the
// witness's vote to this member (Rule "stored promise"). Call it before the
// first such write is sent.
func (s *Stored) Degrade() {
	s.protocol.mu.Lock()
	defer s.protocol.mu.Unlock()
	s.setDegraded(true)
}

// setDegraded records the current mode.
func (s *Stored) setDegraded(degraded bool) {
	if s.degraded != degraded {
		s.degraded = degraded
		s.changed = s.protocol.now()
	}
}

// Changed returns when this member last entered or left degraded mode, or 0 if
// it never did.
func (s *Stored) Changed() Instant {
	s.protocol.mu.Lock()
	defer s.protocol.mu.Unlock()
	return s.changed
}

// Degraded returns 0 in normal mode. Otherwise it returns an epoch that lasts
// until the next Cut, see Written.
func (s *Stored) Degraded() uint64 {
	s.protocol.mu.Lock()
	defer s.protocol.mu.Unlock()
	if !s.degraded {
		return 0
	}
	return s.epoch
}

// Written records that a promise to this member, the leader of term, was
// written to the object of witness (Rule "stored promise"). sent is the write's
// send time, and degraded the epoch that Degraded returned before it. The write
// is ignored if this member has been in normal mode since (Rule "cut").
func (s *Stored) Written(witness raft.ServerID, term uint64, sent Instant, degraded uint64) {
	p := s.protocol
	p.mu.Lock()
	defer p.mu.Unlock()
	if term < p.held.term || (degraded != s.epoch && !leftOut(ruleStale)) {
		return
	}
	if leftOut(ruleStoredSendTime) {
		sent = p.now()
	}
	s.record(witness, term, sent)
}

// Cast records that the casting vote of a pair was this member's at the time sent, as the leader of term. That counts
// like a host's acknowledgement until the next Cut.
func (s *Stored) Cast(vote raft.ServerID, term uint64, sent Instant) {
	s.protocol.mu.Lock()
	defer s.protocol.mu.Unlock()
	if term >= s.protocol.held.term {
		s.record(vote, term, sent)
	}
}

// record counts a promise of witness from the time sent, and extends the lease. Responses can arrive out of order, so
// the time never moves back. The caller must hold the protocol's mutex.
func (s *Stored) record(witness raft.ServerID, term uint64, sent Instant) {
	p := s.protocol
	now := p.now()
	p.noteEnd(now)
	// A new term resets the time of the last promise, so the term begins before this promise is recorded.
	p.beginTerm(term)
	if witness != s.witness {
		s.witness = witness
		s.wrote = 0
	}
	s.wrote = max(s.wrote, sent)
	p.extend(now)
}

// sent converts the witness's promise to the send time of an equivalent
// acknowledgement from a host, or returns 0 if there is no promise. Responses
// generated locally on the witness's behalf do not count, nor do promises of an
// earlier witness (Rule "stored promise").
func (s *Stored) sent(witness raft.ServerID) Instant {
	wrote := s.wrote
	if leftOut(ruleOnlyWrites) {
		wrote = s.protocol.held.acked[witness]
	}
	if wrote == 0 || (witness != s.witness && !leftOut(ruleOnlyWrites)) {
		return 0
	}
	if isCasting(witness) {
		return wrote
	}
	// The caller adds the length of an ordinary lease, so the result may lie in the future. The gate still opens for
	// only an ordinary lease, because the leader's own vote counts from now.
	return wrote.Add(s.protocol.times.Load().storedLease - s.protocol.Length())
}

// invalidateWrites invalidates all earlier writes (Rule "cut").
func (s *Stored) invalidateWrites() {
	s.setDegraded(false)
	s.epoch++
	if !leftOut(ruleCut) {
		s.wrote = 0
	}
}

// Cut returns to normal mode. Afterwards the lease depends only on the other
// hosts, and only then may a write withdraw the promise (Rule "cut").
func (s *Stored) Cut() {
	p := s.protocol
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	until := Instant(0)
	p.noteEnd(now)
	// The writes are invalidated first, so that the majority below is that of the hosts alone. A write that is still in
	// flight has the old epoch, and will not count.
	s.invalidateWrites()
	if leftOut(ruleCut) {
		return
	}
	if voters := p.voters(p.held.term); slices.Contains(voters, p.self) {
		until = p.majority(voters, now).Add(p.Length())
	}
	switch {
	case until <= now || p.held.until <= now: // a lease from an earlier term may still hold the gate open
		p.close(now)
	// The hosts support a shorter lease, so the deadline moves back without closing the gate.
	case until < p.held.until:
		p.open(until, now)
		p.signal() // the reader is waiting for the later deadline
	}
}

// Heard returns the latest send time that a majority without the witness has acknowledged in term, or 0 if there is
// none. Package witness chooses the mode by its age.
func (s *Stored) Heard(term uint64) Instant {
	p := s.protocol
	p.mu.Lock()
	defer p.mu.Unlock()
	voters := p.voters(term)
	if len(voters) == 0 || p.held.term != term {
		return 0
	}
	// The witness's promise is hidden for this one calculation.
	wrote := s.wrote
	s.wrote = 0
	defer func() { s.wrote = wrote }()
	return p.majority(voters, p.now())
}

// storedElectionTimeout is the time allowed for a vote of an object-store witness.
const storedElectionTimeout = 3 * time.Second

// Timers adjusts Raft's election timeout to the current members. It is called
// once per witness; [Protocol.triggerLeaderCheck] keeps the timeout up to date afterwards.
func (s *Stored) Timers(r *raft.Raft) error {
	s.protocol.timers.Lock()
	defer s.protocol.timers.Unlock()
	c := r.ReloadableConfig()
	c.ElectionTimeout = s.protocol.electionTimeout(c.HeartbeatTimeout)
	return r.ReloadConfig(c)
}

// electionTimeout returns Raft's election timeout, which Raft randomizes up to
// twice that. An object-store witness needs a longer one, because its vote is a
// write to the store.
func electionTimeout(detect time.Duration, c raft.Configuration) time.Duration {
	if slices.ContainsFunc(Voters(c), func(id raft.ServerID) bool { return IsStored(id) && !isCasting(id) }) {
		detect = max(detect, storedElectionTimeout)
	}
	return detect + time.Microsecond // must be at least the heartbeat timeout, which [Protocol.triggerLeaderCheck] raises
}
