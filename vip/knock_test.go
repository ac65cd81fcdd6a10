//go:build integration

package vip

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
	"github.com/vipd/vipd/vip/lan"
)

func TestKnockAndTheHoldersWatchFollowItsFirewall(t *testing.T) {
	tier.CI(t)
	const input = "table inet f { chain i { type filter hook input priority 0; "
	for _, addr := range []string{float4, float6} {
		for name, c := range map[string]struct {
			holder, standby string // rules on their input
			reply           lan.Reply
			reception       lan.Reception
		}{
			"open":              {"counter", "counter", lan.Accepted, lan.Served},
			"dropped":           {"tcp dport 80 drop", "counter", lan.Silence, lan.Ignored},
			"rejected":          {"tcp dport 80 reject", "counter", lan.Silence, lan.Ignored},
			"reset":             {"tcp dport 80 reject with tcp reset", "counter", lan.Refused, lan.Ignored},
			"the knocker drops": {"counter", "meta l4proto tcp drop", lan.Accepted, lan.Served},
		} {
			t.Run(addr+"/"+name, func(t *testing.T) {
				standby, holder := neighbours(t)
				holder.bind(testConfig(addr))
				at := netip.AddrPortFrom(netip.MustParseAddr(addr), 80)
				var server *net.TCPListener
				holder.in(func() {
					var err error
					server, err = net.ListenTCP("tcp", &net.TCPAddr{Port: 80})
					must(t, err)
				})
				defer server.Close()
				holder.nft(input + c.holder + "; }; }")
				standby.nft(input + c.standby + "; }; }")
				standby.in(func() {
					from := lan.Linux{}.AddressBeside("eth0", at.Addr())
					if got := (lan.Linux{}).Knock(lan.Knock{From: from, To: at}); got != c.reply || !from.IsValid() {
						t.Errorf("the reply to %s is %d, want %d", from, got, c.reply)
					}
				})
				if got := watchKnocks(t, standby, holder, at, at); got != c.reception {
					t.Errorf("the holder sees %d, want %d", got, c.reception)
				}
				must(t, server.SetDeadline(time.Now().Add(10*time.Millisecond)))
				if _, err := server.Accept(); err == nil {
					t.Error("the server has got a connection")
				}
			})
		}
	}
}

func TestWatchOfClientsCountsOtherTrafficOnlyWithoutAPort(t *testing.T) {
	tier.CI(t)
	for _, addr := range []string{float4, float6} {
		standby, holder := neighbours(t)
		holder.bind(testConfig(addr))
		echo := netip.AddrPortFrom(netip.MustParseAddr(addr), lan.Echo)
		for port, want := range map[uint16]lan.Reception{lan.Echo: lan.Served, 80: lan.NoClient} {
			if got := watchKnocks(t, standby, holder, echo, netip.AddrPortFrom(echo.Addr(), port)); got != want {
				t.Errorf("%s, port %d: the holder sees %d, want %d", addr, port, got, want)
			}
		}
	}
}

// watchKnocks returns what the holder sees at one address while a client knocks at another, or the same.
func watchKnocks(t *testing.T, from, holder *host, knocked, watched netip.AddrPort) (reception lan.Reception) {
	ctx, cancel := context.WithCancel(t.Context())
	var knocking sync.WaitGroup
	defer knocking.Wait()
	defer cancel()
	knocking.Go(func() {
		from.in(func() {
			for ctx.Err() == nil {
				lan.Linux{}.Knock(lan.Knock{To: knocked})
				time.Sleep(10 * time.Millisecond)
			}
		})
	})
	visit := lan.Visit{Link: "eth0", At: watched, Timeout: 3 * lan.KnockTimeout / 2}
	visit.IsPeer = func(net.HardwareAddr) bool { return false }
	holder.in(func() { reception = lan.Linux{}.WatchClients(ctx, visit) })
	return reception
}
