//go:build integration

package vip

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
	"github.com/vipd/vipd/vip/lan"
)

// firewalls are the rules on a holder's input, with the ports of a ping that it still answers. It listens on port 80.
var firewalls = map[string]struct {
	rule     string
	answered []uint16
}{
	"none":               {"counter", []uint16{lan.Echo, 80, 81}},
	"only the service":   {"tcp dport != 80 drop; icmp type echo-request drop; icmpv6 type echo-request drop", []uint16{80}},
	"all is dropped":     {"meta l4proto { tcp, icmp } drop; icmpv6 type echo-request drop", nil},
	"all is turned away": {"meta l4proto { tcp, icmp } reject; icmpv6 type echo-request reject", nil},
}

func TestPingAndTheHoldersOwnViewFollowItsFirewall(t *testing.T) {
	tier.CI(t)
	for _, addr := range []string{float4, float6} {
		for name, firewall := range firewalls {
			t.Run(addr+"/"+name, func(t *testing.T) {
				standby, holder := neighbours(t)
				holder.bind(testConfig(addr))
				ip := netip.MustParseAddr(addr)
				holder.in(func() {
					l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", ":80")
					must(t, err)
					t.Cleanup(func() { _ = l.Close() })
				})
				holder.nft("table inet f { chain i { type filter hook input priority 0; " + firewall.rule + "; }; }")
				ping := lan.Ping{Link: "eth0", Target: ip}
				holder.in(func() { ping.To = holder.link("eth0").Attrs().HardwareAddr })
				if got := answeredPorts(standby, ping); !slices.Equal(got, firewall.answered) {
					t.Errorf("the ports %v answer, want %v", got, firewall.answered)
				}
				ping.Port = 80
				if got := ignoresPings(t, standby, holder, ping, false); got != (firewall.answered == nil) {
					t.Errorf("the holder ignores its client: %t", got)
				}
				if ignoresPings(t, standby, holder, ping, true) {
					t.Error("the holder takes its peer for a client")
				}
				for _, ping.Port = range []uint16{lan.Echo, 81} {
					if firewall.answered == nil && ignoresPings(t, standby, holder, ping, false) {
						t.Errorf("the holder takes a packet for port %d for a client's", ping.Port)
					}
				}
			})
		}
	}
}

// answeredPorts pings each port up to three times, since the first answer waits for neighbour discovery.
func answeredPorts(from *host, ping lan.Ping) (ports []uint16) {
	from.in(func() {
		for _, port := range []uint16{lan.Echo, 80, 81} {
			ping.Port = port
			for range Questions {
				if (lan.Linux{}).Ping(ping) {
					ports = append(ports, port)
					break
				}
			}
		}
	})
	return ports
}

// ignoresPings returns the holder's verdict while a client or its peer pings it.
func ignoresPings(t *testing.T, from, holder *host, ping lan.Ping, isPeer bool) (ignores bool) {
	ctx, cancel := context.WithCancel(t.Context())
	var pinging sync.WaitGroup
	defer pinging.Wait()
	defer cancel()
	pinging.Go(func() {
		from.in(func() {
			for ctx.Err() == nil {
				lan.Linux{}.Ping(ping)
				time.Sleep(10 * time.Millisecond)
			}
		})
	})
	clients := lan.Clients{Link: "eth0", VIPs: []netip.Addr{ping.Target}, Timeout: time.Second}
	clients.IsService = func(at netip.AddrPort) bool { return at == netip.AddrPortFrom(ping.Target, 80) }
	clients.IsPeer = func(net.HardwareAddr) bool { return isPeer }
	holder.in(func() { ignores = lan.Linux{}.IgnoresClients(ctx, clients) })
	return ignores
}
