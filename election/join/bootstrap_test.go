package join

import (
	"net/netip"
	"testing"

	"github.com/vipd/vipd/election/group"
)

func TestAllHostsAgreeOnTheCreatorInAnyOrder(t *testing.T) {
	low := netip.MustParseAddrPort("10.11.12.9:7600")
	high := netip.MustParseAddrPort("10.11.12.10:7600")
	own := &group.Formation{Expect: []netip.AddrPort{high, low}}
	if got := creatorOf(own); got != low {
		t.Errorf("%s creates the cluster, want %s", got, low)
	}
	if !expectsSame(own, []netip.AddrPort{low, high}) {
		t.Error("the order of the hosts matters")
	}
	if expectsSame(own, []netip.AddrPort{low}) {
		t.Error("a shorter list counts as the same")
	}
}
