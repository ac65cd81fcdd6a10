package lan

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestOfferNeedsTheMarkAndItsDetailsAWholeRequest(t *testing.T) {
	for _, addr := range []string{"192.0.2.100", "2001:db8::100"} {
		target := netip.MustParseAddr(addr)
		for _, from := range []netip.Addr{target.Next(), {}} {
			r := Request{MAC: [6]byte{2, 0, 0, 0, 0, 1}, From: from, Target: target}
			if _, got := offered(r.Packet(), target.Is6()); got.IsValid() {
				t.Errorf("%+v is an offer for %s", r, got)
			}
			r.Offer = &Offer{Unanswered: true, Priority: 254, Delay: time.Hour}
			packet := r.Packet()
			if offer, got := offered(packet, target.Is6()); got != target || offer != *r.Offer {
				t.Errorf("%+v is the offer %+v for %s", r, offer, got)
			}
			for size := range packet {
				if offer, _ := offered(packet[:size], target.Is6()); offer != (Offer{}) {
					t.Errorf("%d bytes of %+v are the offer %+v", size, r, offer)
				}
			}
		}
	}
}

func TestClaimedIgnoresARPRepliesToOthers(t *testing.T) {
	own := [6]byte{2, 0, 0, 0, 0, 1}
	other := [6]byte{2, 0, 0, 0, 0, 2}
	vip := netip.MustParseAddr("192.0.2.100")
	request := Request{MAC: own, From: vip.Next(), Target: vip}
	if got := request.Claimed(ARP(ARPReply, other, vip, own, vip.Next())); got != vip {
		t.Errorf("a reply claims %s, want %s", got, vip)
	}
	if got := request.Claimed(ARP(ARPReply, other, vip, other, vip)); got.IsValid() {
		t.Errorf("an announcement counts as a reply for %s", got)
	}
}

func TestClaimedIgnoresUnsolicitedAdvertisementsUnlessTheRequestHasNoSender(t *testing.T) {
	const override = 0x20
	vip := netip.MustParseAddr("2001:db8::100")
	for name, c := range map[string]struct {
		from  netip.Addr
		flags byte
		want  netip.Addr
	}{
		"a reply":                               {vip.Next(), flagSolicited | override, vip},
		"an announcement":                       {vip.Next(), override, netip.Addr{}},
		"a reply to a request without a sender": {netip.Addr{}, override, vip},
	} {
		message := slices.Concat([]byte{advertisement, 0, 0, 0, c.flags, 0, 0, 0}, vip.AsSlice())
		packet := NeighbourDiscovery(vip, netip.IPv6LinkLocalAllNodes(), message)
		if got := (Request{From: c.from, Target: vip}).Claimed(packet); got != c.want {
			t.Errorf("%s claims %s, want %s", name, got, c.want)
		}
	}
}

func TestOfferWithOnlyTheMarkHasNoDetails(t *testing.T) {
	v4 := netip.MustParseAddr("192.0.2.100")
	v6 := netip.MustParseAddr("2001:db8::100")
	mac := [6]byte{optionNonce, 2, detailsTag, 3, 1, 1}
	padding := make([]byte, 18)
	for target, packet := range map[netip.Addr][]byte{
		v4: slices.Concat(ARP(ARPRequest, mac, v4.Next(), [6]byte([]byte(offerMark)), v4), padding),
		v6: slices.Concat(Request{MAC: mac, From: v6.Next(), Target: v6}.Packet(), []byte{optionNonce, 1}, []byte(offerMark)),
	} {
		if offer, got := offered(packet, target.Is6()); got != target || offer != (Offer{}) {
			t.Errorf("got the offer %+v for %s, want a plain one for %s", offer, got, target)
		}
	}
}
