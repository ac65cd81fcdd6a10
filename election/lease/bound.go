package lease

import (
	"encoding/binary"
	"time"
)

// A member that was restored from a backup may use a shorter T than the cluster. So each call and each vote carries its
// sender's bound: a promise covers the leader's, a voter's quarantine the candidate's, and a candidate's quarantine that of
// its voters (Rule "detect", model/detect.pml).
//
// Raft's requests have the bound in the fields Leader and Candidate. Raft reads these only if the header has no address,
// so earlier releases ignore it. They send their address there, which is text and so never begins with boundMark. A vote
// has it in the field Peers, which only versions of Raft's protocol use that no release speaks.

const (
	boundMark = 0
	boundSize = 1 + 8

	maxBound = time.Minute // the longest valid T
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
	p.callerBound = decodeBound(field)
	p.coverBound(p.callerBound)
}

// mayCount records the bound in a vote for this member, and returns nil if the vote may count. It may not while this
// member's own vote could break a promise from before its start.
func (p *Protocol) mayCount(field []byte, transfer bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.coverBound(decodeBound(field))
	return p.checkForgotten(transfer, p.now())
}

func (p *Protocol) coverBound(bound time.Duration) {
	if !leftOut(ruleQuarantine) {
		p.forgotten = max(p.forgotten, p.started.Add(bound))
	}
}

// checkForgotten returns an error while promises from before the start may run.
func (p *Protocol) checkForgotten(transfer bool, now Instant) error {
	if now < p.forgotten && !transfer { // an abdication has ended the lease that those promises supported
		return ErrQuarantine
	}
	return nil
}
