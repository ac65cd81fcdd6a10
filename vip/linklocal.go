package vip

import (
	"hash/fnv"
	"net/netip"
	"slices"

	"github.com/cilium/ebpf/asm"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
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

// maxZones is how many pairs of a link-local VIP and a link fit into the page.
const maxZones = 64

// zoneKey identifies a link-local address on a link. The programs add the index to the key for index 0.
func zoneKey(ip netip.Addr, index int) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write(ip.AsSlice())     // never fails
	return sum.Sum64() + uint64(index) //nolint:gosec // an index is positive
}

// updateZones tells the programs on which links the link-local VIPs are gated. That is every link, unless
// the host has the same address for itself on another link. It is also every link in case of doubt.
func (g *Gate) updateZones() {
	keys := zoneKeys(g.cfg)
	if slices.Equal(keys, g.zones) {
		return
	}
	g.zones = keys
	g.page.zoned.Store(0)
	for i := range g.page.zones {
		g.page.zones[i].Store(0)
	}
	for i, key := range keys {
		g.page.zones[i].Store(key)
	}
	if len(keys) > 0 {
		g.page.zoned.Store(1)
	}
}

// zoneKeys lists each link-local VIP on its interface, and wherever else vipd has bound it: the link may have
// been renamed. It returns nil if the VIPs are to be gated on all links.
func zoneKeys(cfg Config) (keys []uint64) {
	vips := slices.DeleteFunc(zoned(cfg), func(ip netip.Addr) bool { return !isLinkLocal(ip) })
	if len(vips) == 0 {
		return nil
	}
	all, err := retryDump(func() ([]netlink.Addr, error) { return netlink.AddrList(nil, netlink.FAMILY_V6) })
	if err != nil {
		return nil
	}
	for _, ip := range vips {
		index := indexOf(ip.Zone())
		if index == 0 {
			return nil
		}
		keys = append(keys, zoneKey(ip, index))
	}
	isVIP, shared := among(addresses(cfg)), false
	for _, addr := range all {
		ip := prefixOf(addr).Addr()
		switch key := zoneKey(ip, addr.LinkIndex); {
		case !isLinkLocal(ip) || !isVIP(ip) || slices.Contains(keys, key):
		case isLeased(addr):
			keys = append(keys, key)
		default:
			shared = true
		}
	}
	if !shared || len(keys) > maxZones {
		return nil
	}
	return keys
}

// matchZoned is like match6, but skips a link-local address on an interface
// where it is not gated, see [Gate.updateZones]. name must be unique in the
// program.
func matchZoned(name string, offset int16, addrs []netip.Addr, hit string, page int) asm.Instructions {
	code := match6(offset, slices.DeleteFunc(slices.Clone(addrs), isLinkLocal), hit)
	if !slices.ContainsFunc(addrs, isLinkLocal) {
		return code
	}
	for _, ip := range addrs {
		if isLinkLocal(ip) {
			code = append(code, asm.LoadImm(asm.R5, int64(zoneKey(ip, 0)), asm.DWord)) //nolint:gosec // the same bits
			code = append(code, match6(offset, []netip.Addr{ip}, name)...)
		}
	}
	code = append(code,
		asm.Ja.Label(name+"_end"),
		asm.LoadMapValue(asm.R1, page, 0).WithSymbol(name),
		asm.LoadMem(asm.R0, asm.R1, pageZoned, asm.Word),
		asm.JEq.Imm(asm.R0, 0, hit),
		asm.LoadMem(asm.R0, skb, offsetLink, asm.Word),
		asm.JEq.Imm(asm.R0, loopback, hit),
		asm.Add.Reg(asm.R5, asm.R0),
	)
	for i := range int16(maxZones) {
		code = append(code, asm.LoadMem(asm.R0, asm.R1, pageZones+8*i, asm.DWord), asm.JEq.Reg(asm.R0, asm.R5, hit))
	}
	return append(code, asm.Mov.Imm(asm.R0, 0).WithSymbol(name+"_end"))
}
