package config

import (
	"slices"
	"time"

	"github.com/vipd/vipd/vip"
)

// AddressLifetime returns the kernel lifetime of a bound VIP, which ends the address of a dead daemon. That of a routed
// VIP is short, because the routing daemon attracts traffic for as long as the address exists. It is renewed every
// second, and if interface changes block the kernel for longer, the VIP disappears for a few milliseconds.
func AddressLifetime(detect time.Duration, routed bool) time.Duration {
	short := detect + 2*time.Second
	if routed {
		return short
	}
	return short + vip.QuietExtension
}

// IsRouted reports whether only a routing daemon can be what brings a VIP's traffic to this host: no load balancer or
// cloud does, and its interface has no neighbours to ask for it. stations returns those that have.
func IsRouted(cfg *Config, stations func() ([]vip.Station, error)) bool {
	if cfg.Probe.Listen.IsValid() || cfg.VIP.Relay != nil || cfg.Cloud != nil {
		return false
	}
	known, err := stations()
	return err == nil && slices.ContainsFunc(cfg.VIP.Addresses, func(a vip.Address) bool {
		return !slices.ContainsFunc(known, func(s vip.Station) bool { return s.Interface == a.Interface })
	})
}
