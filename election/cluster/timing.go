package cluster

import (
	"cmp"
	"time"
)

// Timing is the cluster's detect, and a change of it that is in progress.
type Timing struct {
	Number uint64        `json:"number"` // grows with each step of a change; 0 if this host knows of none
	Detect time.Duration `json:"detect"`
	Next   time.Duration `json:"next,omitempty"` // the value that is about to replace Detect; 0 if there is none
}

// Shorter returns the detect that a host may use for its leases.
func (t Timing) Shorter() time.Duration { return min(t.Detect, cmp.Or(t.Next, t.Detect)) }

// Longer returns the detect that a host's promises and quarantine must cover.
func (t Timing) Longer() time.Duration { return max(t.Detect, t.Next) }

// withTiming ignores a step that is not newer than the last one.
func (s State) withTiming(t Timing) State {
	if t.Number > s.Timing.Number {
		s.Timing = t
		s.Detect = t.Detect
	}
	return s
}
