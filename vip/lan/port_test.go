//go:build integration

package lan

import (
	"net"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
)

func TestPortOfFindsTheGuestsOfThisHost(t *testing.T) {
	testkit.OwnNetwork(t)
	for _, command := range []string{
		"link add br0 up type bridge",
		"link add tap0 up master br0 type veth peer name guest",
		"link set guest up",
		"link add link br0 name on-bridge up type macvlan mode bridge",
		"link add plain up type veth peer name switch",
		"link add link plain name own up type macvlan mode bridge",
		"link add link plain name sibling address 02:00:00:00:00:02 up type macvlan mode bridge",
	} {
		testkit.IP(t, strings.Fields(command)...)
	}
	guest := net.HardwareAddr{2, 0, 0, 0, 0, 1}
	sibling := net.HardwareAddr{2, 0, 0, 0, 0, 2}
	tap, err := netlink.LinkByName("tap0")
	if err != nil {
		t.Fatal(err)
	}
	learned := netlink.Neigh{
		LinkIndex: tap.Attrs().Index, Family: unix.AF_BRIDGE, Flags: netlink.NTF_MASTER, State: netlink.NUD_NOARP, HardwareAddr: guest,
	}
	if err := netlink.NeighSet(&learned); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		link string
		mac  net.HardwareAddr
		want Port
	}{
		{"br0", guest, Port{"tap0", true}},
		{"on-bridge", guest, Port{"tap0", true}},
		{"br0", sibling, Port{}},
		{"own", sibling, Port{"macvlan", true}},
		{"own", guest, Port{}},
		{"plain", guest, Port{}},
	} {
		if got := (Linux{}).PortOf(c.link, c.mac); got != c.want {
			t.Errorf("%s on %s: got %+v, want %+v", c.mac, c.link, got, c.want)
		}
	}
}
