package config

import (
	"fmt"
	"path/filepath"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
)

// protection is what decides, besides the Config, whether a group's data is protected.
type protection struct {
	unfenced map[string]bool // allow_unfenced, by the item's full name
	// strict says that the group has vip_after or check_level. No release that accepted hazards knows these keys, so a
	// refusal breaks no file that has worked.
	strict bool
	found  *hostFindings
}

// hazard is a setting that leaves data unprotected.
type hazard struct {
	at value
	diag.Diagnostic
}

// hazards returns the hazards of this group. Those that depend on the host are known after [Config.CheckHost].
func (c *Config) hazards() []hazard { return append(c.storageHazards(), c.agentHazards()...) }

// refuseHazards rejects the hazards of a strict group.
func (r *reader) refuseHazards(c *Config) {
	if c.places.protection.strict {
		for _, h := range c.hazards() {
			r.refuse(h.at, h.Hint, "%s", h.Text)
		}
	}
}

// hazardWarnings returns the hazards, each with its place in the file.
func (c *Config) hazardWarnings() (warnings []error) {
	for _, h := range c.hazards() {
		if h.at.node != nil { // a Config that a program has filled in has no places
			h.Text = fmt.Sprintf("%s:%d:%d: %s: %s", c.File, h.at.at.line, h.at.at.column, h.at.path, h.Text)
		}
		warnings = append(warnings, h.Err())
	}
	return warnings
}

// fencesFirst reports whether a new holder starts nothing before fencing has succeeded.
func (c *Config) fencesFirst() bool { return c.Fences() && !c.FenceProceeds }

// storageHazards returns the mount units of block devices, and the items that may write to a network file system. The
// OCF agents for block devices are refused by [reader.protectResources].
func (c *Config) storageHazards() (all []hazard) {
	if c.fencesFirst() {
		return nil
	}
	share := ""
	for i, s := range c.Services {
		var at value
		if i < len(c.places.services) {
			at = c.places.services[i]
		}
		switch source, mounts := s.Mount(c.places.protection.found.get().mounts); {
		case c.places.protection.unfenced[s.Unit]:
		case s.IsUnit() && source.IsDevice():
			all = append(all, hazard{at, diag.DeviceUnfenced(s.Unit, source.What, c.FenceProceeds)})
		case source.IsWritableShare():
			share = s.Unit
		case share != "" && !mounts && !s.ToleratesSharing():
			all = append(all, hazard{at, diag.WriterUnfenced(s.Unit, share, c.FenceProceeds)})
		}
	}
	return all
}

// FenceFlaw returns why the group's fence agent is unfit, if it is. Before [Config.CheckHost] has read the agent's
// metadata, only its name counts.
func (c *Config) FenceFlaw() fence.Flaw {
	if c.Hooks.Agent == nil {
		return fence.NoFlaw
	}
	return c.places.protection.found.get().agent.Flaw(c.Hooks.Agent.Agent)
}

func (c *Config) agentHazards() []hazard {
	switch at := c.places.fencing.agent; c.FenceFlaw() {
	case fence.NeedsUnfencing:
		return []hazard{{at, diag.FenceAgentNeedsUnfencing(filepath.Base(c.Hooks.Agent.Agent))}}
	case fence.SwitchesNothingOff:
		return []hazard{{at, diag.FenceAgentSwitchesNothingOff(filepath.Base(c.Hooks.Agent.Agent))}}
	default:
		return nil
	}
}
