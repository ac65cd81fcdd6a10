package lease

import (
	"encoding/binary"
	"time"
)

// This file keeps leases safe when members disagree about T, the failure detection timeout. A member's bound is the
// longest T that it thinks any member may use, and its promises not to vote for another leader last in proportion.
//
// A member that was restored from a backup may have a shorter bound than the cluster's T, and would break its promise
// while the leader's gate is still open. So each request and each vote carries its sender's bound (Rule "detect",
// test/model/detect.pml):
//
//   - A follower's promise covers the bound of the leader.
//   - A member that has just started may have forgotten promises, and waits them out in a quarantine. A voter's
//     quarantine covers the bound of the candidate, and a candidate's quarantine the bounds of its voters.
//
// Raft's requests have the bound in the fields Leader and Candidate. Raft reads these only if the header has no
// address, so it ignores the bound. Raft itself puts an address there, which is text and so never begins with
// boundMark. A vote has it in the field Peers, which only versions of Raft's protocol use that no release speaks.

const (
	boundMark = 0     // the first byte of a field with a bound
	boundSize = 1 + 8 // that byte, and the nanoseconds as a big-endian uint64

	maxBound = time.Minute // the longest valid T; a corrupt bound must not block elections for ever
)

// EncodeBound returns the field Leader, Candidate or Peers of a message from a member with that bound.
func EncodeBound(bound time.Duration) []byte {
	return binary.BigEndian.AppendUint64([]byte{boundMark}, uint64(bound)) //nolint:gosec // decodeBound limits it
}

// decodeBound is the inverse of EncodeBound. It returns 0 if the field has no bound.
func decodeBound(field []byte) time.Duration {
	if len(field) != boundSize || field[0] != boundMark || leftOut(ruleDetect) {
		return 0
	}
	return time.Duration(min(binary.BigEndian.Uint64(field[1:]), uint64(maxBound)))
}

// learnBound records the bound in a leader's or candidate's request, which must then be answered under the same
// [Guard.serial]. Before it started, this member may have made promises of that length.
func (p *Protocol) learnBound(field []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	bound := decodeBound(field)
	p.callerBound.Store(int64(bound))
	p.coverBound(bound)
}

// mayCount records the bound in a vote for this member, and returns nil if the vote may count. No vote may count while
// this member's own vote could break a promise from before its start.
func (p *Protocol) mayCount(field []byte, transfer bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	// The voter's bound comes first, because it may extend the quarantine that the next line checks.
	p.coverBound(decodeBound(field))
	return p.checkForgotten(transfer, p.now())
}

// coverBound extends the quarantine for votes to bound after the start. The caller must hold p.mu.
func (p *Protocol) coverBound(bound time.Duration) {
	if !leftOut(ruleQuarantine) {
		p.forgotten = max(p.forgotten, p.started.Add(bound))
	}
}

// checkForgotten returns an error while promises from before the start may run. transfer says that the election follows
// a switchover.
func (p *Protocol) checkForgotten(transfer bool, now Instant) error {
	if now < p.forgotten && !transfer { // an abdication has ended the lease that those promises supported
		return ErrQuarantine
	}
	return nil
}
