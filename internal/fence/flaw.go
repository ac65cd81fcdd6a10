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
	// CutsOnlyNetwork means that the agent succeeds once a host is cut off from its network. The host still reaches
	// its disks, even if a request to switch it off is on its way.
	CutsOnlyNetwork
)

// Flaw returns the flaw of the agent at a path, given the parameters of all targets. With the zero Metadata it goes by
// those and the name alone. fence_dummy has none, because it stands in for a device in tests.
func (m Metadata) Flaw(agent string, params []Param) Flaw {
	// fence_azure_arm only looks whether it has got the parameter, so even the value 0 turns it on.
	cutsNetwork := slices.ContainsFunc(params, func(p Param) bool { return p.Canonical() == "network_fencing" })
	for _, name := range []string{filepath.Base(agent), m.Name} {
		if strings.HasPrefix(name, "fence_heuristics_") || slices.Contains([]string{"fence_compute", "fence_evacuate", "fence_kdump"}, name) {
			return SwitchesNothingOff
		}
		if cutsNetwork || name == "fence_aws_vpc_net" {
			return CutsOnlyNetwork
		}
	}
	for _, a := range m.Actions {
		if a.Name == "on" && (a.Automatic == "1" || a.OnTarget == "1") {
			return NeedsUnfencing
		}
	}
	return NoFlaw
}
