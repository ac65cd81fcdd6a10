//go:build integration

package vip

import (
	"errors"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
)

// ip types ip(8) on the host.
func (h *host) ip(args string) string {
	h.t.Helper()
	var out []byte
	h.in(func() {
		var err error
		if out, err = exec.CommandContext(h.t.Context(), "ip", strings.Fields(args)...).CombinedOutput(); err != nil {
			h.t.Fatalf("ip %s: %v: %s", args, err, out)
		}
	})
	return string(out)
}

// TestNothingGoesWithAnAddressOfTheSameNetwork does what a renewal by DHCP does to a holder, and
// has two groups of addresses in the same network.
func TestNothingGoesWithAnAddressOfTheSameNetwork(t *testing.T) {
	a, _ := neighbours(t)
	a.sysctl("ipv4/conf/all/promote_secondaries", "0")
	a.sysctl("ipv4/conf/eth0/promote_secondaries", "0")
	group := func(prefixes ...string) *Binder {
		var cfg Config
		for _, p := range prefixes {
			cfg.Addresses = append(cfg.Addresses, Address{Prefix: netip.MustParsePrefix(p), Interface: "eth0"})
		}
		return NewBinder(cfg)
	}
	first, second := group("192.0.2.100/24", "2001:db8::100/64"), group("192.0.2.101/24", "2001:db8::101/64")
	bind := func(b *Binder) { a.in(func() { must(t, b.Bind(time.Minute)) }) }

	bind(first)
	a.ip("address del 192.0.2.1/24 dev eth0")
	a.ip("address del 2001:db8::1/64 dev eth0")
	if !a.bound(first) {
		t.Error("the floating addresses went with the own ones")
	}
	if got := a.ip("route get 192.0.2.7") + a.ip("route get 2001:db8::7"); strings.Count(got, "dev eth0") != 2 || strings.Contains(got, " via ") {
		t.Errorf("neighbours are not reached directly:\n%s", got)
	}
	a.ip("address add 192.0.2.1/24 dev eth0 valid_lft 3600 preferred_lft 3600")
	a.ip("address add 2001:db8::1/64 dev eth0 valid_lft 3600 preferred_lft 3600 nodad")
	if got := a.ip("route get 192.0.2.7"); !strings.Contains(got, "src 192.0.2.1 ") {
		t.Errorf("connections of the host's own begin at a floating address: %s", got)
	}
	bind(second)
	bind(first)
	a.in(func() { must(t, first.Unbind()) })
	if got := a.ip("address show dev eth0"); !strings.Contains(got, "192.0.2.1/24") ||
		!strings.Contains(got, "2001:db8::1/64") || a.bound(first) || !a.bound(second) {
		t.Errorf("something else went with the addresses:\n%s", got)
	}
	if got := a.ip("-6 route show 2001:db8::/64 dev eth0 proto kernel"); !strings.Contains(got, "expires 3") {
		t.Errorf("the route of the host's own network ends soon: %s", got)
	}
}

// TestNothingGoesWithAnAddressThatSomebodyElsePut has the address as the first of its network.
func TestNothingGoesWithAnAddressThatSomebodyElsePut(t *testing.T) {
	a, _ := neighbours(t)
	a.sysctl("ipv4/conf/all/promote_secondaries", "0")
	a.sysctl("ipv4/conf/eth0/promote_secondaries", "0")
	a.ip("address del 192.0.2.1/24 dev eth0")
	a.ip("address add 192.0.2.100/24 dev eth0")
	a.ip("address add 192.0.2.1/24 dev eth0")
	a.in(func() { must(t, NewBinder(testConfig(float4)).Unbind()) })
	if got := a.ip("address show dev eth0"); !strings.Contains(got, "192.0.2.1/24") || strings.Contains(got, float4) {
		t.Errorf("after unbind:\n%s", got)
	}
}

// TestTheRouteOfANetworkIsInTheTableOfItsLink uses table 10 in place of a link in a VRF, which not
// every kernel has. In a VRF the kernel refuses the route in the main table.
func TestTheRouteOfANetworkIsInTheTableOfItsLink(t *testing.T) {
	if got := tableIn(&netlink.Vrf{Table: 10}); got != 10 {
		t.Errorf("a VRF has table %d, want 10", got)
	}
	if got := tableIn(&netlink.Bridge{}); got != 0 {
		t.Errorf("a bridge has table %d, want none", got)
	}
	a, _ := neighbours(t)
	a.in(func() {
		link, err := netlink.LinkByName("eth0")
		must(t, err)
		for _, p := range []string{"192.0.2.1/24", "2001:db8::1/64"} {
			answers, err := transact([]*nl.NetlinkRequest{networkRoute(netip.MustParsePrefix(p), link.Attrs().Index, 10, 60)})
			must(t, errors.Join(append(answers, err)...))
		}
	})
	if got := a.ip("route show table 10") + a.ip("-6 route show table 10"); !strings.Contains(got, "192.0.2.0/24") || !strings.Contains(got, "2001:db8::/64") {
		t.Errorf("table 10 has\n%s", got)
	}
}
