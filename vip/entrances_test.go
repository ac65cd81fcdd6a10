//go:build integration

package vip

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/test/testkit"
)

const (
	addrC, addrC6 = "192.0.2.3", "2001:db8::3"
	relayKey      = 0x123456
)

// entrances are two hosts with a relay each, and a client, on one network. The first host holds.
type entrances struct {
	holder, standby, client *host
	open, closed            *Gate
	cfg                     map[*host]Config
}

// newEntrances sets up the hosts. direct is RelayConfig.Direct.
func newEntrances(t *testing.T, direct bool) *entrances {
	t.Helper()
	wire := newHost(t)
	e := &entrances{holder: newHost(t), standby: newHost(t), client: newHost(t), cfg: make(map[*host]Config)}
	ports := make([]string, 0, 3)
	for h, own := range map[*host][2]string{e.holder: {addrA, addrA6}, e.standby: {addrB, addrB6}, e.client: {addrC, addrC6}} {
		port := "v" + own[0][len(own[0])-1:]
		cableAs(wire, port, h, "eth0")
		ports = append(ports, port)
		h.address("eth0", own[0]+"/24")
		h.address("eth0", own[1]+"/64")
		cfg := testConfig(float4, float6)
		cfg.Relay = &RelayConfig{Own: netip.MustParseAddr(own[0]), Port: 7600, Direct: direct, Valid: time.Hour}
		e.cfg[h] = cfg
	}
	wire.bridge("br0", ports...)
	e.open, e.closed = e.holder.arm(e.cfg[e.holder]), e.standby.arm(e.cfg[e.standby])
	must(t, e.open.Relay().SetMembers([]netip.Addr{netip.MustParseAddr(addrB)}, relayKey))
	must(t, e.closed.Relay().SetMembers([]netip.Addr{netip.MustParseAddr(addrA)}, relayKey))
	e.holder.bind(e.cfg[e.holder])
	e.open.SetDeadline(Boottime() + time.Hour.Nanoseconds())
	e.greet()
	return e
}

// greet has the holder greet until the standby knows the way.
func (e *entrances) greet() {
	e.holder.t.Helper()
	testkit.Eventually(e.holder.t, "the standby knows the holder", func() bool {
		must(e.holder.t, e.open.Relay().Greet(1))
		holder, ok := e.closed.Relay().Holder()
		return ok && holder == netip.MustParseAddr(addrA)
	})
}

// enter makes the packets of the client for the floating addresses go to a host.
func (e *entrances) enter(by string, by6 string) {
	e.client.t.Helper()
	e.client.in(func() {
		for to, via := range map[string]string{float4: by, float6: by6} {
			ip := netip.MustParseAddr(to)
			must(e.client.t, netlink.RouteReplace(&netlink.Route{
				Dst: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())}, Gw: netip.MustParseAddr(via).AsSlice(),
			}))
		}
	})
}

// serve answers HTTP on port 80 of the host until the test ends. A POST gets its body back.
func (h *host) serve() {
	h.t.Helper()
	var l net.Listener
	h.in(func() {
		var err error
		l, err = net.Listen("tcp", ":80")
		must(h.t, err)
	})
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })}
	go func() { _ = server.Serve(l) }()
	h.t.Cleanup(func() { _ = server.Close() })
}

// posts sends a megabyte to the floating address and back, and returns what went wrong.
func (h *host) posts(addr string) error {
	body := make([]byte, 1<<20)
	_, _ = rand.Read(body)
	dial := func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		h.in(func() { conn, err = new(net.Dialer).DialContext(ctx, network, address) })
		return conn, err
	}
	client := &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, DialContext: dial}}
	resp, err := client.Post("http://"+netip.AddrPortFrom(netip.MustParseAddr(addr), 80).String(), "", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err == nil && !bytes.Equal(got, body) {
		err = fmt.Errorf("got %d other bytes", len(got))
	}
	return err
}

// asks sends a datagram of a size from a host to the floating address's echo service, and reports
// whether the whole datagram comes back.
func (h *host) asks(from, to string, size int) bool {
	h.t.Helper()
	conn := h.listenUDP(from, 0)
	defer conn.Close()
	buf := make([]byte, 1<<16)
	for range 5 {
		_, _ = conn.WriteToUDPAddrPort(make([]byte, size), netip.AddrPortFrom(netip.MustParseAddr(to), 7))
		must(h.t, conn.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
		if n, _, err := conn.ReadFromUDPAddrPort(buf); err == nil && n == size {
			return true
		}
	}
	return false
}

// vxlan sends a frame to the tunnel of a host, as a program on the host from could.
func (h *host) vxlan(from, to string, key uint32, frame []byte) {
	h.t.Helper()
	header := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, 1<<27), key<<8)
	_, err := h.listenUDP(from, 0).WriteToUDPAddrPort(append(header, frame...), netip.AddrPortFrom(netip.MustParseAddr(to), 7600))
	must(h.t, err)
}
