//go:build integration

package vip

import (
	"strconv"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

const gateway = "fe80::1"

// answersFor reports whether a neighbour of h answers for an address on a link.
func (h *host) answersFor(addr, link string) bool {
	cfg := testConfig(addr)
	cfg.Addresses[0].Interface = link
	return len(h.owners(cfg)) > 0
}

func TestALinkLocalVIPBelongsToItsInterfaceOnly(t *testing.T) {
	tier.CI(t)
	onBothKernels(t, func(t *testing.T, older bool) {
		a, b := neighbours(t)
		a.older = older
		cable(a, b, "eth1")
		a.address("eth1", gateway+"/64")
		cfg := testConfig(gateway)
		gate, binder := a.arm(cfg), NewBinder(cfg)
		a.in(func() {
			if foreign, err := binder.Foreign(); err != nil || len(foreign) > 0 {
				t.Errorf("foreign: %q, %v", foreign, err)
			}
		})
		a.bind(cfg)
		if b.answersFor(gateway, "eth0") {
			t.Error("the VIP answers through the closed gate")
		}
		if !b.answersFor(gateway, "eth1") {
			t.Error("the closed gate silences the address of eth1")
		}
		gate.SetDeadline(Boottime() + time.Hour.Nanoseconds())
		if !b.answersFor(gateway, "eth0") {
			t.Error("the VIP is silent though the gate is open")
		}

		l := a.listen("tcp", "[::]:0")
		defer l.Close()
		var ofVIP, other pair
		b.in(func() { // Go caches the names of zones for all namespaces
			ofVIP = b.connect(l, gateway+"%"+strconv.Itoa(b.link("eth0").Attrs().Index))
			other = b.connect(l, gateway+"%"+strconv.Itoa(b.link("eth1").Attrs().Index))
		})
		a.expectReset(cfg, 1)
		ofVIP.expectReset(t)
		other.expectAlive(t)

		a.in(func() { must(t, binder.Unbind()) })
		a.bind(cfg)
		a.clear(Config{Instance: cfg.Instance}) // knows the VIP from the label alone
		if b.answersFor(gateway, "eth0") || !b.answersFor(gateway, "eth1") {
			t.Error("after Unbind and Clear, only eth1 should have the address")
		}
	})
}
