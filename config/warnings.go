package config

import (
	"fmt"
	"net/netip"
	"net/url"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
)

// Warnings returns the settings of this group that are valid but defeat failover. Each has a hint.
func (c *Config) Warnings() []error {
	var warnings []error
	for _, check := range c.Checks {
		if target := checkTarget(check.Probe); !check.Holder && c.isVIP(target) {
			warnings = append(warnings, hint.New(
				fmt.Sprintf("check %s connects to the VIP %s, so it tests the holder from every host and fails on all of them at once", check.Name, target),
				"add `when: holder` to the check, or point it at this host's own address"))
		}
	}
	return warnings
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
