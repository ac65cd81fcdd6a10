package lease

import (
	"encoding/binary"
	"time"
)

// A member that was restored from a backup may use a shorter T than the cluster. So each call carries its sender's bound:
// a promise covers the leader's, and a quarantine the candidate's (Rule "detect", model/detect.pml).
//
// Raft's requests have the bound in the fields Leader and Candidate. Raft reads these only if the header has no address,
// so earlier releases ignore it. They send their address there, which is text and so never begins with boundMark.

const (
	boundMark = 0
	boundSize = 1 + 8

	maxBound = time.Minute // the longest valid T
)

// EncodeBound returns the field Leader or Candidate of a request from a member with that bound.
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
	if p.callerBound = decodeBound(field); !leftOut(ruleQuarantine) {
		p.forgotten = max(p.forgotten, p.started.Add(p.callerBound))
	}
}
