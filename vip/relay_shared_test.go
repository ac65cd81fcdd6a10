//go:build integration

package vip

import (
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/test/testkit"
)

// A second group, which the other host holds, uses the same tunnel. The link stays until the last relay has gone.
func TestGroupsShareTheTunnel(t *testing.T) {
	const second = "198.51.100.77"
	e := newEntrances(t, false)
	gates, configs := map[*host]*Gate{}, map[*host]Config{}
	for h, other := range map[*host]string{e.holder: addrB, e.standby: addrA} {
		cfg, relay := testConfig(second), *e.cfg[h].Relay
		cfg.Instance, cfg.Relay, relay.Owner = cfg.Instance+"+second", &relay, e.cfg[h].Instance
		gates[h], configs[h] = h.arm(cfg), cfg
		must(t, gates[h].Relay().Broken())
		must(t, gates[h].Relay().SetMembers([]netip.Addr{netip.MustParseAddr(other)}, relayKey+7))
	}
	e.standby.bind(configs[e.standby])
	gates[e.standby].SetDeadline(Boottime() + time.Hour.Nanoseconds())
	testkit.Eventually(t, "the holder of the second group is known", func() bool {
		must(t, gates[e.standby].Relay().Greet(5))
		holder, ok := gates[e.holder].Relay().Holder()
		return ok && holder == netip.MustParseAddr(addrB)
	})
	e.holder.echo(float4)
	e.standby.echo(second)
	e.enter(addrB, addrB6)
	e.client.in(func() {
		to, _ := netlink.ParseIPNet(second + "/32")
		must(t, netlink.RouteReplace(&netlink.Route{Dst: to, Gw: netip.MustParseAddr(addrA).AsSlice()}))
	})
	for _, to := range []string{float4, second} {
		if !e.client.asks(addrC, to, 100) {
			t.Errorf("%s is not relayed", to)
		}
	}
	for i, cfg := range []Config{e.cfg[e.holder], configs[e.holder]} {
		e.holder.in(func() {
			_, err := Clear(cfg)
			must(t, err)
			if _, err := netlink.LinkByName("vipd7600"); (err == nil) != (i == 0) {
				t.Errorf("after %d of 2 relays have gone: %v", i+1, err)
			}
		})
		if i == 0 && !e.client.asks(addrC, second, 100) {
			t.Error("the second group does not relay without the first")
		}
	}
}

func TestAChangeAppliesToHowLongAGreetingCounts(t *testing.T) {
	e := newEntrances(t, false)
	cfg, relay := e.cfg[e.standby], *e.cfg[e.standby].Relay
	cfg.Relay, relay.Valid = &relay, time.Minute
	e.standby.in(func() { must(t, e.closed.Change(cfg)) })
	testkit.Eventually(t, "a greeting counts for a minute", func() bool {
		must(t, e.open.Relay().Greet(1))
		return e.closed.page.Until.Load() <= Boottime()+time.Minute.Nanoseconds()
	})
}
