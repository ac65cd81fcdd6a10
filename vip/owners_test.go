//go:build integration

package vip

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// owners is what the neighbours of the host say.
func (h *host) owners(cfg Config) (found []string) {
	h.t.Helper()
	h.in(func() {
		owners, err := NewBinder(cfg).Owners(Questions)
		must(h.t, err)
		for _, o := range owners {
			found = append(found, o.String())
		}
	})
	return found
}

func TestAnotherHostThatHasTheAddressIsFound(t *testing.T) {
	for _, addr := range []string{float4, float6} {
		t.Run(addr, func(t *testing.T) {
			a, b := neighbours(t)
			cfg := testConfig(addr)
			a.bind(cfg) // a holder asks as well
			b.bind(cfg)
			var mac string
			b.in(func() { mac = b.link("eth0").Attrs().HardwareAddr.String() })
			if got, want := a.owners(cfg), []string{mac + " on eth0 for " + addr}; !slices.Equal(got, want) {
				t.Errorf("owners %q, want %q", got, want)
			}
			b.arm(cfg) // a member without the lease keeps silent
			if got := a.owners(cfg); got != nil {
				t.Errorf("owners %q, though the gate of the other host is closed", got)
			}
		})
	}
}

// TestNobodyIsTakenForAnOwner has a proxy for everything, links without neighbours, and this host
// itself, which answers on its other link in the same network.
func TestNobodyIsTakenForAnOwner(t *testing.T) {
	a, b := neighbours(t)
	cable(a, b, "eth1")
	b.in(func() {
		must(t, netlink.LinkAdd(&netlink.Bridge{Name: "br0"}))
		bridge := b.link("br0")
		must(t, netlink.LinkSetUp(bridge))
		must(t, netlink.LinkSetMaster(b.link("eth0"), bridge))
		must(t, netlink.LinkSetMaster(b.link("eth1"), bridge))
		lo := b.link("lo").Attrs().Index
		must(t, netlink.RouteAdd(&netlink.Route{LinkIndex: lo, Dst: netlink.NewIPNet(testConfig(float4).Addresses[0].Prefix.Addr().AsSlice())}))
	})
	b.sysctl("ipv4/ip_forward", "1")
	b.sysctl("ipv4/conf/br0/proxy_arp", "1")
	cfg := testConfig(float4, float6)
	a.bind(cfg)
	for _, link := range []string{"lo", "eth7"} {
		cfg.Addresses = append(cfg.Addresses, Address{Prefix: cfg.Addresses[0].Prefix, Interface: link})
	}
	if got := a.owners(cfg); got != nil {
		t.Errorf("owners %q, though nobody else has the addresses", got)
	}
}

// TestOwnersIgnoresADeviceThatAnswersForTheWholeSubnet lets the neighbour be such a device, and then a real owner.
func TestOwnersIgnoresADeviceThatAnswersForTheWholeSubnet(t *testing.T) {
	a, b := neighbours(t)
	cfg := testConfig(float4)
	subnet := &net.IPNet{IP: cfg.Addresses[0].Prefix.Addr().AsSlice(), Mask: net.CIDRMask(24, 32)}
	subnet.IP = subnet.IP.Mask(subnet.Mask)
	everything := &netlink.Route{Dst: subnet, Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST}
	b.in(func() {
		everything.LinkIndex = b.link("lo").Attrs().Index
		must(t, netlink.RouteAdd(everything))
	})
	a.in(func() {
		if _, proxied, err := NewBinder(cfg).Probe(Questions); err != nil || len(proxied) == 0 {
			t.Fatalf("the device does not answer: %v", err)
		}
	})
	if got := a.owners(cfg); got != nil {
		t.Errorf("owners %q, though only the network answers", got)
	}
	b.in(func() { must(t, netlink.RouteDel(everything)) })
	b.bind(cfg)
	if got := a.owners(cfg); len(got) != 1 {
		t.Errorf("owners %q, want the other host", got)
	}
	cfg.NoDuplicateCheck = true
	if got := a.owners(cfg); got != nil {
		t.Errorf("owners %q, though the check is off", got)
	}
}

// TestOwnersIgnoresASwitchThatAnswersFromWhatItHasLearned has a switch that knows the MAC of a member with a closed gate.
func TestOwnersIgnoresASwitchThatAnswersFromWhatItHasLearned(t *testing.T) {
	a, b, fabric := newHost(t), newHost(t), newHost(t)
	cableAs(a, "eth0", fabric, "a")
	cableAs(b, "eth0", fabric, "b")
	a.address("eth0", addrA+"/24")
	b.address("eth0", addrB+"/24")
	cfg := testConfig(float4)
	var mac net.HardwareAddr
	b.in(func() { mac = b.link("eth0").Attrs().HardwareAddr })
	fabric.in(func() {
		must(t, netlink.LinkAdd(&netlink.Bridge{Name: "br0"}))
		bridge, port := fabric.link("br0"), fabric.link("b")
		must(t, netlink.LinkSetUp(bridge))
		must(t, netlink.LinkSetMaster(fabric.link("a"), bridge))
		must(t, netlink.LinkSetMaster(port, bridge))
		must(t, netlink.LinkSetBrProxyArpWiFi(port, true))
		must(t, netlink.NeighAdd(&netlink.Neigh{LinkIndex: bridge.Attrs().Index, State: netlink.NUD_PERMANENT, IP: net.ParseIP(float4), HardwareAddr: mac}))
		must(t, netlink.NeighSet(&netlink.Neigh{
			LinkIndex: port.Attrs().Index, Family: unix.AF_BRIDGE, State: netlink.NUD_NOARP,
			Flags: netlink.NTF_MASTER, HardwareAddr: mac,
		}))
	})
	b.bind(cfg)
	b.arm(cfg)
	a.in(func() {
		owners, proxied, err := NewBinder(cfg).Probe(Questions)
		if err != nil || len(owners) > 0 || len(proxied) != 1 || !slices.Equal(proxied[0].MAC, mac) {
			t.Errorf("owners %v, proxied %v, %v", owners, proxied, err)
		}
	})
}

func TestOwnersAreFoundInEitherFamily(t *testing.T) {
	for _, addr := range []string{float4, float6} {
		a, b := neighbours(t)
		b.bind(testConfig(addr))
		if got := a.owners(testConfig(float4, float6)); len(got) != 1 {
			t.Errorf("owners %q, want the other host for %s", got, addr)
		}
	}
}

// An announcement that passed for the reply to a request to nobody would make its sender look like a switch.
func TestOwnersFindsAHostThatKeepsAnnouncing(t *testing.T) {
	for _, addr := range []string{float4, float6} {
		t.Run(addr, func(t *testing.T) {
			a, b := neighbours(t)
			cfg := testConfig(addr)
			b.bind(cfg)
			ctx, stop := context.WithCancel(t.Context())
			var announcing sync.WaitGroup
			defer announcing.Wait()
			defer stop()
			announcing.Go(func() {
				b.in(func() {
					for ctx.Err() == nil {
						if err := NewBinder(cfg).Announce(); err != nil {
							t.Error(err)
						}
						time.Sleep(20 * time.Millisecond)
					}
				})
			})
			if got := a.owners(cfg); len(got) != 1 {
				t.Errorf("owners %q, want the other host", got)
			}
		})
	}
}
