package lan

import (
	"net/netip"
	"testing"
)

func TestOfferIsOnlyAWholeRequestWithTheMark(t *testing.T) {
	for _, addr := range []string{"192.0.2.100", "2001:db8::100"} {
		target := netip.MustParseAddr(addr)
		for _, from := range []netip.Addr{target.Next(), {}} {
			r := Request{MAC: [6]byte{2, 0, 0, 0, 0, 1}, From: from, Target: target}
			if got := offered(r.Packet(), target.Is6()); got.IsValid() {
				t.Errorf("%+v is an offer for %s", r, got)
			}
			r.Offer = true
			packet := r.Packet()
			if got := offered(packet, target.Is6()); got != target {
				t.Errorf("%+v is an offer for %s", r, got)
			}
			for size := range packet {
				if offered(packet[:size], target.Is6()).IsValid() {
					t.Errorf("%d bytes of %+v are an offer", size, r)
				}
			}
		}
	}
}

func TestClaimedIgnoresARPRepliesToOthers(t *testing.T) {
	own := [6]byte{2, 0, 0, 0, 0, 1}
	other := [6]byte{2, 0, 0, 0, 0, 2}
	vip := netip.MustParseAddr("192.0.2.100")
	if got := Claimed(ARP(ARPReply, other, vip, own, vip.Next()), false, own); got != vip {
		t.Errorf("a reply claims %s, want %s", got, vip)
	}
	if got := Claimed(ARP(ARPReply, other, vip, other, vip), false, own); got.IsValid() {
		t.Errorf("an announcement counts as a reply for %s", got)
	}
}
