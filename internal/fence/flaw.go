package fence

import (
	"path/filepath"
	"slices"
	"strings"
)

// This file recognizes the fence agents whose success does not mean that the host is off. vipd takes a fence as proof
// that the service has stopped, and never sends the action on, so it cannot rely on those.

// Flaw is why an agent is unfit for vipd.
type Flaw int

// The flaws.
const (
	NoFlaw Flaw = iota
	// NeedsUnfencing means that the agent cuts a host off from its storage or network, and expects the action on
	// before a host uses that.
	NeedsUnfencing
	// SwitchesNothingOff means that the agent's off only observes or reports something.
	SwitchesNothingOff
)

// Flaw returns the flaw of the agent at a path. With the zero Metadata it goes by the name alone. fence_dummy has
// none, because it stands in for a device in tests.
func (m Metadata) Flaw(agent string) Flaw {
	for _, name := range []string{filepath.Base(agent), m.Name} {
		if strings.HasPrefix(name, "fence_heuristics_") || slices.Contains([]string{"fence_compute", "fence_evacuate", "fence_kdump"}, name) {
			return SwitchesNothingOff
		}
	}
	for _, a := range m.Actions {
		if a.Name == "on" && (a.Automatic == "1" || a.OnTarget == "1") {
			return NeedsUnfencing
		}
	}
	return NoFlaw
}
