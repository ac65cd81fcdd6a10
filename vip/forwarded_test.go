//go:build integration

package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/tier"
)

func TestClientsOfAPublishedPortAreResetUnlessItIsReplicated(t *testing.T) {
	tier.CI(t)
	a, b := neighbours(t)
	container := a.routed(map[string]string{inner4: inner6, service4: service6})[0]
	a.nft(`table inet published { chain pre { type nat hook prerouting priority -100;
		iifname "eth0" meta nfproto ipv4 meta l4proto tcp dnat ip to ` + inner4 + `;
		iifname "eth0" meta nfproto ipv6 meta l4proto tcp dnat ip6 to ` + inner6 + `; }; }`)
	cfg := testConfig(float4, float6)
	a.bind(cfg)
	l := container.listen("tcp", "[::]:0")
	defer l.Close()
	clients, other := []pair{b.connect(l, float4), b.connect(l, float6)}, b.connect(l, addrA)
	a.in(func() {
		conntrackd, err := nl.Subscribe(unix.NETLINK_NETFILTER, unix.NFNLGRP_CONNTRACK_NEW, unix.NFNLGRP_CONNTRACK_UPDATE, unix.NFNLGRP_CONNTRACK_DESTROY)
		must(t, err)
		defer conntrackd.Close()
		must(t, NewBinder(cfg).ResetTranslated())
	})
	for _, p := range clients {
		p.expectAlive(t)
	}
	a.in(func() {
		found, err := NewBinder(cfg).Connections()
		must(t, err)
		for _, p := range clients {
			want := Connection{netip.MustParseAddrPort(p.client.RemoteAddr().String()), netip.MustParseAddrPort(p.client.LocalAddr().String())}
			if len(found) != 2 || found[0] != want && found[1] != want {
				t.Fatalf("found %v, want two, one of them %v", found, want)
			}
		}
		must(t, NewBinder(cfg).ResetTranslated())
	})
	for _, p := range clients {
		if _, err := p.client.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
			t.Errorf("the client of %s reads: %v, want ECONNRESET", p.client.RemoteAddr(), err)
		}
	}
	other.expectAlive(t)
}

func TestTheConnectionsOfIPVSAreRead(t *testing.T) {
	const table = `Pro FromIP   FPrt ToIP     TPrt DestIP   DPrt State       Expires PEName PEData
TCP C0000202 D2A4 C0000264 0050 0A0B0C02 0050 ESTABLISHED     899
TCP C0000202 D2A5 C0000264 0050 0A0B0C02 0050 TIME_WAIT        99
TCP C0000202 D2A6 C0000265 0050 0A0B0C02 0050 ESTABLISHED     899
UDP C0000202 D2A7 C0000264 0035 0A0B0C02 0035 UDP             299
TCP 2001:0db8:0000:0000:0000:0000:0000:0002 0400 2001:0db8:0000:0000:0000:0000:0000:0100 01BB 0A0B0C02 01BB ESTABLISHED     899
`
	found, err := readIPVS(strings.NewReader(table), among(addresses(testConfig(float4, float6))), time.Now().Add(time.Hour))
	must(t, err)
	if got, want := fmt.Sprint(found), "[{192.0.2.100:80 192.0.2.2:53924} {[2001:db8::100]:443 [2001:db8::2]:1024}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
