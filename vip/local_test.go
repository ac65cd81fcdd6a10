//go:build integration

package vip

import (
	"slices"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

func TestForeignAddressesAreToldFromThoseThatVipdBinds(t *testing.T) {
	a, _ := neighbours(t)
	cfg := testConfig(float4, float6)
	foreign := func(want ...string) {
		t.Helper()
		a.in(func() {
			got, err := NewBinder(cfg).Foreign()
			must(t, err)
			if !slices.Equal(got, want) {
				t.Errorf("foreign: %q, want %q", got, want)
			}
		})
	}
	foreign()
	a.bind(cfg)
	foreign()
	a.clear(cfg)
	a.address("eth0", float4+"/24")
	a.address("lo", float6+"/128")
	foreign(float4 + "/24 on eth0")
	a.in(func() { must(t, NewBinder(cfg).Unbind()) })
	a.in(func() { // as google-guest-agent does
		must(t, netlink.RouteAdd(&netlink.Route{
			LinkIndex: a.link("eth0").Attrs().Index, Dst: netlink.NewIPNet(cfg.Addresses[0].Prefix.Addr().AsSlice()),
			Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST, Protocol: 66,
		}))
	})
	foreign(float4 + " in the local route " + float4 + "/32")
	a.shell("ip route flush table local proto 66; ip route add local 192.0.2.96/28 dev lo; ip route add local 2001:db8::100/120 dev lo")
	wider := []string{float4 + " in the local route 192.0.2.96/28", float6 + " in the local route 2001:db8::100/120"}
	foreign(wider...)
	a.bind(cfg)
	foreign(wider...)
}
