//go:build integration

package vip

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
)

// One host without a gate has the address, then two have it.
func TestTwoHostsThatHaveTheAddressAtTheSameTimeAreNoticed(t *testing.T) {
	for _, addr := range []string{float4, float6} {
		t.Run(addr, func(t *testing.T) {
			ip, cfg := netip.MustParseAddr(addr), testConfig(addr)
			a, b := neighbours(t)
			c := newHost(t)
			cableAs(a, "eth1", c, "eth0")
			a.in(func() {
				must(t, netlink.LinkAdd(&netlink.Bridge{Name: "br0"}))
				must(t, netlink.LinkSetUp(a.link("br0")))
				for _, port := range []string{"eth0", "eth1"} {
					must(t, netlink.LinkSetMaster(a.link(port), a.link("br0")))
				}
				must(t, netlink.RouteAdd(&netlink.Route{LinkIndex: a.link("br0").Attrs().Index, Dst: netlink.NewIPNet(ip.AsSlice())}))
			})
			a.settle()
			watch := func() (seen Claimants) {
				ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
				defer cancel()
				a.in(func() {
					var err error
					seen, err = WatchClaimants(ctx, ip)
					must(t, err)
				})
				return seen
			}
			b.bind(cfg)
			if seen := watch(); len(seen.Hosts) != 1 || seen.Together {
				t.Errorf("one host has it: %+v", seen)
			}
			c.bind(cfg)
			if seen := watch(); len(seen.Hosts) != 2 || !seen.Together {
				t.Errorf("two hosts have it: %+v", seen)
			}
			b.arm(cfg)
			c.arm(cfg)
			if seen := watch(); len(seen.Hosts) != 0 {
				t.Errorf("both gates are closed: %+v", seen)
			}
		})
	}
}

func TestWhoHasAnAddressIsNotKnownBehindARouter(t *testing.T) {
	a, _ := neighbours(t)
	a.in(func() {
		if _, err := WatchClaimants(t.Context(), netip.MustParseAddr("127.0.0.1")); err == nil {
			t.Error("lo has neighbours")
		}
	})
}
