//go:build integration

package vip

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
)

// The addresses of what stands behind host a.
const (
	gate4, inner4, service4 = "172.17.0.1", "172.17.0.2", "172.17.0.3"
	gate6, inner6, service6 = "fd00::1", "fd00::2", "fd00::3"
)

// nft loads rules of the firewall.
func (h *host) nft(rules string) {
	h.t.Helper()
	h.in(func() {
		cmd := exec.CommandContext(h.t.Context(), "nft", "-f", "-")
		cmd.Stdin = strings.NewReader(rules)
		if out, err := cmd.CombinedOutput(); err != nil {
			h.t.Fatalf("nft: %v (not installed? sudo tools/deps quick)\n%s", err, out)
		}
	})
}

// bridge makes a bridge with the given links as ports.
func (h *host) bridge(name string, ports ...string) {
	h.t.Helper()
	h.in(func() {
		bridge := &netlink.Bridge{Name: name}
		must(h.t, netlink.LinkAdd(bridge))
		for _, port := range ports {
			must(h.t, netlink.LinkSetMaster(h.link(port), bridge))
		}
		must(h.t, netlink.LinkSetUp(bridge))
	})
}

// reaches says whether a service behind an address answers to a host within the time.
func (h *host) reaches(from, to string, within time.Duration) bool {
	h.t.Helper()
	conn := h.listenUDP(from, 0)
	defer conn.Close()
	buf := make([]byte, 16)
	for deadline := time.Now().Add(within); time.Now().Before(deadline); {
		_, _ = conn.WriteToUDPAddrPort([]byte("hello"), netip.AddrPortFrom(netip.MustParseAddr(to), 7))
		must(h.t, conn.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
		if n, _, err := conn.ReadFromUDPAddrPort(buf); err == nil && bytes.Equal(buf[:n], []byte("hello")) {
			return true
		}
	}
	return false
}

// isHeard says whether a datagram to the floating address gets to a service, as is expected or not.
func (h *host) isHeard(service *net.UDPConn, expected bool) bool {
	h.t.Helper()
	_, err := h.listenUDP(inner4, 0).WriteToUDPAddrPort([]byte("hello"), netip.AddrPortFrom(netip.MustParseAddr(float4), 8))
	must(h.t, err)
	must(h.t, service.SetReadDeadline(time.Now().Add(within(expected))))
	_, _, err = service.ReadFromUDPAddrPort(make([]byte, 16))
	return err == nil
}

// standby is host a with a closed gate and host b that holds the addresses.
func standby(t *testing.T, cfg Config) (a, b *host) {
	t.Helper()
	a, b = newHost(t), newHost(t)
	cable(a, b, "eth0")
	b.address("eth0", addrB+"/24")
	b.address("eth0", addrB6+"/64")
	b.bind(cfg)
	b.echo(float4, float6)
	return a, b
}

// routed puts containers behind the host, on a separate bridge. The host translates the containers'
// addresses to its own address.
func (h *host) routed(containers map[string]string) (hosts []*host) {
	h.t.Helper()
	h.sysctl("ipv4/ip_forward", "1")
	h.sysctl("ipv6/conf/all/forwarding", "1")
	var ports []string
	for _, inner := range []string{inner4, service4} {
		c := newHost(h.t)
		name := "v" + inner[len(inner)-1:]
		cable(h, c, name)
		c.address(name, inner+"/16")
		c.address(name, containers[inner]+"/64")
		ports, hosts = append(ports, name), append(hosts, c)
	}
	h.bridge("docker0", ports...)
	h.address("docker0", gate4+"/16")
	h.address("docker0", gate6+"/64")
	for _, c := range hosts {
		c.in(func() {
			for _, gate := range []string{gate4, gate6} {
				must(h.t, netlink.RouteAdd(&netlink.Route{Gw: netip.MustParseAddr(gate).AsSlice()}))
			}
		})
	}
	h.nft(`
		table ip nat { chain post { type nat hook postrouting priority 100; oifname "eth0" masquerade; }; }
		table ip6 nat { chain post { type nat hook postrouting priority 100; oifname "eth0" masquerade; }; }`)
	return hosts
}

// TestWhatIsBehindAHostWithoutLeaseReachesTheHolder lets guests and containers of a standby talk to
// the address on the holder.
func TestWhatIsBehindAHostWithoutLeaseReachesTheHolder(t *testing.T) {
	cfg := testConfig(float4, float6)
	for name, behind := range map[string]func(*testing.T, *host) (guest *host, from4, from6 string){
		"guest on a bridge": func(t *testing.T, a *host) (*host, string, string) {
			guest := newHost(t)
			cable(a, guest, "v0")
			a.bridge("br0", "eth0", "v0")
			a.address("br0", addrA+"/24")
			guest.address("v0", "192.0.2.50/24")
			guest.address("v0", "2001:db8::50/64")
			return guest, "192.0.2.50", "2001:db8::50"
		},
		"routed container": func(t *testing.T, a *host) (*host, string, string) {
			a.address("eth0", addrA+"/24")
			a.address("eth0", addrA6+"/64")
			return a.routed(map[string]string{inner4: inner6, service4: service6})[0], inner4, inner6
		},
		"container on a macvlan": func(t *testing.T, a *host) (*host, string, string) {
			guest := newHost(t)
			a.in(func() {
				must(t, netlink.LinkAdd(&netlink.Macvlan{
					Name: "v0", ParentIndex: a.link("eth0").Attrs().Index, Namespace: netlink.NsFd(guest.ns.Fd()),
					Mode: netlink.MACVLAN_MODE_BRIDGE,
				}))
			})
			guest.in(func() { must(t, netlink.LinkSetUp(guest.link("v0"))) })
			guest.address("v0", "192.0.2.50/24")
			guest.address("v0", "2001:db8::50/64")
			return guest, "192.0.2.50", "2001:db8::50"
		},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := standby(t, cfg)
			guest, from4, from6 := behind(t, a)
			f := a.arm(cfg)
			for from, to := range map[string]string{from4: float4, from6: float6} {
				if !guest.reaches(from, to, within(true)) {
					t.Errorf("%s does not reach %s", from, to)
				}
			}
			must(t, a.check(f))
			// A crashed holder still has the address. No guest may reach that address instead of
			// the holder's.
			a.in(func() { must(t, NewBinder(cfg).Unbind()) })
			a.bind(cfg)
			a.echo(float4, float6)
			if name == "routed container" && guest.reaches(from4, float4, within(false)) {
				t.Error("the stale address answers")
			}
		})
	}
}

// TestAServiceBehindTranslationDoesNotAnswerForTheAddress makes the firewall of a standby send the
// address's packets to a container, or to a service of the host itself, as published ports do.
func TestAServiceBehindTranslationDoesNotAnswerForTheAddress(t *testing.T) {
	for rule, service := range map[string]string{"dnat to " + service4: service4, "redirect": gate4} {
		for _, noForward := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/forward=%t", rule, !noForward), func(t *testing.T) {
				cfg := testConfig(float4, float6)
				cfg.NoForward = noForward
				a, b := standby(t, cfg)
				a.address("eth0", addrA+"/24")
				a.address("eth0", addrA6+"/64")
				containers := a.routed(map[string]string{inner4: inner6, service4: service6})
				server := map[string]*host{service4: containers[1], gate4: a}[service]
				server.echo(service)
				a.nft("table ip nat { chain pre { type nat hook prerouting priority -100; ip daddr " + float4 + " " + rule + "; }; }")
				if !containers[0].reaches(inner4, float4, within(true)) {
					t.Fatal("without a gate the firewall does not translate")
				}
				f := a.arm(cfg)
				if containers[0].reaches(inner4, float4, within(false)) {
					t.Error("a service on a host without lease answers for the address")
				}
				if got := containers[0].isHeard(server.listenUDP(service, 8), !noForward); got == noForward {
					t.Errorf("the service hears a request that nobody will be answered: %t", got)
				}
				// A neighbour that believes that the address is here still gets nothing.
				wire := newTap(b, a, "eth0")
				if wire.answers(ping, float4, addrA) {
					t.Error("a neighbour is answered")
				}
				f.SetDeadline(Boottime() + time.Hour.Nanoseconds())
				if !containers[0].reaches(inner4, float4, within(true)) {
					t.Error("no answer through the open gate")
				}
			})
		}
	}
}
