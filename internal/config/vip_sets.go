package config

import (
	"slices"
	"time"

	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// IPs lists addresses without their prefix lengths, the form used in claims.
func IPs(addresses []vip.Address) []string {
	var list []string
	for _, a := range addresses {
		list = append(list, a.Prefix.Addr().String())
	}
	return list
}

// VIPAddresses lists the VIPs of a group without their prefix lengths.
func VIPAddresses(c *Config) []string { return IPs(c.VIP.Addresses) }

// Except returns the items of list that are not in some.
func Except(list, some []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(a string) bool { return slices.Contains(some, a) })
}

// ExtendedVIPs returns now with what next adds, except the VIPs in moving. It takes nothing away, and leaves out a
// VIP that only changes its form. It leaves out all new routes if they may depend on a VIP that it leaves out.
func ExtendedVIPs(now, next vip.Config, moving []string) vip.Config {
	both := next
	later := slices.Concat(IPs(now.Addresses), moving)
	missing := next.Without(now).Addresses
	added := slices.DeleteFunc(slices.Clone(missing), func(a vip.Address) bool { return slices.Contains(later, a.Prefix.Addr().String()) })
	both.Addresses = slices.Concat(now.Addresses, added)
	both.Routing = now.Routing
	if len(added) == len(missing) {
		both.Routing = now.Routing.With(next.Routing)
	}
	if len(added) == 0 && now.Routing.Contains(both.Routing) {
		return now
	}
	return both
}

// WithoutVIPs returns a copy of c without the given VIPs, or c itself if it has
// none of them.
func WithoutVIPs(c *Config, some []string) *Config {
	rest := *c
	rest.VIP.Addresses = slices.DeleteFunc(slices.Clone(c.VIP.Addresses), func(a vip.Address) bool { return slices.Contains(some, a.Prefix.Addr().String()) })
	if len(rest.VIP.Addresses) == len(c.VIP.Addresses) {
		return c
	}
	for _, a := range c.VIP.Without(rest.VIP).Addresses {
		rest.VIP.Routing = rest.VIP.Routing.WithoutSource(a.Prefix.Addr())
	}
	if len(rest.VIP.Addresses) == 0 {
		rest.VIP.Routing = route.Set{}
	}
	return &rest
}

// VIPPrefixes lists the VIPs with their prefix lengths.
func VIPPrefixes(cfg vip.Config) []string {
	var list []string
	for _, a := range cfg.Addresses {
		list = append(list, a.Prefix.String())
	}
	return list
}

// LeavingVIPs lists the VIPs of a group that file moves to another group.
func LeavingVIPs(part, file *Config) []string {
	elsewhere := Except(IPs(file.Floating()), VIPAddresses(file.In(part.Group)))
	return slices.DeleteFunc(VIPAddresses(part), func(a string) bool { return !slices.Contains(elsewhere, a) })
}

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
