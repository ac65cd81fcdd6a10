//go:build mutants

package simulate

import (
	"strings"
	"testing"
	"time"
)

// relayProfile draws often what the rules of the relay protect from.
var relayProfile = Profile{Nodes: 3, Relay: true, Detect: time.Second, Far: 0.02, Rounds: 1, Faults: 60, Every: 0.5, Weight: map[string]int{
	"transfer": 12, "slow link": 12, "one-way cut": 6, "partition": 2, "all apart": 2, "process killed": 2, "process stopped": 2, "remove": 1,
	"stray tunnel packets": 1,
}}

// TestMutantsOfTheRelay leaves out one rule of the simulated relay at a time, and each time the world must
// notice. With all rules the same seeds must show nothing.
func TestMutantsOfTheRelay(t *testing.T) {
	last := uint64(controlSeeds / 4)
	for rule, want := range map[string]string{
		relayGate:     "takes a packet for the address, and its gate is closed",
		relayOnce:     "passes on a packet that has come through a tunnel",
		relayDeadline: "whose gate has been closed for",
		relayTerm:     "and has heard of term",
		relayMembers:  "takes what an outsider sends",
		relayKey:      "takes what an outsider sends",
		relayBothWays: "counts as an entrance",
		relayGreets:   "nothing that has come in",
	} {
		t.Run(rule, func(t *testing.T) {
			p, noticed := relayProfile, false
			p.Without = rule
			for seed := uint64(1); !noticed; seed++ {
				if seed > maxSeeds {
					t.Fatal("nobody notices")
				}
				noticed = strings.Contains(strings.Join(runSeed(t, seed, p).Broken, "\n"), want)
				last = max(last, seed)
			}
		})
	}
	for seed := uint64(1); seed <= last; seed++ {
		if r := runSeed(t, seed, relayProfile); len(r.Broken) > 0 {
			t.Errorf("with all rules, seed %d: %q\n%s", seed, r.Broken, r.Timeline)
		}
	}
}
