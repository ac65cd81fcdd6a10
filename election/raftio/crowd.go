package raftio

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file tells the election of one group how many others share its host. Groups fail over together, so each
// request waits behind theirs. A timeout or a repetition that is meant for a lost packet would then only add to the
// work that has caused the delay.

// groupsPerStep is how many groups delay a request by as much as it takes alone.
const groupsPerStep = 4

// Crowd is what the groups of a host share. A nil Crowd is a host with one group. It is safe for concurrent use.
type Crowd struct {
	count func() int // of the logs that run

	mu        sync.Mutex
	supported map[raft.ServerID]time.Time // when any group last gave each candidate a vote or a pre-vote
}

// NewCrowd returns the crowd of a host. count returns the number of its groups, and must not block.
func NewCrowd(count func() int) *Crowd {
	return &Crowd{count: count, supported: make(map[raft.ServerID]time.Time)}
}

// Factor returns how many times as long as for a single group a request may take without being lost.
func (c *Crowd) Factor() int {
	if c == nil {
		return 1
	}
	return 1 + c.count()/groupsPerStep
}

// IsLarge reports whether the groups are enough to delay each other.
func (c *Crowd) IsLarge() bool { return c.Factor() > 1 }

// Support records that a group has given a candidate its vote or pre-vote.
func (c *Crowd) Support(candidate raft.ServerID) {
	if !c.IsLarge() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.supported[candidate] = time.Now()
}

// IsCampaigning reports whether any group has supported a candidate within the last d. It is false unless the crowd is
// large.
func (c *Crowd) IsCampaigning(candidate raft.ServerID, d time.Duration) bool {
	if !c.IsLarge() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.supported[candidate]) < d
}
