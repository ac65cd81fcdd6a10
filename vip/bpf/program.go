package bpf

import (
	"net/netip"
	"slices"

	"github.com/cilium/ebpf/asm"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// This file generates the gate: one program for the incoming packets of an interface, and one for the outgoing ones.
// Each first finds out whether a packet involves a VIP, and passes it if not. Otherwise it compares the clock with the
// deadline. Before the deadline the gate is open. After the deadline, the gate drops all that would let this host act
// as the VIP, but still passes what the host only forwards for others.
//
// A packet whose IP header cannot be read counts as one that involves a VIP.

// Direction is the way of a packet through an interface.
type Direction int

// The directions.
const (
	Ingress Direction = iota
	Egress
)

// String names the direction.
func (d Direction) String() string { return [...]string{"ingress", "egress"}[d] }

// The verdicts.
const (
	Pass = netlink.TC_ACT_UNSPEC // continue with the next filter, if any
	Drop = netlink.TC_ACT_SHOT
)

// Registers of the programs. R0 is the result, R1 to R5 are scratch. The stack is in stack.go.
const (
	skb     = asm.R6 // the packet, as a struct __sk_buff
	regIPv4 = asm.R7 // an IPv4 address
)

// markForeignSource marks a packet that arrived with a VIP as its source, and so
// originated on another host. The mark is in skb->tc_index, which the kernel
// preserves when forwarding and which is 0 in locally generated packets.
const markForeignSource = 0x7669

// Gate returns the program for one direction. Read it from top to bottom.
// Each section ends in a jump to "gated", where the deadline decides, to
// "known", which marks packets that other hosts send from a VIP, or to "pass".
// The VIPs are constants in the code. The program reads the clock only for
// matching packets.
func Gate(d Direction, cfg Config, page int) asm.Instructions {
	addrs := cfg.Addresses
	fromVIP := [...]string{Ingress: "known", Egress: "gated"}[d] // target for packets from a VIP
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
		// ARP has no label, so its code must follow the jumps above.
		assembleARP(addrs, fromVIP),
		section("tagged", assembleTagged(d)),
		section("ipv4", assembleIPv4(d, addrs, fromVIP)),
		section("ipv6", assembleIPv6(d, addrs, fromVIP, page)),
		assembleMark(d),
		// The next three parts must stay in this order. An expired deadline falls through into the code of the closed
		// gate, and a packet that this code does not pass falls through into "drop".
		section("gated", assembleDeadline(page)),
		assembleClosed(d, cfg.NoForward),
		section("drop", assembleRelay(d, cfg.Relay, page)),
		assembleOpen(d, cfg, page),
		section("pass", Exit(Pass)),
	)
}

// assembleRelay drops a packet that the closed gate rejects. With a relay, an
// incoming packet for a VIP is tunnelled to the holder instead, unless it
// already came through a tunnel. Neighbour solicitations for an IPv6 VIP are
// not relayed.
func assembleRelay(d Direction, relay *Relay, page int) asm.Instructions {
	if d == Egress || relay == nil {
		return discard(page)
	}
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetIndex, asm.Word),
			asm.JEq.Imm(asm.R0, markTunnelled, "nobody"),
			asm.LoadMem(asm.R0, skb, offsetLink, asm.Word),
			asm.JEq.Imm(asm.R0, int32(relay.Tunnel), "nobody"), //nolint:gosec // an index of a link
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JNE.Imm(asm.R0, ethertype(unix.ETH_P_IPV6), "relayed"),
		},
		loadHeader("solicited", 0, IPv6Size+1, "relayed"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer+IPv6Next, asm.Byte),
			asm.JNE.Imm(asm.R0, ICMPv6, "relayed"),
			asm.LoadMem(asm.R0, asm.RFP, buffer+IPv6Size, asm.Byte),
			asm.JEq.Imm(asm.R0, Solicitation, "nobody"),
			asm.Mov.Reg(asm.R1, skb).WithSymbol("relayed"),
			asm.FnSkbVlanPop.Call(), // on the parent of a VLAN interface the packet still has its tag
			asm.LoadMapValue(asm.R9, page, 0),
		},
		toHolder(relay.Tunnel, "nobody"),
		section("nobody", discard(page)),
	)
}

// assembleMark marks incoming packets whose source is a VIP.
func assembleMark(d Direction) asm.Instructions {
	if d == Egress {
		return nil
	}
	return append(section("known", asm.Instructions{
		asm.Mov.Imm(asm.R0, markForeignSource),
		asm.StoreMem(skb, offsetIndex, asm.R0, asm.Word),
	}), otherwise()...)
}

// assembleARP checks only the sender, whatever the operation. Requests for a
// VIP may come in: they may be meant for a guest behind a bridge, and this
// host's reply would not get out anyway.
func assembleARP(addrs []netip.Addr, fromVIP string) asm.Instructions {
	if !slices.ContainsFunc(addrs, netip.Addr.Is4) {
		return otherwise()
	}
	return slices.Concat(
		loadHeader("arp_sender", ARPSender, 4, "pass"),
		asm.Instructions{asm.LoadMem(regIPv4, asm.RFP, buffer, asm.Word)},
		match4(addrs, fromVIP), otherwise(),
	)
}

// assembleTagged handles frames with a second VLAN tag behind the one that the
// kernel has stripped. If both are priority tags (VLAN 0, IEEE 802.1Q §9.6),
// the kernel strips the second one too after the program has run, and delivers
// the packet on this interface (__netif_receive_skb_core, check_vlan_id). A
// frame with a VLAN ID goes to that VLAN's interface, whose program sees it.
func assembleTagged(d Direction) asm.Instructions {
	if d == Egress {
		return otherwise()
	}
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetTCI, asm.Word),
			asm.And.Imm(asm.R0, vlanIDMask),
			asm.JNE.Imm(asm.R0, 0, "pass"),
		},
		loadHeader("inner_tag", 0, 2, "gated"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer, asm.Half),
			asm.HostTo(asm.BE, asm.R0, asm.Half),
			asm.And.Imm(asm.R0, vlanIDMask),
			asm.JEq.Imm(asm.R0, 0, "gated"),
		}, otherwise(),
	)
}

// assembleIPv4 checks the destination of an incoming packet, and the source in both directions. An outgoing packet to a
// VIP passes, since this host may be a client of the holder.
func assembleIPv4(d Direction, addrs []netip.Addr, fromVIP string) asm.Instructions {
	if !slices.ContainsFunc(addrs, netip.Addr.Is4) {
		return otherwise()
	}
	// The destination is tested first. A packet from one VIP to another must be gated, and "known" would pass it.
	code := loadHeader("ipv4_addresses", ipv4Src, 8, "gated")
	if d == Ingress {
		code = slices.Concat(code, asm.Instructions{asm.LoadMem(regIPv4, asm.RFP, buffer+4, asm.Word)}, match4(addrs, "gated"))
	}
	return slices.Concat(code, asm.Instructions{asm.LoadMem(regIPv4, asm.RFP, buffer, asm.Word)}, match4(addrs, fromVIP), otherwise())
}

// assembleIPv6 checks the packet's addresses and then the target of a neighbour
// advertisement. It ignores extension headers, which the kernel does not use in
// neighbour advertisements.
func assembleIPv6(d Direction, addrs []netip.Addr, fromVIP string, page int) asm.Instructions {
	if !slices.ContainsFunc(addrs, netip.Addr.Is6) {
		return otherwise()
	}
	// The destination is tested first, as for IPv4. The target comes last, since loading it overwrites the header in
	// the buffer.
	code := loadHeader("ipv6_header", 0, IPv6Size, "gated")
	if d == Ingress {
		code = slices.Concat(code, matchZoned("dst_zone", ipv6Dst, addrs, "gated", page))
	}
	return slices.Concat(code,
		matchZoned("src_zone", ipv6Src, addrs, fromVIP, page),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer+IPv6Next, asm.Byte),
			asm.JNE.Imm(asm.R0, ICMPv6, "pass"),
		},
		loadHeader("nd_message", IPv6Size, NDSize, "pass"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer, asm.Byte),
			asm.JNE.Imm(asm.R0, Advertisement, "pass"),
		},
		matchZoned("target_zone", NDTarget, addrs, fromVIP, page), otherwise(),
	)
}

// assembleDeadline handles every packet that involves a VIP, in both programs. It continues with the code of
// assembleOpen if now < deadline, and with that of assembleClosed otherwise (Rule "gate"). The program reads the
// deadline before the clock, so a stall between the two reads can only close the gate. The comparison is signed, so a
// negative deadline is in the past.
func assembleDeadline(page int) asm.Instructions {
	return asm.Instructions{
		asm.LoadMapValue(asm.R1, page, uint32(pageDeadline)),
		asm.LoadMem(asm.R7, asm.R1, 0, asm.DWord),
		asm.FnKtimeGetBootNs.Call(),
		asm.JSLT.Reg(asm.R0, asm.R7, "open"),
	}
}

// assembleClosed handles a packet that involves a VIP while the gate is closed.
//
// Egress passes only a packet that arrived with the VIP as its source, which
// another host sent and this one is forwarding. Packets that this host sends
// from the VIP, or source-NATs to it, lack that mark.
//
// Ingress passes only a packet that is not for this host: a frame to another
// MAC address, which the network stack leaves to bridges and the like, or a
// packet that the kernel would forward. With noForward, ingress passes nothing.
func assembleClosed(d Direction, noForward bool) asm.Instructions {
	switch {
	case d == Egress:
		return asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetIndex, asm.Word),
			asm.JEq.Imm(asm.R0, markForeignSource, "pass"),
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
	routeNoNeighbor = 7 // BPF_FIB_LKUP_RET_NO_NEIGH: the MAC address must be resolved first
	routeFragment   = 8 // BPF_FIB_LKUP_RET_FRAG_NEEDED: the packet exceeds the outgoing MTU
)

// assembleRoute does a FIB lookup, and passes the packet only if the kernel
// would forward it through another interface than the one it arrived on. Local
// and unroutable packets are dropped. So is one that would leave through the
// same interface: its sender is a neighbour with a stale entry for the VIP, and
// a firewall rule might redirect it to a local service.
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
			// The lookup has replaced the incoming interface in this field with the outgoing one.
			asm.LoadMem(asm.R1, asm.RFP, route+routeLink, asm.Word).WithSymbol("forwarded"),
			asm.LoadMem(asm.R2, skb, offsetLink, asm.Word),
			asm.JNE.Reg(asm.R1, asm.R2, "pass"),
		}),
	)
}
