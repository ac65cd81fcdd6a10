package group

import (
	"math"
	"time"
)

// This file chooses the Raft term with which a host goes on when it may have missed elections: after `vipd recover`, or
// after a restore from a backup. Hooks use the term as a fencing token, so it must not fall, and a restored host must
// not vote twice in one. The terms that were missed are unknown, so the host skips far more than there can have been.

// KeyTerm is the key of Raft's current term (keyCurrentTerm in hashicorp/raft's raft.go).
const KeyTerm = "CurrentTerm"

// MissedTerms is more elections than a host can have missed.
const MissedTerms = 1_000_000

// TermAfterRecovery returns a term above those that the lost members have reached, given the highest that this host
// knows. The time of day, in seconds, also puts it above that of an earlier recovery on another host. It is capped, so
// that a wrong clock cannot use up the terms.
func TermAfterRecovery(known uint64, now time.Time) uint64 {
	return max(known+MissedTerms, uint64(min(max(now.Unix(), 0), math.MaxUint32)))
}
