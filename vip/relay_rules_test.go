//go:build integration

package vip

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
)

// The simulator leaves out each rule of the relay (test/simulate/relay.go). These are the rules
// that relay_test.go does not show with real packets.
func TestTheProgramsKeepTheRulesOfTheRelay(t *testing.T) {
	e := newEntrances(t, true)
	standby := e.closed.page
	e.open.relay.settings.Valid = 100 * 365 * 24 * time.Hour // longer than any uptime, as just after a boot

	t.Run("an older holder never replaces a newer one", func(t *testing.T) {
		greeted := func(term uint64) func() bool {
			return func() bool {
				must(t, e.open.Relay().Greet(term))
				return standby.Term.Load() == term
			}
		}
		testkit.Eventually(t, "the standby hears of term 7", greeted(7))
		for range 10 {
			greeted(6)()
			time.Sleep(time.Millisecond)
		}
		if term := standby.Term.Load(); term != 7 {
			t.Errorf("the standby follows the holder of term %d", term)
		}
		standby.Until.Store(Boottime()) // the holder of term 7 has fallen silent
		testkit.Eventually(t, "the standby hears of term 6", greeted(6))
	})

	t.Run("a way counts once it has worked in both directions", func(t *testing.T) {
		e.holder.nft("table inet answers { chain input { type filter hook input priority 0; udp dport 7600 drop; }; }")
		must(t, e.open.Relay().SetMembers(nil, relayKey)) // forgets the answers
		must(t, e.open.Relay().SetMembers([]netip.Addr{netip.MustParseAddr(addrB)}, relayKey))
		standby.Proven.Store(0)
		known := standby.Until.Load()
		testkit.Eventually(t, "the standby hears the holder", func() bool {
			must(t, e.open.Relay().Greet(6))
			return standby.Until.Load() > known
		})
		if _, proven := e.closed.Relay().Holder(); proven {
			t.Error("no answer has arrived, and the way counts")
		}
		e.holder.nft("delete table inet answers")
		testkit.Eventually(t, "an answer arrives", func() bool {
			must(t, e.open.Relay().Greet(6))
			_, proven := e.closed.Relay().Holder()
			return proven
		})
	})

	t.Run("a packet is relayed once", func(t *testing.T) {
		testkit.Eventually(t, "each host takes the other for the holder", func() bool {
			must(t, e.closed.Relay().Greet(9))
			return e.open.page.Until.Load() > Boottime()
		})
		e.open.SetDeadline(0)
		e.enter(addrB, addrB6)
		before, conn := e.tunnelled(), e.client.listenUDP(addrC, 0)
		const sent = 50
		for range sent {
			_, err := conn.WriteToUDPAddrPort([]byte("hello"), netip.AddrPortFrom(netip.MustParseAddr(float4), 9))
			must(t, err)
		}
		testkit.Eventually(t, "all are relayed", func() bool { return e.tunnelled()-before >= sent })
		time.Sleep(10 * time.Millisecond)
		if n := e.tunnelled() - before; n > sent+sent/2 { // the kernel may have something to say itself
			t.Errorf("%d packets went through a tunnel %d times", sent, n)
		}
	})
}

// tunnelled returns how many packets both hosts have sent into the tunnel.
func (e *entrances) tunnelled() (n uint64) {
	for _, h := range []*host{e.holder, e.standby} {
		h.in(func() {
			link, err := netlink.LinkByName("vipd7600")
			must(h.t, err)
			n += link.Attrs().Statistics.TxPackets
		})
	}
	return n
}

// If the VIP is on a VLAN interface, the gate on its parent sees the packet first, with the tag.
func TestAVLANTagStaysOutOfTheTunnel(t *testing.T) {
	e := newEntrances(t, true)
	service, wire := e.holder.listenUDP(float4, 7), newTap(e.client, e.standby, "eth0")
	datagram := []byte{0, 9, 0, 7, 0, 8, 0, 0}
	wire.send(tagged(wire.ip(netip.MustParseAddr(addrC), netip.MustParseAddr(float4), unix.IPPROTO_UDP, 6, datagram), 7))
	must(t, service.SetReadDeadline(time.Now().Add(waitLimit)))
	if _, _, err := service.ReadFromUDPAddrPort(make([]byte, 8)); err != nil {
		t.Errorf("the service got no datagram: %v", err)
	}
}

func TestTheTunnelAvoidsThePortsThatAzureReserves(t *testing.T) {
	a, _ := neighbours(t)
	a.sysctl("ipv4/ip_local_port_range", "1024 65535")
	a.arm(relayingConfig())
	if link := a.shell("ip -details link show vipd7600"); !strings.Contains(link, "srcport 32768 60999") {
		t.Error(link)
	}
}
