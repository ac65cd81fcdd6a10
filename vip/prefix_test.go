//go:build integration

package vip

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// subnetHost is a host without an address of its own in 198.51.100.0/24 and 2001:db8:7::/64.
type subnetHost struct {
	*host
	changes *Changes
}

func newSubnetHost(t *testing.T) subnetHost {
	a, _ := neighbours(t)
	a.sysctl("ipv4/conf/all/promote_secondaries", "0")
	a.sysctl("ipv4/conf/eth0/promote_secondaries", "0")
	return subnetHost{a, NewChanges()}
}

func groupOf(prefixes ...string) *Binder {
	var cfg Config
	for _, p := range prefixes {
		cfg.Addresses = append(cfg.Addresses, Address{Prefix: netip.MustParsePrefix(p), Interface: "eth0"})
	}
	return NewBinder(cfg)
}

// hold renews the VIPs of some groups, as after a change of the interfaces.
func (g subnetHost) hold(groups ...*Binder) {
	g.t.Helper()
	g.changes.Doubt()
	for _, b := range groups {
		must(g.t, g.renew(b, g.changes))
		if !g.bound(b) {
			g.t.Errorf("%v do not count as bound", b.Config().Addresses)
		}
	}
}

// has compares the addresses in those subnets.
func (g subnetHost) has(when string, want ...string) {
	g.t.Helper()
	got := regexp.MustCompile(`(198\.51\.100\.|2001:db8:7::)\d+/\d+`).FindAllString(g.ip("address show dev eth0"), -1)
	if slices.Sort(got); !slices.Equal(got, want) {
		g.t.Errorf("%s: the interface has %q, want %q", when, got, want)
	}
}

func (g subnetHost) sendsFrom(when, source string) {
	g.t.Helper()
	if got := g.ip("route get 198.51.100.77"); !strings.Contains(got, "src "+source+" ") {
		g.t.Errorf("%s: the route is %s, want the source %s", when, got, source)
	}
}

func TestVIPsAloneInTheirSubnetHaveItsLengthAndDoNotDependOnEachOther(t *testing.T) {
	g := newSubnetHost(t)
	first := groupOf("198.51.100.1/24", "198.51.100.2/24", "2001:db8:7::1/64")
	second := groupOf("198.51.100.3/24", "2001:db8:7::3/64")
	g.hold(first, second, first)
	g.has("with both groups", "198.51.100.1/24", "198.51.100.2/24", "198.51.100.3/24", "2001:db8:7::1/64", "2001:db8:7::3/64")
	g.in(func() { must(t, first.UnbindGated()) })
	g.has("without the first", "198.51.100.3/24", "2001:db8:7::3/64")
	g.sendsFrom("without the first", "198.51.100.3")
	g.in(func() { must(t, second.UnbindGated()) })
	if got := g.ip("route show table all"); strings.Contains(got, "198.51.100.") {
		t.Errorf("a standby has the routes\n%s", got)
	}
}

func TestTheLengthOfAVIPFollowsTheHostsOwnAddress(t *testing.T) {
	g := newSubnetHost(t)
	b := groupOf("198.51.100.1/24")
	g.hold(b)
	if !b.dependsOn(netip.MustParseAddr("198.51.100.9")) || b.dependsOn(netip.MustParseAddr(addrA)) {
		t.Error("the group watches the wrong addresses")
	}
	g.ip("route add 203.0.113.0/24 via 198.51.100.254 src 198.51.100.1")
	g.ip("address add 198.51.100.9/24 broadcast + dev eth0 valid_lft 100 preferred_lft 100")
	g.hold(b)
	g.has("with an own address", "198.51.100.1/32", "198.51.100.9/24")
	g.sendsFrom("with an own address", "198.51.100.9")
	if got := g.ip("route show 203.0.113.0/24") + g.ip("route get 198.51.100.1"); !strings.Contains(got, "via") || !strings.Contains(got, "local") {
		t.Errorf("a route has gone with the old form:\n%s", got)
	}
	g.ip("address del 198.51.100.9/24 dev eth0")
	g.hold(b)
	g.has("without it", "198.51.100.1/24")
	g.sendsFrom("without it", "198.51.100.1")
}

func TestAVIPIsAHostAddressBesideALeaseFromDHCP(t *testing.T) {
	g := newSubnetHost(t)
	g.ip("address add 198.51.100.9/24 broadcast + dev eth0 valid_lft 100 preferred_lft 100 noprefixroute")
	g.ip("address add 2001:db8:7::9/64 dev eth0 valid_lft 100 preferred_lft 100 noprefixroute")
	g.hold(groupOf("198.51.100.1/24", "2001:db8:7::1/64"))
	g.has("with the leases", "198.51.100.1/32", "198.51.100.9/24", "2001:db8:7::1/128", "2001:db8:7::9/64")
}

// Removing the old form would end the connections that are masqueraded to the VIP.
func TestAVIPOfAnEarlierReleaseKeepsItsFormUntilItMoves(t *testing.T) {
	g := newSubnetHost(t)
	g.in(func() { must(t, groupOf("198.51.100.1/32", "2001:db8:7::1/128").Bind(time.Minute)) })
	b := groupOf("198.51.100.1/24", "2001:db8:7::1/64")
	g.hold(b, b)
	g.hold(b)
	g.has("after the restart", "198.51.100.1/32", "2001:db8:7::1/128")
	g.in(func() { must(t, b.Unbind()) })
	g.hold(b)
	g.has("after a move", "198.51.100.1/24", "2001:db8:7::1/64")
}
