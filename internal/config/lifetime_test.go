package config

import (
	"net/netip"
	"testing"
	"time"

	"github.com/vipd/vipd/vip"
)

func TestAddressLifetimeIsShortOnlyForARoutedVIP(t *testing.T) {
	stations := func() ([]vip.Station, error) { return []vip.Station{{Interface: "eth0"}}, nil }
	const short, long = 3 * time.Second, 73 * time.Second
	for _, c := range []struct {
		name, link string
		edit       func(*Config)
		want       time.Duration
	}{
		{"on a LAN", "eth0", func(*Config) {}, long},
		{"on lo", "lo", func(*Config) {}, short},
		{"on a dummy", "dummy0", func(*Config) {}, short},
		{"behind a load balancer", "lo", func(c *Config) { c.Probe.Listen = netip.MustParseAddrPort("0.0.0.0:761") }, long},
		{"with the relay", "lo", func(c *Config) { c.VIP.Relay = new(vip.RelayConfig) }, long},
	} {
		cfg := &Config{VIP: vip.Config{Addresses: []vip.Address{{Interface: "eth0"}, {Interface: c.link}}}}
		c.edit(cfg)
		if got := AddressLifetime(time.Second, IsRouted(cfg, stations)); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
