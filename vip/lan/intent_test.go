package lan

import (
	"net/netip"
	"testing"
)

func TestIntentIsNeitherAnOfferNorAnOrdinaryRequest(t *testing.T) {
	for _, text := range []string{"10.0.0.9", "fd00::9"} {
		vip := netip.MustParseAddr(text)
		intent := Request{From: vip.Next(), Target: vip, Mark: intentMark}.Packet()
		if _, target := offered(intent, vip.Is6()); !isIntent(intent, vip.Is6()) || target.IsValid() {
			t.Errorf("%s: the intent is read as something else: % x", vip, intent)
		}
		for _, offer := range []*Offer{nil, {}} {
			if other := (Request{From: vip.Next(), Target: vip, Offer: offer}).Packet(); isIntent(other, vip.Is6()) {
				t.Errorf("%s: this is read as an intent: % x", vip, other)
			}
		}
	}
}
