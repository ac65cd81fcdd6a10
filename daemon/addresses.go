package daemon

import (
	"slices"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/route"
	"github.com/vipd/vipd/vip"
)

// ips lists addresses without their prefix lengths, the form used in claims.
func ips(addresses []vip.Address) []string {
	var list []string
	for _, a := range addresses {
		list = append(list, a.Prefix.Addr().String())
	}
	return list
}

// addressStrings lists the VIPs of a group without their prefix lengths.
func addressStrings(c *config.Config) []string { return ips(c.VIP.Addresses) }

// except returns the items of list that are not in some.
func except(list, some []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(a string) bool { return slices.Contains(some, a) })
}

// without returns a copy of c without the given VIPs, or c itself if it has
// none of them.
func without(c *config.Config, some []string) *config.Config {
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
