//go:build integration

package vip

import (
	"net"
	"net/netip"
	"testing"

	"github.com/vipd/vipd/vip/lan"
)

// A proxy would answer a broadcast, and so replace the machine in the kernel's cache.
func TestAKnownMachineIsAskedAtItsHardwareAddress(t *testing.T) {
	a, b := neighbours(t)
	wire := newTap(b, a, "eth0")
	own := net.HardwareAddr(wire.mac[:]).String()
	for _, c := range []struct {
		cached string
		want   []string
	}{
		{own, []string{own}},
		{"02:00:00:00:00:77", []string{"02:00:00:00:00:77", lan.Broadcast().String()}}, // it has a new address
	} {
		a.ip("neighbour replace " + addrB + " lladdr " + c.cached + " dev eth0 nud stale")
		a.in(func() {
			mac, err := lan.Linux{}.Ask(lan.Question{Link: "eth0", Target: netip.MustParseAddr(addrB), Counts: func(net.HardwareAddr) bool { return true }})
			if err != nil || mac.String() != own {
				t.Errorf("with %s in the cache: the answer is %v, %v", c.cached, mac, err)
			}
		})
		for _, want := range c.want {
			frame := wire.hear()
			for string(frame[12:14]) != "\x08\x06" {
				frame = wire.hear()
			}
			if got := net.HardwareAddr(frame[:6]).String(); got != want {
				t.Fatalf("with %s in the cache: a request went to %s, want %s", c.cached, got, want)
			}
		}
	}
}
