//go:build integration

package route

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
)

func TestReadNetworkFindsPathsAndPrimaryAddresses(t *testing.T) {
	network(t)
	ip(t, "link set lo up", "address add 192.0.2.5/24 dev eth0", "address add 2001:db8::5/64 dev eth0 nodad preferred_lft 0",
		"route add default nexthop via 192.0.2.1 nexthop via 192.0.2.2", "route add default via 2001:db8::1")
	n, err := ReadNetwork()
	if err != nil {
		t.Fatal(err)
	}
	var primary []string
	for _, a := range n.Addresses {
		if a.Primary {
			primary = append(primary, a.Prefix.String())
		}
	}
	if slices.Sort(primary); fmt.Sprint(primary) != "[192.0.2.10/32 192.0.2.4/24 2001:db8::10/128 2001:db8::4/64]" {
		t.Errorf("primary addresses: %v", primary)
	}
	for to, want := range map[string]string{
		"192.0.2.20":    "[{192.0.2.0/24 eth0 invalid IP 192.0.2.4}]",
		"198.51.100.1":  "[{0.0.0.0/0 eth0 192.0.2.1 invalid IP} {0.0.0.0/0 eth0 192.0.2.2 invalid IP}]",
		"2001:db8:1::1": "[{::/0 eth0 2001:db8::1 invalid IP}]",
	} {
		if got := fmt.Sprint(n.PathsTo(netip.MustParseAddr(to))); got != want {
			t.Errorf("paths to %s: %s, want %s", to, got, want)
		}
	}
}
