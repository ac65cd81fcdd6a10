package election

import (
	"math"
	"time"
)

// Hooks use the term as a fencing token, so it must not fall when a lagging host recovers the cluster.

// keyTerm is the key of Raft's current term (keyCurrentTerm in hashicorp/raft's raft.go).
const keyTerm = "CurrentTerm"

// missedTerms is more elections than a host can have missed.
const missedTerms = 1_000_000

// termAfterRecovery returns a term above those that the lost members have reached. The time of day also puts it above that
// of an earlier recovery on another host.
func termAfterRecovery(known uint64, now time.Time) uint64 {
	return max(known+missedTerms, uint64(min(max(now.Unix(), 0), math.MaxUint32)))
}
