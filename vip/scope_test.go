//go:build integration

package vip

import (
	"net"
	"net/netip"
	"testing"
	"time"
)

// The VIP is the only address of its interface, so only its scope keeps the host from sending from it.
func TestScopeDecidesWhereTheVIPIsASource(t *testing.T) {
	const vip, neighbour, far = "198.51.100.100", "198.51.100.2", "203.0.113.9"
	for scope, sources := range map[string]map[string]string{
		"global": {neighbour: vip, far: vip},
		"link":   {neighbour: vip, far: addrA},
		"host":   {neighbour: addrA, far: addrA},
	} {
		t.Run(scope, func(t *testing.T) {
			a, b := neighbours(t)
			cable(a, b, "eth1")
			b.address("eth1", neighbour+"/24")
			b.address("lo", far+"/32")
			for _, h := range []*host{a, b} {
				h.sysctl("ipv4/conf/all/rp_filter", "0")
				h.sysctl("ipv4/conf/eth1/rp_filter", "0")
			}
			a.bind(Config{Addresses: []Address{{Prefix: netip.MustParsePrefix(vip + "/32"), Interface: "eth1", Scope: scope}}})
			a.ip("route add 198.51.100.0/24 dev eth1")
			a.ip("route add default via " + neighbour)
			for to, want := range sources {
				if got := sourceSeen(a, b, to); got != want {
					t.Errorf("a packet to %s comes from %s, want %s", to, got, want)
				}
			}
			if got := sourceSeen(b, a, vip); got != neighbour {
				t.Errorf("a packet to the VIP comes from %s", got)
			}
		})
	}
}

// sourceSeen sends a datagram to an address of a host, and returns the source with which it arrives.
func sourceSeen(from, to *host, addr string) string {
	t := from.t
	t.Helper()
	var listener net.PacketConn
	var err error
	to.in(func() { listener, err = new(net.ListenConfig).ListenPacket(t.Context(), "udp4", addr+":0") })
	must(t, err)
	defer listener.Close()
	var conn net.Conn
	from.in(func() { conn, err = new(net.Dialer).DialContext(t.Context(), "udp4", listener.LocalAddr().String()) })
	must(t, err)
	defer conn.Close()
	_, err = conn.Write([]byte("?"))
	must(t, err)
	must(t, listener.SetDeadline(time.Now().Add(10*time.Second)))
	_, source, err := listener.ReadFrom(make([]byte, 1))
	must(t, err)
	return netip.MustParseAddrPort(source.String()).Addr().String()
}
