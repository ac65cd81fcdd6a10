package pair

import (
	"cmp"
	"time"
)

// Rank is what a host's file says about the order in which the two fence. It is sent as JSON.
type Rank struct {
	Name     string        `json:"name"`
	Priority int           `json:"priority"`
	InGroups int           `json:"in_groups"`       // the sum of its priorities there
	Horizon  time.Duration `json:"horizon"`         // for how long its fence can take effect
	Delay    time.Duration `json:"delay,omitempty"` // fencing.priority_delay
}

// IsZero reports whether the host has told no rank.
func (r Rank) IsZero() bool { return r == Rank{} }

// Precedes reports whether this host fences first, and so survives a split.
func (r Rank) Precedes(peer Rank) bool {
	return cmp.Or(cmp.Compare(r.Priority, peer.Priority), cmp.Compare(r.InGroups, peer.InGroups), cmp.Compare(peer.Name, r.Name)) > 0
}
