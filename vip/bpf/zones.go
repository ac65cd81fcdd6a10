package bpf

import (
	"hash/fnv"
	"net/netip"
	"slices"

	"github.com/cilium/ebpf/asm"
)

// This file matches link-local IPv6 VIPs. Such an address, for example fe80::1, is unique only on its own link, its
// zone. The host may use the same one on another interface, where the gate must not block it. Interfaces come and go,
// so the zones are in the page, and not constants in the code.

const loopback = 1 // LOOPBACK_IFINDEX

func isLinkLocal(ip netip.Addr) bool { return ip.Is6() && ip.IsLinkLocalUnicast() }

// MaxZones is how many pairs of a link-local VIP and a link fit into the page.
const MaxZones = 64

// ZoneKey identifies a link-local address on a link. The programs add the index to the key for index 0.
func ZoneKey(ip netip.Addr, index int) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write(ip.AsSlice())     // never fails
	return sum.Sum64() + uint64(index) //nolint:gosec // an index is positive
}

// matchZoned is like match6, but skips a link-local address on an interface
// where it is not gated according to the page. name must be unique in the
// program.
func matchZoned(name string, offset int16, addrs []netip.Addr, hit string, page int) asm.Instructions {
	code := match6(offset, slices.DeleteFunc(slices.Clone(addrs), isLinkLocal), hit)
	if !slices.ContainsFunc(addrs, isLinkLocal) {
		return code
	}
	for _, ip := range addrs {
		if isLinkLocal(ip) {
			code = append(code, asm.LoadImm(asm.R5, int64(ZoneKey(ip, 0)), asm.DWord)) //nolint:gosec // the same bits
			code = append(code, match6(offset, []netip.Addr{ip}, name)...)
		}
	}
	code = append(code,
		asm.Ja.Label(name+"_end"),
		asm.LoadMapValue(asm.R1, page, 0).WithSymbol(name),
		asm.LoadMem(asm.R0, asm.R1, pageZoned, asm.Word),
		// Without a list of zones, the address is gated on every interface.
		asm.JEq.Imm(asm.R0, 0, hit),
		asm.LoadMem(asm.R0, skb, offsetLink, asm.Word),
		asm.JEq.Imm(asm.R0, loopback, hit),
		asm.Add.Reg(asm.R5, asm.R0),
	)
	for i := range int16(MaxZones) {
		code = append(code, asm.LoadMem(asm.R0, asm.R1, pageZones+8*i, asm.DWord), asm.JEq.Reg(asm.R0, asm.R5, hit))
	}
	return append(code, asm.Mov.Imm(asm.R0, 0).WithSymbol(name+"_end"))
}
