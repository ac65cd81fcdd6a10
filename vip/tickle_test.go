//go:build integration

package vip

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The addresses have moved, and the host that has them now knows nothing of the connections.
func TestClientsOfAnotherHostLearnThatTheirConnectionsAreGone(t *testing.T) {
	a, b := neighbours(t)
	cfg := testConfig(float4, float6)
	gate := a.arm(cfg)
	binder := NewBinder(cfg)
	for _, addr := range []string{float4, float6} {
		gate.SetDeadline(Boottime() + time.Hour.Nanoseconds())
		a.bind(cfg)
		l := a.listen("tcp", "[::]:0")
		p, other := b.connect(l, addr), b.connect(l, addrA)
		a.in(func() {
			must(t, binder.Unbind())
			found, err := binder.Connections()
			must(t, err)
			client := p.client.LocalAddr().String()
			if len(found) != 1 || found[0].Client.String() != client || found[0].Address.String() != p.client.RemoteAddr().String() {
				t.Fatalf("found %v, want that of %s", found, client)
			}
			gate.SetDeadline(0)
			_, err = binder.resetWithin(waitLimit, nil)
			must(t, err)
			a.bind(cfg)
			gate.SetDeadline(Boottime() + time.Hour.Nanoseconds())
			strange := Connection{Address: found[0].Client, Client: found[0].Address}
			must(t, binder.Tickle(slices.Concat(found, []Connection{strange})))
		})
		if _, err := p.client.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
			t.Errorf("%s: the client reads: %v, want ECONNRESET", addr, err)
		}
		other.expectAlive(t)
	}
}

// The firewall drops a segment that acknowledges what the client has not sent, which is 0 for half of the clients.
func TestTickleReachesEveryClient(t *testing.T) {
	for name, routes := range map[string]string{
		"behind a firewall": "true",
		"with masquerading": "nft 'table ip nat { chain post { type nat hook postrouting priority 100; masquerade; }; }' && ping -c 1 " + addrB,
		"by a rule":         "ip route add 192.0.2.0/24 dev eth0 table 7 && ip rule add from " + float4 + " table 7 && ip route add unreachable " + addrB,
	} {
		t.Run(name, func(t *testing.T) {
			a, b := neighbours(t)
			b.nft("table inet f { chain in { type filter hook input priority 0; ct state invalid drop; }; }")
			cfg := testConfig(float4)
			gate, binder := a.arm(cfg), NewBinder(cfg)
			a.bind(cfg)
			gate.SetDeadline(Boottime() + time.Hour.Nanoseconds())
			l := a.listen("tcp", float4+":0")
			var pairs []pair
			for range 20 {
				p := b.connect(l, float4)
				must(t, p.client.(*net.TCPConn).SetKeepAlive(false)) // whose probes would get a reset too
				must(t, p.client.SetReadDeadline(time.Now().Add(waitLimit)))
				pairs = append(pairs, p)
			}
			a.shell(routes)
			a.in(func() {
				found, err := binder.Connections()
				must(t, err)
				gate.SetDeadline(0)
				must(t, binder.ResetConnections())
				gate.SetDeadline(Boottime() + time.Hour.Nanoseconds())
				must(t, binder.Tickle(found))
			})
			for _, p := range pairs {
				p.expectReset(t)
			}
		})
	}
}
