package agent

import (
	"testing"
	"time"
)

// The previous holder has looked for a better host and found none.
func TestAnUnhealthyHostThatWasChosenNeedNotLookForASuccessor(t *testing.T) {
	well, chosen := Health{Known: true, Healthy: true}, LeaseChanged{Leading: true, Term: 4, Chosen: true}
	for name, c := range map[string]struct {
		state State
		lease LeaseChanged
		alone bool
	}{
		"unhealthy":    {State{}, chosen, true},
		"backs off":    {State{Health: well, Backoff: Backoff{Failure: "busy"}}, chosen, true},
		"well":         {State{Health: well}, chosen, false},
		"led no more":  {State{}, LeaseChanged{Term: 4, Chosen: true}, false},
		"merely leads": {State{}, LeaseChanged{Leading: true, Term: 4}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := Step(c.state, c.lease, time.Now())
			if s.Search.Alone != c.alone {
				t.Errorf("alone %t, want %t", s.Search.Alone, c.alone)
			}
		})
	}
}
