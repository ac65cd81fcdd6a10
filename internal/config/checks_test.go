package config

import (
	"net/netip"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/vip"
)

// holderChecks is what testdata/good/holder.yaml means.
func holderChecks() Config {
	onHolder := func(name string, period time.Duration, probe health.Probe) health.Check {
		c := usual(name, 0, probe)
		c.Holder, c.StartPeriod = true, period
		return c
	}
	return Config{
		Name: "holder", Node: node("vm1", "10.11.12.4:7600"), PreemptDelay: 30 * time.Second, Detect: 500 * time.Millisecond,
		VIP: vip.Config{
			Addresses: []vip.Address{address("198.51.100.126/32", "eth0")}, Announce: true,
			AnnounceInterval: 3 * time.Second, Instance: "/run/vipd/holder.sock",
		},
		Checks: []health.Check{
			onHolder("script", 10*time.Second, health.Script{Command: []string{"/etc/vipd/check.sh"}}),
			onHolder("http", 0, health.HTTP{URL: "http://127.0.0.1/"}),
			onHolder("tcp", time.Hour, health.TCP{Address: netip.MustParseAddrPort("127.0.0.1:5432")}),
			onHolder("unit", 10*time.Second, health.Unit{Name: "apache2.service"}),
			onHolder("process", 10*time.Second, health.Process{Name: "httpd"}),
			onHolder("link", 10*time.Second, health.Link{Name: "wg0"}),
			onHolder("file", 10*time.Second, health.File{Path: "/run/ready"}),
			usual("everywhere", 0, health.Link{Name: "eth0"}),
		},
		Hooks:   told(hooks.Config{Timeout: 30 * time.Second, Instance: "holder", Interface: "eth0"}, "198.51.100.126"),
		DataDir: "/var/lib/vipd/holder", Socket: "/run/vipd/holder.sock",
	}
}
