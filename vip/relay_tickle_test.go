//go:build integration

package vip

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"
)

func TestATickleReachesAClientThatAcceptsOnlyItsEntrance(t *testing.T) {
	e := newEntrances(t, false)
	e.enter(addrB, addrB6)
	e.holder.serve()
	var mac net.HardwareAddr
	binder := NewBinder(e.cfg[e.holder])
	e.holder.in(func() {
		uplink, err := net.InterfaceByName("eth0")
		must(t, err)
		mac = uplink.HardwareAddr
	})
	e.client.nft("table inet balancer { chain input { type filter hook input priority 0; tcp sport 80 ether saddr " + mac.String() + " drop; }; }")
	for _, address := range []string{float4, float6} {
		vip := netip.AddrPortFrom(netip.MustParseAddr(address), 80)
		var conn net.Conn
		e.client.in(func() {
			var err error
			conn, err = net.DialTimeout("tcp", vip.String(), 3*time.Second)
			must(t, err)
		})
		c := Connection{vip, netip.MustParseAddrPort(conn.LocalAddr().String())}

		// As on a new holder, neither the socket nor the flow is known.
		e.open.SetDeadline(0)
		e.holder.in(func() { must(t, binder.ResetConnections()) })
		must(t, e.open.relay.flows.Delete(flowOf(c)))
		e.holder.in(func() { must(t, e.open.relay.Sweep(binder)) })
		e.open.SetDeadline(Boottime() + time.Hour.Nanoseconds())

		e.holder.in(func() { must(t, e.open.Relay().Tickle(binder, []Connection{c})) })
		must(t, conn.SetReadDeadline(time.Now().Add(3*time.Second)))
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s: got %v, want a reset", address, err)
		}
		conn.Close()
	}
}
