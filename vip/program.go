package vip

import (
	"net/netip"
	"slices"

	"github.com/cilium/ebpf/asm"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

type direction int

const (
	ingress direction = iota
	egress
)

func (d direction) String() string { return [...]string{"ingress", "egress"}[d] }

const (
	pass = netlink.TC_ACT_UNSPEC // go on with the next filter, if there is any
	drop = netlink.TC_ACT_SHOT
)

// Registers of the programs. R0 is the result, R1 to R5 are scratch. The stack is in stack.go.
const (
	skb   = asm.R6 // the packet, as a struct __sk_buff
	first = asm.R7 // an IPv4 address
)

// elsewhere marks a packet that came in with a floating address as its sender: another host has
// made the packet. The mark lies in skb->tc_index. The kernel keeps tc_index while it forwards the
// packet. In packets that the kernel itself makes, tc_index starts at 0.
const elsewhere = 0x7669

// assemble returns the program for one direction. Read it from top to bottom. Each section ends in
// a jump to "gated", where the deadline decides, to "known", which marks what other hosts send as a
// floating address, or to "pass". The addresses are constants in the code. The program reads the
// clock only for a packet that matches.
func assemble(d direction, cfg Config, page int) asm.Instructions {
	addrs := addresses(cfg)
	speaks := [...]string{ingress: "known", egress: "gated"}[d] // for packets from a floating address
	return slices.Concat(
		asm.Instructions{
			asm.Mov.Reg(skb, asm.R1),
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_IP), "ipv4"),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_IPV6), "ipv6"),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_8021Q), "tagged"),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_8021AD), "tagged"),
			asm.JNE.Imm(asm.R0, ethertype(unix.ETH_P_ARP), "pass"),
		},
		assembleARP(addrs, speaks),
		section("tagged", assembleTagged(d)),
		section("ipv4", assembleIPv4(d, addrs, speaks)),
		section("ipv6", assembleIPv6(d, addrs, speaks, page)),
		assembleMark(d),
		section("gated", assembleDeadline(page)),
		assembleClosed(d, cfg.NoForward),
		section("drop", assembleRelay(d, cfg.Relay, page)),
		assembleOpen(d, cfg, page),
		section("pass", exit(pass)),
	)
}

// assembleRelay drops a packet for which the gate is closed. With a relay, a packet that came in for
// a floating address goes to the holder instead, unless the packet came through a tunnel already. A
// neighbour that asks for the hardware address of a floating IPv6 address gets no answer, as before.
func assembleRelay(d direction, relay *RelayConfig, page int) asm.Instructions {
	if d == egress || relay == nil {
		return discard(page)
	}
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetIndex, asm.Word),
			asm.JEq.Imm(asm.R0, arrived, "nobody"),
			asm.LoadMem(asm.R0, skb, offsetLink, asm.Word),
			asm.JEq.Imm(asm.R0, int32(relay.tunnelIndex()), "nobody"), //nolint:gosec // an index of a link
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JNE.Imm(asm.R0, ethertype(unix.ETH_P_IPV6), "relayed"),
		},
		loadHeader("solicited", 0, ipv6Size+1, "relayed"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer+ipv6Next, asm.Byte),
			asm.JNE.Imm(asm.R0, icmpv6, "relayed"),
			asm.LoadMem(asm.R0, asm.RFP, buffer+ipv6Size, asm.Byte),
			asm.JEq.Imm(asm.R0, solicitation, "nobody"),
			asm.Mov.Reg(asm.R1, skb).WithSymbol("relayed"),
			asm.FnSkbVlanPop.Call(), // on the parent of a VLAN interface the packet still has its tag
			asm.LoadMapValue(asm.R9, page, 0),
		},
		toHolder(relay.tunnelIndex(), "nobody"),
		section("nobody", discard(page)),
	)
}

// assembleMark marks packets that come in with a floating address as their sender.
func assembleMark(d direction) asm.Instructions {
	if d == egress {
		return nil
	}
	return append(section("known", asm.Instructions{
		asm.Mov.Imm(asm.R0, elsewhere),
		asm.StoreMem(skb, offsetIndex, asm.R0, asm.Word),
	}), otherwise()...)
}

// assembleARP looks only at the sender, whatever the operation. Requests for an address may come
// in: a request may be for a guest behind a bridge, and an answer of this host would not get out.
func assembleARP(addrs []netip.Addr, speaks string) asm.Instructions {
	if !slices.ContainsFunc(addrs, netip.Addr.Is4) {
		return otherwise()
	}
	return slices.Concat(
		loadHeader("arp_sender", arpSender, 4, "pass"),
		asm.Instructions{asm.LoadMem(first, asm.RFP, buffer, asm.Word)},
		match4(addrs, speaks), otherwise(),
	)
}

// assembleTagged handles frames with a second tag behind the tag that the kernel has removed. If
// both are priority tags (VLAN 0, IEEE 802.1Q §9.6), the kernel removes the second tag as well
// after the program has run, and the packet is for this link (__netif_receive_skb_core,
// check_vlan_id). A frame with the number of a VLAN goes to the link of that VLAN, and the program
// on that link sees the frame.
func assembleTagged(d direction) asm.Instructions {
	if d == egress {
		return otherwise()
	}
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetTCI, asm.Word),
			asm.And.Imm(asm.R0, vlanNumber),
			asm.JNE.Imm(asm.R0, 0, "pass"),
		},
		loadHeader("inner_tag", 0, 2, "gated"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer, asm.Half),
			asm.HostTo(asm.BE, asm.R0, asm.Half),
			asm.And.Imm(asm.R0, vlanNumber),
			asm.JEq.Imm(asm.R0, 0, "gated"),
		}, otherwise(),
	)
}

func assembleIPv4(d direction, addrs []netip.Addr, speaks string) asm.Instructions {
	if !slices.ContainsFunc(addrs, netip.Addr.Is4) {
		return otherwise()
	}
	code := loadHeader("ipv4_addresses", ipv4Src, 8, "gated")
	if d == ingress {
		code = slices.Concat(code, asm.Instructions{asm.LoadMem(first, asm.RFP, buffer+4, asm.Word)}, match4(addrs, "gated"))
	}
	return slices.Concat(code, asm.Instructions{asm.LoadMem(first, asm.RFP, buffer, asm.Word)}, match4(addrs, speaks), otherwise())
}

// assembleIPv6 looks at the packet's addresses and then, in a neighbour advertisement, at the
// target. It ignores extension headers: the kernel sends neighbour advertisements without extension
// headers.
func assembleIPv6(d direction, addrs []netip.Addr, speaks string, page int) asm.Instructions {
	if !slices.ContainsFunc(addrs, netip.Addr.Is6) {
		return otherwise()
	}
	code := loadHeader("ipv6_header", 0, ipv6Size, "gated")
	if d == ingress {
		code = slices.Concat(code, matchZoned("dst_zone", ipv6Dst, addrs, "gated", page))
	}
	return slices.Concat(code,
		matchZoned("src_zone", ipv6Src, addrs, speaks, page),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer+ipv6Next, asm.Byte),
			asm.JNE.Imm(asm.R0, icmpv6, "pass"),
		},
		loadHeader("nd_message", ipv6Size, ndSize, "pass"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer, asm.Byte),
			asm.JNE.Imm(asm.R0, advertisement, "pass"),
		},
		matchZoned("target_zone", ndTarget, addrs, speaks, page), otherwise(),
	)
}

// assembleDeadline handles every packet that concerns a floating address, in both programs: go on to
// the code of assembleOpen if now < deadline, else to the code of assembleClosed (Rule "gate"). The
// program reads the deadline before the clock, so a pause between the two reads can only close the
// gate. Both values are signed: a deadline below zero is past.
func assembleDeadline(page int) asm.Instructions {
	return asm.Instructions{
		asm.LoadMapValue(asm.R1, page, uint32(pageDeadline)),
		asm.LoadMem(asm.R7, asm.R1, 0, asm.DWord),
		asm.FnKtimeGetBootNs.Call(),
		asm.JSLT.Reg(asm.R0, asm.R7, "open"),
	}
}

// assembleClosed decides about a packet that concerns a floating address while the gate is closed.
//
// Egress passes only a packet that already came in from a link with that address as its sender:
// another host made the packet, and this host forwards it. A packet that this host sends as the
// address has no mark. Nor has a packet whose sender this host translates to the address.
//
// Ingress passes only a packet that is not for this host: a frame to another hardware address,
// which the network stack leaves to bridges and the like, or a packet that the kernel would
// forward. With noForward ingress passes nothing.
func assembleClosed(d direction, noForward bool) asm.Instructions {
	switch {
	case d == egress:
		return asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetIndex, asm.Word),
			asm.JEq.Imm(asm.R0, elsewhere, "pass"),
		}
	case noForward:
		return nil
	}
	return slices.Concat(asm.Instructions{
		asm.LoadMem(asm.R0, skb, offsetType, asm.Word),
		asm.JEq.Imm(asm.R0, unix.PACKET_OTHERHOST, "pass"),
		asm.JNE.Imm(asm.R0, unix.PACKET_HOST, "drop"),
	}, assembleRoute())
}

// Results of bpf_fib_lookup for a packet that the kernel would forward (linux/bpf.h).
const (
	routeFound      = 0 // BPF_FIB_LKUP_RET_SUCCESS
	routeNoNeighbor = 7 // BPF_FIB_LKUP_RET_NO_NEIGH: the kernel asks for the hardware address first
	routeFragment   = 8 // BPF_FIB_LKUP_RET_FRAG_NEEDED: the packet is too long for the next link
)

// assembleRoute asks the kernel's routes where the kernel would send a packet. The packet passes if
// the kernel would send the packet out of another link than the link that it came from. A packet
// for this host, or for no host, is dropped. So is a packet that would go back out of the same
// link: its sender is a neighbour that still believes that the address is here, and a rule of the
// firewall might translate the packet to a local service.
func assembleRoute() asm.Instructions {
	return slices.Concat(
		zeros(route, routeEnd),
		asm.Instructions{asm.LoadMem(asm.R0, skb, offsetLink, asm.Word)},
		storeField(route+routeLink, asm.R0, asm.Word),
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_IPV6), "route6"),
			asm.JNE.Imm(asm.R0, ethertype(unix.ETH_P_IP), "drop"),
		},
		loadHeader("route4_addresses", ipv4Src, 8, "drop"),
		storeConstant(route+routeFamily, unix.AF_INET),
		asm.Instructions{asm.LoadMem(asm.R1, asm.RFP, buffer, asm.Word), asm.LoadMem(asm.R2, asm.RFP, buffer+4, asm.Word)},
		storeField(route+routeSrc, asm.R1, asm.Word),
		storeField(route+routeDst, asm.R2, asm.Word),
		asm.Instructions{asm.Ja.Label("route")},
		section("route6", loadHeader("route6_addresses", ipv6Src, 32, "drop")),
		storeConstant(route+routeFamily, unix.AF_INET6),
		copySlots(route+routeSrc, buffer, 32), // the destination follows the source
		section("route", asm.Instructions{
			asm.Mov.Reg(asm.R1, skb),
			asm.Mov.Reg(asm.R2, asm.RFP),
			asm.Add.Imm(asm.R2, route),
			asm.Mov.Imm(asm.R3, routeEnd),
			asm.Mov.Imm(asm.R4, 0),
			asm.FnFibLookup.Call(),
			asm.JEq.Imm(asm.R0, routeFound, "forwarded"),
			asm.JEq.Imm(asm.R0, routeNoNeighbor, "forwarded"),
			asm.JNE.Imm(asm.R0, routeFragment, "drop"),
			asm.LoadMem(asm.R1, asm.RFP, route+routeLink, asm.Word).WithSymbol("forwarded"),
			asm.LoadMem(asm.R2, skb, offsetLink, asm.Word),
			asm.JNE.Reg(asm.R1, asm.R2, "pass"),
		}),
	)
}
