//go:build integration

package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip/bpf"
)

func TestAHostWithoutTheLeaseIsAnEntrance(t *testing.T) {
	for _, direct := range []bool{false, true} {
		t.Run(fmt.Sprintf("direct=%t", direct), func(t *testing.T) {
			e := newEntrances(t, direct)
			e.holder.serve()
			for _, by := range [][2]string{{addrA, addrA6}, {addrB, addrB6}} {
				e.enter(by[0], by[1])
				for _, to := range []string{float4, float6} {
					if err := e.client.posts(to); err != nil {
						t.Errorf("%s by %s: %v", to, by[0], err)
					}
				}
			}
			var key [bpf.FlowSize]byte
			err := e.open.Relay().flows.NextKey(nil, &key)
			if back := err == nil; back == direct {
				t.Errorf("the answers leave by the other host: %t", back)
			}
		})
	}
}

func TestWhatIsRelayedArrivesWhole(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4, float6)
	e.enter(addrB, addrB6)
	for from, to := range map[string]string{addrC: float4, addrC6: float6} {
		for _, size := range []int{1, 1400, 1472, 3000} {
			if !e.client.asks(from, to, size) {
				t.Errorf("%d bytes to %s do not come back", size, to)
			}
		}
	}
}

// A client may forbid the network to split its packets (DF). IPv6 always forbids that. Packets of the
// largest size pass all the same, in both directions, though the tunnel has to split them.
func TestTheLargestPacketsPassWhole(t *testing.T) {
	e := newEntrances(t, false)
	e.enter(addrB, addrB6)
	for from, to := range map[string]string{addrC: float4, addrC6: float6} {
		service, client := e.holder.listenUDP(to, 9), e.client.listenUDP(from, 0)
		size := 1500 - 28
		if from == addrC6 {
			size = 1500 - 48
		} else {
			must(t, errors.Join(disableFragmentation(service), disableFragmentation(client)))
		}
		buf := make([]byte, 2000)
		_, err := client.WriteToUDPAddrPort(buf[:size], netip.AddrPortFrom(netip.MustParseAddr(to), 9))
		must(t, err)
		must(t, service.SetReadDeadline(time.Now().Add(waitLimit)))
		n, sender, err := service.ReadFromUDPAddrPort(buf)
		must(t, err)
		_, err = service.WriteToUDPAddrPort(buf[:n], sender)
		must(t, err)
		must(t, client.SetReadDeadline(time.Now().Add(waitLimit)))
		if n, _, err = client.ReadFromUDPAddrPort(buf); err != nil || n != size {
			t.Errorf("%s: %d of %d bytes came back: %v", to, n, size, err)
		}
	}
}

// Between the hosts only a packet may be split that does not fit: some networks split early what may
// be split, and lose parts.
func TestTheTunnelIsSplitOnlyWhereItMustBe(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.enter(addrB, addrB6)
	wire := newTap(e.holder, e.standby, "eth0")
	for size, whole := range map[int]bool{1: true, 1500 - bpf.VXLANOverhead - 28: true, 1500 - bpf.VXLANOverhead - 27: false} {
		if !e.client.asks(addrC, float4, size) {
			t.Fatalf("%d bytes do not come back", size)
		}
		for {
			frame := wire.hear()
			length := int(binary.BigEndian.Uint16(frame[14+2:]))
			if frame[14+9] != unix.IPPROTO_UDP || whole && length != 28+bpf.VXLANOverhead+size || !whole && length < 1400 {
				continue // a greeting, or the rest of a packet
			}
			if flags := frame[14+6] >> 5; flags != map[bool]byte{true: 2, false: 1}[whole] {
				t.Errorf("%d bytes: the flags are %b", size, flags)
			}
			break
		}
	}
}

// A small question may have an answer in fragments, or be refused by an error.
func TestOtherAnswersFindTheSameWayBack(t *testing.T) {
	e := newEntrances(t, false)
	e.enter(addrB, addrB6)
	wire := newTap(e.client, e.standby, "eth0") // hears what the standby passes on
	service := e.holder.listenUDP(float4, 9)
	conn := e.client.listenUDP(addrC, 0)
	for port, answers := range map[uint16]bool{8: false, 9: true} {
		_, err := conn.WriteToUDPAddrPort([]byte("hello"), netip.AddrPortFrom(netip.MustParseAddr(float4), port))
		must(t, err)
		if answers {
			_, from, err := service.ReadFromUDPAddrPort(make([]byte, 16))
			must(t, err)
			_, err = service.WriteToUDPAddrPort(make([]byte, 3000), from)
			must(t, err)
		}
		for speaker(wire.hear()) != netip.MustParseAddr(float4) {
		}
	}
}

func TestTheStandbyItselfReachesTheHolder(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4, float6)
	e.holder.serve()
	e.standby.in(func() { // where a load balancer may send what this host asks
		for _, to := range []string{float4, float6} {
			must(t, stale(e.standby.link("eth0"), to))
		}
	})
	for from, to := range map[string]string{addrB: float4, addrB6: float6} {
		if !e.standby.asks(from, to, 100) {
			t.Errorf("%s does not answer the standby", to)
		}
		if err := e.standby.posts(to); err != nil {
			t.Errorf("%s: %v", to, err)
		}
	}
}

func TestNothingIsDeliveredBehindAClosedGate(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.standby.bind(e.cfg[e.standby]) // as a host whose daemon was killed has the address
	e.standby.echo(float4)
	e.enter(addrB, addrB6)
	if !e.client.asks(addrC, float4, 100) {
		t.Fatal("the relay does not work")
	}
	must(t, e.closed.Relay().Greet(2))
	testkit.Eventually(t, "each host takes the other for the holder", func() bool {
		return e.open.page.Holder.Load() == tunnelAddress(netip.MustParseAddr(addrB)) && e.open.page.Until.Load() > Boottime()
	})
	e.open.SetDeadline(0)
	for _, by := range []string{addrA, addrB} {
		e.enter(by, addrA6)
		if e.client.asks(addrC, float4, 100) {
			t.Errorf("a host without the lease answers what comes in by %s", by)
		}
	}
}

func TestTheKernelRelaysWithoutADaemon(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.enter(addrB, addrB6)
	e.closed.Close()
	known := &e.closed.page.Until // stays mapped
	before := known.Load()
	must(t, e.open.Relay().Greet(1))
	testkit.Eventually(t, "the kernel notes a greeting", func() bool { return known.Load() > before })
	if !e.client.asks(addrC, float4, 100) {
		t.Error("the kernel does not relay")
	}
	known.Store(Boottime()) // as if the holder had fallen silent
	if e.client.asks(addrC, float4, 100) {
		t.Error("a holder that has fallen silent still gets packets")
	}
	if err := e.closed.Relay().SetMembers(nil, relayKey); err == nil {
		t.Error("a closed relay takes members")
	}
}

// A daemon that starts has a new gate, which knows no holder. Its host need not wait for a greeting.
func TestANewGateAsksWhoHolds(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.enter(addrB, addrB6)
	again := e.standby.arm(e.cfg[e.standby])
	if _, known := again.Relay().Holder(); known {
		t.Fatal("a new gate knows the holder")
	}
	must(t, again.Relay().SetMembers([]netip.Addr{netip.MustParseAddr(addrA)}, relayKey))
	testkit.Eventually(t, "the standby knows the holder", func() bool {
		holder, ok := again.Relay().Holder()
		return ok && holder == netip.MustParseAddr(addrA)
	})
	if !e.client.asks(addrC, float4, 100) {
		t.Error("the standby does not relay")
	}
	e.open.SetDeadline(0)
	last := e.standby.arm(e.cfg[e.standby])
	must(t, last.Relay().SetMembers([]netip.Addr{netip.MustParseAddr(addrA)}, relayKey))
	if e.client.asks(addrC, float4, 100) || last.page.Until.Load() != 0 {
		t.Error("a host without the lease says that it holds")
	}
}

// A host goes on relaying while its daemon starts again.
func TestTheNextRunRemembersTheMembers(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.enter(addrB, addrB6)
	cfg := e.cfg[e.standby]
	cfg.Relay.Memory = filepath.Join(t.TempDir(), "relay")
	first := e.standby.arm(cfg)
	must(t, first.Relay().SetMembers([]netip.Addr{netip.MustParseAddr(addrA)}, relayKey))
	first.Close()
	e.standby.arm(cfg)
	if !e.client.asks(addrC, float4, 100) {
		t.Error("a new gate does not relay")
	}
	e.standby.clear(cfg)
	if _, err := os.Stat(cfg.Relay.Memory); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file with the key is left: %v", err)
	}
	must(t, os.WriteFile(cfg.Relay.Memory, []byte(`{"members": ["192.0.`), 0o600))
	e.standby.arm(cfg) // takes no notice
}

// Who is no member, or does not know the key, gets nothing through the tunnel. A member gets packets
// only to the floating addresses.
func TestTheTunnelTakesOnlyWhatMembersSendToTheAddresses(t *testing.T) {
	e := newEntrances(t, true)
	wire := newTap(e.standby, e.holder, "eth0")
	tests := map[string]struct {
		sender *host
		from   string
		key    uint32
		to     string
		heard  bool
	}{
		"a member":                    {e.standby, addrB, relayKey, float4, true},
		"a member to another address": {e.standby, addrB, relayKey, addrA, false},
		"a member with a wrong key":   {e.standby, addrB, relayKey + 1, float4, false},
		"a client with the key":       {e.client, addrC, relayKey, float4, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			service := e.holder.listenUDP("0.0.0.0", 9)
			defer service.Close()
			test.sender.vxlan(test.from, addrA, test.key, datagram(wire, netip.MustParseAddr(test.to)))
			must(t, service.SetReadDeadline(time.Now().Add(within(test.heard))))
			if _, _, err := service.ReadFromUDPAddrPort(make([]byte, 16)); (err == nil) != test.heard {
				t.Errorf("heard: %v", err)
			}
		})
	}
}

func TestARemovedMemberRelaysNothing(t *testing.T) {
	e := newEntrances(t, true)
	e.holder.echo(float4)
	e.enter(addrB, addrB6)
	must(t, e.open.Relay().SetMembers([]netip.Addr{netip.MustParseAddr(addrB)}, relayKey+1))
	if !e.client.asks(addrC, float4, 100) {
		t.Error("a member that does not know the new key yet does not relay")
	}
	must(t, e.open.Relay().SetMembers(nil, relayKey+1))
	if e.client.asks(addrC, float4, 100) {
		t.Error("a removed member still relays")
	}
}

// The firewall of the holder knows nothing of the relay but the port of the tunnel, and drops what
// comes from the wrong link.
func TestAStrictHostTakesRelayedPackets(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.holder.serve()
	for _, h := range []*host{e.holder, e.standby} {
		for _, link := range []string{"all", "eth0", "vipd7600"} {
			h.sysctl("ipv4/conf/"+link+"/rp_filter", "1")
		}
		h.nft(`table inet filter {
			chain input { type filter hook input priority 0; policy drop;
				ct state established,related accept
				ct state invalid drop
				iifname eth0 tcp dport 80 accept
				iifname eth0 udp dport 7 accept
				ip saddr { ` + addrA + `, ` + addrB + ` } udp dport 7600 accept
				meta l4proto ipv6-icmp accept
			}
			chain forward { type filter hook forward priority 0; policy drop; }
		}`)
	}
	e.enter(addrB, addrB6)
	if !e.client.asks(addrC, float4, 1400) {
		t.Error("no answer over UDP")
	}
	for _, to := range []string{float4, float6} {
		if err := e.client.posts(to); err != nil {
			t.Errorf("%s: %v", to, err)
		}
	}
}

func TestAContainerBehindTheStandbyReachesTheHolder(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	container := e.standby.routed(map[string]string{inner4: inner6, service4: service6})[0]
	e.standby.in(func() { must(t, stale(e.standby.link("eth0"), float4)) })
	if !container.asks(inner4, float4, 100) {
		t.Error("no answer")
	}
}

// A guest with its own address on the network reaches the holder as if the standby were not there.
func TestAGuestOfTheStandbyKeepsItsWay(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	guest := newHost(t)
	e.standby.in(func() {
		must(t, netlink.LinkAdd(&netlink.Macvlan{
			Name: "v0", ParentIndex: e.standby.link("eth0").Attrs().Index, Namespace: netlink.NsFd(guest.ns.Fd()),
			Mode: netlink.MACVLAN_MODE_BRIDGE,
		}))
	})
	guest.in(func() { must(t, netlink.LinkSetUp(guest.link("v0"))) })
	guest.address("v0", "192.0.2.50/24")
	if !guest.asks("192.0.2.50", float4, 100) {
		t.Error("no answer")
	}
}

func TestTheRelayIsRestored(t *testing.T) {
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.enter(addrB, addrB6)
	for name, damage := range map[string]func(uplink netlink.Link) error{
		"the link is removed": func(netlink.Link) error { return netlink.LinkDel(e.standby.link("vipd7600")) },
		"the programs are removed": func(uplink netlink.Link) error {
			if !e.closed.tcx { // the gate would go with the qdisc
				return clearFilters(uplink, e.cfg[e.standby])
			}
			return netlink.QdiscDel(&netlink.Clsact{
				LinkIndex: uplink.Attrs().Index, Handle: netlink.MakeHandle(0xffff, 0), Parent: netlink.HANDLE_CLSACT,
			})
		},
		"the hardware address is another": func(uplink netlink.Link) error {
			mac := net.HardwareAddr{2, 0, 0, 0, 0, 9}
			for _, h := range []*host{e.client, e.holder} {
				h.in(func() {
					must(t, netlink.NeighSet(&netlink.Neigh{
						LinkIndex: h.link("eth0").Attrs().Index, State: netlink.NUD_REACHABLE, IP: net.ParseIP(addrB), HardwareAddr: mac,
					}))
				})
			}
			return netlink.LinkSetHardwareAddr(uplink, mac)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e.standby.in(func() { must(t, damage(e.standby.link("eth0"))) })
			must(t, e.standby.check(e.closed))
			e.greet()
			if err := e.closed.Relay().Broken(); err != nil {
				t.Error(err)
			}
			if !e.client.asks(addrC, float4, 100) || !e.standby.asks(addrB, float4, 100) {
				t.Error("no answer")
			}
		})
	}
}

func TestClearLeavesNothingOfTheRelay(t *testing.T) {
	onBothKernels(t, func(t *testing.T, older bool) {
		h, _ := neighbours(t)
		h.older = older
		cfg := testConfig(float4)
		cfg.Relay = &RelayConfig{Own: netip.MustParseAddr(addrA), Port: 7600, Valid: time.Hour}
		for range 2 { // the second gate takes over the link of the first
			if h.arm(cfg).Relay() == nil {
				t.Fatal("no relay")
			}
		}
		if older {
			h.clear(cfg)
		} else {
			cfg.Relay = nil
			h.arm(cfg)
		}
		h.in(func() {
			if _, err := netlink.LinkByName("vipd7600"); err == nil {
				t.Error("the link is left")
			}
			for _, d := range []direction{ingress, egress} {
				filters, err := filtersOn(h.link("eth0"), d)
				must(t, err)
				if slices.ContainsFunc(filters, cfg.relays) {
					t.Errorf("%s: %v", d, filters)
				}
			}
		})
	})
}

// TestWhatTheRelayCosts prints, with -v, the time of a datagram and its answer, and how much TCP
// carries, with and without a relay on the way.
func TestWhatTheRelayCosts(t *testing.T) {
	const datagrams, posts = 5000, 20
	e := newEntrances(t, false)
	e.holder.echo(float4)
	e.holder.serve()
	for name, by := range map[string][2]string{"direct": {addrA, addrA6}, "relayed": {addrB, addrB6}} {
		e.enter(by[0], by[1])
		conn, buf := e.client.listenUDP(addrC, 0), make([]byte, 64)
		began := time.Now()
		for range datagrams {
			_, err := conn.WriteToUDPAddrPort(buf, netip.AddrPortFrom(netip.MustParseAddr(float4), 7))
			must(t, err)
			must(t, conn.SetReadDeadline(time.Now().Add(waitLimit)))
			_, _, err = conn.ReadFromUDPAddrPort(buf)
			must(t, err)
		}
		each := time.Since(began) / datagrams
		began = time.Now()
		for range posts {
			must(t, e.client.posts(float4))
		}
		t.Logf("%s: %v for a datagram and its answer; %.0f MB/s over TCP, there and back", name, each, 2*posts/time.Since(began).Seconds())
	}
}
