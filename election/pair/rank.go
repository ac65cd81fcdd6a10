package pair

import (
	"cmp"
	"time"
)

// This file orders the hosts of a pair for fencing. In a split, each wants to switch the other off, so they take turns.
// They exchange their ranks while they are in contact, and each derives the same order from the two.

// Rank is what a host's file says about the order in which the two fence. It is sent as JSON.
type Rank struct {
	// Name is node.name, which breaks a tie: the earlier name goes first.
	Name string `json:"name"`
	// Priority is node.priority. The host with the higher one goes first.
	Priority int `json:"priority"`
	// InGroups is the sum of its priorities in the groups with a fence agent, which decides next.
	InGroups int           `json:"in_groups"`
	Horizon  time.Duration `json:"horizon"`         // for how long its fence can take effect
	Delay    time.Duration `json:"delay,omitempty"` // fencing.priority_delay
}

// IsZero reports whether the host has told no rank.
func (r Rank) IsZero() bool { return r == Rank{} }

// Precedes reports whether this host fences first, and so survives a split.
func (r Rank) Precedes(peer Rank) bool {
	return cmp.Or(cmp.Compare(r.Priority, peer.Priority), cmp.Compare(r.InGroups, peer.InGroups), cmp.Compare(peer.Name, r.Name)) > 0
}
