package config

import (
	"net/netip"
	"net/url"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
)

// Warnings returns the settings of this group that are valid but defeat failover or leave data unprotected. Each has
// a hint. Those about secrets and the metadata of a fence agent appear once [Config.CheckHost] has run.
func (c *Config) Warnings() []error {
	var warnings []error
	vips := make(map[netip.Addr]bool, len(c.VIP.Addresses))
	for _, a := range c.VIP.Addresses {
		vips[a.Prefix.Addr()] = true
	}
	for _, check := range c.Checks {
		if target := checkTarget(check.Probe); !check.Holder && vips[target] {
			warnings = append(warnings, diag.CheckTargetsVIP(check.Name, target).Err())
		}
	}
	for _, d := range c.places.protection.found.get().secrets {
		warnings = append(warnings, d.Err())
	}
	missing := services.MissingStops(c.Hooks)
	if len(c.Hooks.States["MASTER"]) > 0 && len(missing) > 0 && services.IsExclusive(c.Fences(), c.VIPAfter, c.Services) {
		warnings = append(warnings, diag.StopHooksMissing(missing, c.Fences()).Err())
	}
	return append(warnings, c.agentWarnings()...)
}

// checkTarget returns the IP address to which a probe connects, or the zero address.
func checkTarget(probe health.Probe) (target netip.Addr) {
	switch p := probe.(type) {
	case health.TCP:
		target = p.Address.Addr()
	case health.HTTP:
		if u, err := url.Parse(p.URL); err == nil {
			target, _ = netip.ParseAddr(u.Hostname()) // a host name stays unresolved
		}
	}
	return target.Unmap()
}
