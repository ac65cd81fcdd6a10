package group

import (
	"math"
	"time"
)

// Hooks use the term as a fencing token, so it must not fall when a lagging host recovers the cluster.

// KeyTerm is the key of Raft's current term (keyCurrentTerm in hashicorp/raft's raft.go).
const KeyTerm = "CurrentTerm"

// MissedTerms is more elections than a host can have missed.
const MissedTerms = 1_000_000

// TermAfterRecovery returns a term above those that the lost members have reached. The time of day also puts it above that
// of an earlier recovery on another host.
func TermAfterRecovery(known uint64, now time.Time) uint64 {
	return max(known+MissedTerms, uint64(min(max(now.Unix(), 0), math.MaxUint32)))
}
