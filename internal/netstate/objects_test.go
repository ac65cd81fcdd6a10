//go:build integration

package netstate

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
)

func TestFiltersApplyWithoutStrictChecking(t *testing.T) {
	testkit.OwnNetwork(t)
	for command := range strings.Lines(`link add near up type veth peer name far
		link set far up
		address add 192.0.2.1/24 dev near
		address add 198.51.100.1/24 dev far
		neighbour add 192.0.2.2 lladdr 02:00:00:00:00:01 dev near
		neighbour add 198.51.100.2 lladdr 02:00:00:00:00:02 dev far
		route add 10.1.0.0/16 dev near protocol 118 table 1000
		route add 10.2.0.0/16 dev near protocol static table 1000
		route add 10.3.0.0/16 dev near protocol 118
		route add blackhole 10.4.0.0/16 protocol 118 table 1000`) {
		testkit.IP(t, strings.Fields(command)...)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	near, err := net.InterfaceByName("near")
	must(err)
	read := func() (found []string) {
		addresses, err := Addresses(unix.AF_INET, near.Index, nil)
		must(err)
		for _, a := range addresses {
			found = append(found, "address "+a.IP.String())
		}
		neighbours, err := Neighbours(near.Index)
		must(err)
		for _, n := range neighbours {
			if n.Family == unix.AF_INET {
				found = append(found, "neighbour "+n.IP.String())
			}
		}
		must(EachRoute(RouteFilter{Family: unix.AF_INET, Protocol: 118, Type: unix.RTN_UNICAST, Table: 1000}, func(r Route) bool {
			found = append(found, fmt.Sprint("route ", r.To))
			return true
		}))
		return found
	}
	want := []string{"address 192.0.2.1", "neighbour 192.0.2.2", "route 10.1.0.0/16"}
	if diff := cmp.Diff(want, read()); diff != "" {
		t.Errorf("on this kernel (-want +got):\n%s", diff)
	}
	must(testkit.ImitateLinux419())
	if diff := cmp.Diff(want, read()); diff != "" {
		t.Errorf("as on Linux 4.19 (-want +got):\n%s", diff)
	}
}

func TestAddressesAreListedWhileOthersKeepChanging(t *testing.T) {
	testkit.OwnNetwork(t)
	testkit.IP(t, "link", "add", "near", "type", "veth", "peer", "name", "far")
	near, err := netlink.LinkByName("near")
	if err != nil {
		t.Fatal(err)
	}
	const lasting = 1000
	address := func(n int) *netlink.Addr {
		return &netlink.Addr{IPNet: netlink.NewIPNet(net.IPv4(10, 0, byte(n/250), byte(n%250+1)))}
	}
	for n := range lasting {
		if err := netlink.AddrAdd(near, address(n)); err != nil {
			t.Fatal(err)
		}
	}
	changes := 0
	found, err := Addresses(unix.AF_INET, 0, func(ip netip.Addr) bool {
		if ip.As4()[3] == 1 { // several times in each dump
			changes++
			if err := netlink.AddrAdd(near, address(lasting+changes/200*250+changes%200+1)); err != nil {
				t.Error(err)
			}
		}
		return !ip.IsLoopback() && ip.As4()[2] < lasting/250
	})
	if err != nil || len(found) != lasting {
		t.Errorf("got %d of %d addresses, %v", len(found), lasting, err)
	}
}
