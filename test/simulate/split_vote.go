package simulate

import (
	"encoding/json"

	"github.com/vipd/vipd/election/lease"
)

// storedVote is the last vote on a host's disk. Its zero value is that of a member that has never voted.
type storedVote struct {
	Term      uint64
	Candidate string
}

func voteIn(stored *data) (v storedVote) {
	_ = json.Unmarshal(stored.values[lease.VoteKey], &v)
	return v
}

// hasSplitVote reports whether two candidates have two votes each in one term. After a crash among five hosts, neither
// can win it. The second candidate begins while the first still writes, so their requests can reach the voters together.
func (w *world) hasSplitVote() bool {
	votes := make(map[storedVote]int)
	for _, h := range w.hosts {
		h.inspectDisk(func(stored *data) { votes[voteIn(stored)]++ })
	}
	tied := make(map[uint64]bool) // the terms in which a candidate has two votes
	for v, n := range votes {
		if n != 2 {
			continue
		}
		if tied[v.Term] {
			return true
		}
		tied[v.Term] = true
	}
	return false
}
