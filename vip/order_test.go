//go:build integration

package vip

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestOrderBindsAVIPAgainThatWasRemovedBeforeItsRoute(t *testing.T) {
	a, _ := neighbours(t)
	cfg := Config{Addresses: []Address{{Prefix: netip.MustParsePrefix("203.0.113.10/24"), Interface: "eth0"}}}
	var o order
	a.in(func() {
		p, err := planFor(&cfg, time.Minute, time.Minute, nil)
		must(t, err)
		o = p.order()
		must(t, o.bindAddresses())
	})
	a.ip("address del 203.0.113.10/24 dev eth0")

	a.in(func() { must(t, o.completeWithRoutes()) })

	if routes := a.ip("route show 203.0.113.0/24"); !strings.Contains(routes, "src 203.0.113.10") {
		t.Errorf("the route to the VIP's network is %q", routes)
	}
}
