package vip

import (
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/bpf"
)

// An IPv6 link-local address is unique only on its link (RFC 4007 §5): fe80::1 on eth1 is not the VIP
// fe80::1 on eth0. IPv4 has no such zones in Linux.

func isLinkLocal(ip netip.Addr) bool { return ip.Is6() && ip.IsLinkLocalUnicast() }

// zoned returns the VIPs, each link-local one with its interface as the zone.
func zoned(cfg Config) []netip.Addr {
	addrs := addresses(cfg)
	for i, ip := range addrs {
		if isLinkLocal(ip) {
			addrs[i] = ip.WithZone(cfg.Addresses[i].Interface)
		}
	}
	return addrs
}

// onLink returns a function that reports whether an address on the link with the given index is one of
// addrs. A link-local address matches only on the link of its zone.
func onLink(addrs []netip.Addr) func(ip netip.Addr, index int) bool {
	type place struct {
		ip    netip.Addr
		index int
	}
	known := make(map[place]bool, len(addrs))
	for _, ip := range addrs {
		if !isLinkLocal(ip) {
			known[place{ip, 0}] = true
		} else if index := indexOf(ip.Zone()); index != 0 {
			known[place{ip.WithZone(""), index}] = true
		}
	}
	return func(ip netip.Addr, index int) bool { return known[place{ip, 0}] || known[place{ip, index}] }
}

// indexOf returns the index of a link; 0 if it is not found.
func indexOf(name string) int {
	if name == "" {
		return 0
	}
	link, err := netlink.LinkByName(name)
	if err != nil {
		return 0
	}
	return link.Attrs().Index
}

// isLeased reports whether an IPv6 address has the flags that [Binder.Bind] gives it.
func isLeased(addr netlink.Addr) bool {
	return addr.Flags&(unix.IFA_F_PERMANENT|unix.IFA_F_NODAD) == unix.IFA_F_NODAD
}

// updateZones tells the programs on which links the link-local VIPs are gated. That is every link, unless
// the host has the same address for itself on another link. It is also every link in case of doubt.
func (g *Gate) updateZones() {
	keys := zoneKeys(g.cfg)
	if slices.Equal(keys, g.zones) {
		return
	}
	g.zones = keys
	g.page.Zoned.Store(0)
	for i := range g.page.Zones {
		g.page.Zones[i].Store(0)
	}
	for i, key := range keys {
		g.page.Zones[i].Store(key)
	}
	if len(keys) > 0 {
		g.page.Zoned.Store(1)
	}
}

// zoneKeys lists each link-local VIP on its interface, and wherever else vipd has bound it: the link may have
// been renamed. It returns nil if the VIPs are to be gated on all links.
func zoneKeys(cfg Config) (keys []uint64) {
	vips := slices.DeleteFunc(zoned(cfg), func(ip netip.Addr) bool { return !isLinkLocal(ip) })
	if len(vips) == 0 {
		return nil
	}
	all, err := netstate.Addresses(unix.AF_INET6, 0, among(addresses(cfg)))
	if err != nil {
		return nil
	}
	for _, ip := range vips {
		index := indexOf(ip.Zone())
		if index == 0 {
			return nil
		}
		keys = append(keys, bpf.ZoneKey(ip, index))
	}
	shared := false
	for _, addr := range all {
		ip := prefixOf(addr).Addr()
		switch key := bpf.ZoneKey(ip, addr.LinkIndex); {
		case !isLinkLocal(ip) || slices.Contains(keys, key):
		case isLeased(addr):
			keys = append(keys, key)
		default:
			shared = true
		}
	}
	if !shared || len(keys) > bpf.MaxZones {
		return nil
	}
	return keys
}
