// Package configtest makes configurations for tests.
package configtest

import (
	"net/netip"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/vip"
)

// Serving returns the configuration of a group with one VIP and these units.
func Serving(group, prefix string, units ...string) *config.Config {
	c := &config.Config{Group: group, VIP: vip.Config{Addresses: []vip.Address{{Prefix: netip.MustParsePrefix(prefix), Interface: "eth0"}}}}
	for _, unit := range units {
		c.Services = append(c.Services, services.Default(unit))
	}
	return c
}
