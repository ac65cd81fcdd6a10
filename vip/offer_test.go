//go:build integration

package vip

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/vip/lan"
)

// TestOfferReachesTheHolder also shows that its kernel answers an offer like any request.
func TestOfferReachesTheHolder(t *testing.T) {
	for _, addr := range []string{float4, float6} {
		t.Run(addr, func(t *testing.T) {
			standby, holder := neighbours(t)
			holder.bind(testConfig(addr))
			ip := netip.MustParseAddr(addr)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			var from net.HardwareAddr
			var listening sync.WaitGroup
			listening.Go(func() {
				defer cancel()
				holder.in(func() { _, from, _ = lan.Linux{}.AwaitOffer(ctx, "eth0", []netip.Addr{ip}) })
			})
			standby.in(func() {
				q := lan.Question{Link: "eth0", Target: ip, VIP: true, Offer: new(lan.Offer), Counts: func(net.HardwareAddr) bool { return true }}
				answered := false
				for ctx.Err() == nil {
					mac, err := lan.Linux{}.Ask(q)
					must(t, err)
					answered = answered || mac != nil
					time.Sleep(10 * time.Millisecond)
				}
				listening.Wait()
				if own := standby.link("eth0").Attrs().HardwareAddr; from.String() != own.String() || !answered {
					t.Errorf("the offer of %s came from %q; answered: %t", own, from, answered)
				}
			})
		})
	}
}

func TestIntentReachesAHostWithoutTheVIP(t *testing.T) {
	for _, addr := range []string{float4, float6} {
		t.Run(addr, func(t *testing.T) {
			sender, peer := neighbours(t)
			ip := netip.MustParseAddr(addr)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			intent := lan.Intent{Link: "eth0", VIP: ip}
			peer.in(func() { intent.To = peer.link("eth0").Attrs().HardwareAddr })
			var from net.HardwareAddr
			heard := func(mac net.HardwareAddr) {
				from = mac
				cancel()
			}
			var listening sync.WaitGroup
			listening.Go(func() {
				peer.in(func() { _ = lan.Linux{}.HearIntents(ctx, "eth0", ip.Is6(), heard) })
			})
			sender.in(func() {
				for ctx.Err() == nil {
					must(t, lan.Linux{}.SendIntent(intent))
					time.Sleep(10 * time.Millisecond)
				}
				listening.Wait()
				if own := sender.link("eth0").Attrs().HardwareAddr; from.String() != own.String() {
					t.Errorf("the intent of %s came from %q", own, from)
				}
			})
		})
	}
}
