package daemon

import (
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/internal/hostreport"
)

// This file wires up what a host examines on itself for the next failover.

// selfChecks returns the features that do so for a group. The default group's report also carries what the features of
// the host have to tell.
func (g *group) selfChecks() feature.List {
	units := readiness.UnitsCheck{
		Settings:    g.vips.Active,
		Systemd:     g.cfg.Services.Systemd,
		Manager:     g.service.Units,
		HolderBinds: g.readiness.HolderBinds,
	}
	if g.name != "" {
		return feature.List{units.Feature()}
	}
	ofHost := func(p *hostreport.Part) { g.host.features.Verify(p) }
	return feature.List{units.Feature(), {Name: "report of the host", Verify: ofHost}}
}

// selfCheck returns the feature that does so for the whole host.
func (h *host) selfCheck() feature.Feature {
	check := readiness.HostCheck{File: h.cfg.settings, Status: h.node.Outline, Systemd: h.main.cfg.Services.Systemd, Files: h.Machine.Files}
	return check.Feature()
}
