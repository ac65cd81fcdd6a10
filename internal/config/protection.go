package config

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
)

// protection is what decides, besides the Config, whether a group's data is protected.
type protection struct {
	unfenced map[string]bool // allow_unfenced, by the item's full name
	// strict says that the group has vip_after or check_level, with which an unfit fence agent is refused.
	strict bool
	found  *hostFindings
}

// hazard is a setting that leaves data unprotected.
type hazard struct {
	at value
	diag.Diagnostic
}

// refuseHazards rejects storage without fencing. It rejects an unfit fence agent if that is the cause, or if the group is
// strict and the agent lets a host go on serving. The hazards that depend on the host are known during [Config.CheckHost].
func (r *reader) refuseHazards(c *Config) {
	refused := c.storageHazards()
	strict := c.places.protection.strict && c.FenceFlaw() != fence.CutsOnlyNetwork
	if strict || len(refused) > 0 {
		refused = append(refused, c.agentHazards()...)
	}
	for _, h := range refused {
		r.refuse(h.at, h.Hint, "%s", h.Text)
	}
}

// UnfencedStorage returns the problems that [Config.CheckHost] has found with storage without fencing, in all groups.
func (c *Config) UnfencedStorage() error {
	r := &reader{source: c.source, prevents: Holding}
	for _, group := range c.All() {
		hazards := group.storageHazards()
		if len(hazards) > 0 {
			hazards = append(hazards, group.agentHazards()...)
		}
		for _, h := range hazards {
			r.refuse(h.at, h.Hint, "%s", h.Text)
		}
	}
	return sortedErrors(r.problems)
}

// agentWarnings returns the hazards of the fence agent, each with its place in the file.
func (c *Config) agentWarnings() (warnings []error) {
	for _, h := range c.agentHazards() {
		if h.at.node != nil { // a Config that a program has filled in has no places
			h.Text = fmt.Sprintf("%s:%d:%d: %s: %s", c.File, h.at.at.line, h.at.at.column, h.at.path, h.Text)
		}
		warnings = append(warnings, h.Err())
	}
	return warnings
}

// fencesFirst reports whether a new holder starts nothing before fencing has succeeded. An unfit agent succeeds while
// its target can still write, and so does not count, even beside a watchdog.
func (c *Config) fencesFirst() bool {
	return c.Fences() && c.FenceFlaw() == fence.NoFlaw && !c.FenceProceeds
}

// storageHazards returns the mount units and OCF items of block devices, and the items that may write to a network
// file system.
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
		case s.OCF != nil && s.OCF.IsStorage():
			all = append(all, hazard{c.places.resources[s.OCF].agent, diag.ResourceUnfenced(s.OCF.Agent(), c.FenceProceeds)})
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
// metadata, only its name and the parameters in the file count.
func (c *Config) FenceFlaw() fence.Flaw {
	if c.Hooks.Agent == nil {
		return fence.NoFlaw
	}
	return cmp.Or(c.places.protection.found.get().flaw, fence.Metadata{}.Flaw(c.Hooks.Agent.Agent, allParams(c.Hooks.Agent, nil)))
}

func (c *Config) agentHazards() []hazard {
	switch at := c.places.fencing.agent; c.FenceFlaw() {
	case fence.NeedsUnfencing:
		return []hazard{{at, diag.FenceAgentNeedsUnfencing(filepath.Base(c.Hooks.Agent.Agent))}}
	case fence.SwitchesNothingOff:
		return []hazard{{at, diag.FenceAgentSwitchesNothingOff(filepath.Base(c.Hooks.Agent.Agent))}}
	case fence.CutsOnlyNetwork:
		return []hazard{{at, diag.FenceAgentCutsOnlyNetwork(filepath.Base(c.Hooks.Agent.Agent))}}
	default:
		return nil
	}
}
