//go:build integration

package netstate

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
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
