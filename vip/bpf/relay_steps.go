package bpf

import (
	"encoding/binary"
	"slices"

	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"
)

// This file has the building blocks of the relay's programs, which tunnel a VIP's packets between the standbys and the
// holder. Most work on the flow on the stack: the client's address, the VIP, the ports and the protocol of the present
// packet. [RelayPrograms.match] puts it there, in the same form for both directions, and it is the key of the relay's
// tables. The label "end" leaves the program with its default verdict.

// storeBytes copies size bytes from the output into the frame. The instruction offset writes the
// place in the frame to R2.
func storeBytes(offset asm.Instruction, size int32) asm.Instructions {
	return asm.Instructions{
		asm.Mov.Reg(asm.R1, skb),
		offset,
		asm.Mov.Reg(asm.R3, asm.RFP),
		asm.Add.Imm(asm.R3, output),
		asm.Mov.Imm(asm.R4, size),
		asm.Mov.Imm(asm.R5, 0),
		asm.FnSkbStoreBytes.Call(),
	}
}

// clamp does MSS clamping on a TCP SYN, so that segments fit into the tunnel.
// It follows readFlags. R8 is the offset of the TCP header. It checks only the first option, where
// common TCP stacks put the MSS. Segments of other stacks are fragmented in the
// tunnel.
func (p RelayPrograms) clamp() asm.Instructions {
	const (
		option     = 20
		size       = 22
		checksumAt = 16
		header     = 24
	)
	limit := binary.BigEndian.AppendUint16(nil, uint16(p.MTU-VXLANOverhead-IPv6Size-20)) //nolint:gosec // a link has at least 1,280
	return slices.Concat(
		unless(flagSYN, "clamped"),
		loadFrom("tcp_header", asm.Mov.Reg(asm.R2, asm.R8), header, "clamped"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer+option, asm.Half),
			asm.HostTo(asm.BE, asm.R0, asm.Half),
			asm.JNE.Imm(asm.R0, 2<<8|4, "clamped"), // kind 2, four bytes (RFC 9293 §3.2)
			asm.LoadMem(asm.R3, asm.RFP, buffer+size, asm.Half),
			asm.Mov.Reg(asm.R0, asm.R3),
			asm.HostTo(asm.BE, asm.R0, asm.Half),
			asm.JLE.Imm(asm.R0, int32(binary.BigEndian.Uint16(limit)), "clamped"),
			asm.Mov.Imm(asm.R4, int32(binary.NativeEndian.Uint16(limit))),
			asm.Mov.Reg(asm.R1, skb),
			asm.Add.Imm(asm.R8, EthernetSize+checksumAt),
			asm.Mov.Reg(asm.R2, asm.R8),
			asm.Mov.Imm(asm.R5, 2), // size of the changed field
			asm.FnL4CsumReplace.Call(),
			asm.Add.Imm(asm.R8, size-checksumAt),
		},
		storeConstant(output, limit...),
		storeBytes(asm.Mov.Reg(asm.R2, asm.R8), 2),
		asm.Instructions{asm.Mov.Imm(asm.R0, 0).WithSymbol("clamped")},
	)
}

// lookUp looks up the key on the stack in a map. R0 then points to the value,
// or is 0.
func (p RelayPrograms) lookUp(table int, key int32) asm.Instructions {
	return asm.Instructions{
		asm.LoadMapPtr(asm.R1, table),
		asm.Mov.Reg(asm.R2, asm.RFP),
		asm.Add.Imm(asm.R2, key),
		asm.FnMapLookupElem.Call(),
	}
}

// skipUnrelated jumps to "end" unless the last four bytes of the packet's source or destination
// are those of a floating address. It spares most packets of the uplink the work of match: its
// loads (BPF_ABS) use no stack, so the verifier adds no speculation barriers. Such a load ends the
// program if the frame is too short, hence the length checks.
func (p RelayPrograms) skipUnrelated() asm.Instructions {
	ends := make(map[bool][]uint32) // by whether the address is IPv4
	for _, a := range p.Config.Addresses {
		b := a.As16()
		ends[a.Is4()] = append(ends[a.Is4()], binary.BigEndian.Uint32(b[12:]))
	}
	family := func(values []uint32, size, source, destination int32) asm.Instructions {
		if len(values) == 0 {
			return asm.Instructions{asm.Ja.Label("end")}
		}
		return slices.Concat(
			asm.Instructions{
				asm.LoadMem(asm.R0, skb, offsetLen, asm.Word),
				asm.JLT.Imm(asm.R0, EthernetSize+size, "end"),
				asm.LoadAbs(EthernetSize+source, asm.Word),
			},
			matchWord(asm.R0, values, "related"),
			asm.Instructions{asm.LoadAbs(EthernetSize+destination, asm.Word)},
			matchWord(asm.R0, values, "related"),
			asm.Instructions{asm.Ja.Label("end")},
		)
	}
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_IPV6), "screen_ipv6"),
			asm.JNE.Imm(asm.R0, ethertype(unix.ETH_P_IP), "end"),
		},
		family(ends[true], IPv4Size, ipv4Src, ipv4Src+4),
		section("screen_ipv6", family(ends[false], IPv6Size, ipv6Src+12, ipv6Dst+12)),
		asm.Instructions{asm.Mov.Imm(asm.R0, 0).WithSymbol("related")},
	)
}

// otherFlow turns the flow on the stack into the portless flow between the same
// addresses. It jumps to tcp instead for a TCP flow, whose segments are never
// fragmented.
func otherFlow(tcp string) asm.Instructions {
	return append(asm.Instructions{
		asm.LoadMem(asm.R0, asm.RFP, flow+FlowProtocol, asm.Word),
		asm.JEq.Imm(asm.R0, unix.IPPROTO_TCP, tcp),
	}, withoutPorts()...)
}

// withoutPorts sets the protocol of the flow on the stack to [protocolOther] and clears
// its ports.
func withoutPorts() asm.Instructions {
	return storeConstant(flow+FlowProtocol, binary.NativeEndian.AppendUint32(nil, protocolOther)...)
}

// isOwnFrame jumps to foreign if the frame's source MAC address is not the
// uplink's, as for a container or guest with its own address on the network.
func (p RelayPrograms) isOwnFrame(foreign string) asm.Instructions {
	const source = 6
	return append(loadBytes(asm.Mov.Imm(asm.R2, source), slotSize, headerStartMAC),
		asm.LoadMem(asm.R0, asm.RFP, buffer, asm.DWord),
		asm.LoadImm(asm.R1, slotValue(0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff), asm.DWord), // the ethertype follows
		asm.And.Reg(asm.R0, asm.R1),
		asm.LoadImm(asm.R1, slotValue(0, p.MAC...), asm.DWord),
		asm.JNE.Reg(asm.R0, asm.R1, foreign),
	)
}

// storeMapped copies an IPv4 address from the buffer to the flow, as an IPv6 address (RFC 4291
// §2.5.5.2).
func storeMapped(to, from int16) asm.Instructions {
	return append(zeros(flow+to, slotSize),
		asm.LoadMem(asm.R0, asm.RFP, buffer+from, asm.Word),
		toField(asm.R0, flow+to+12, asm.Word),
		asm.LoadImm(asm.R1, slotValue(flow+to+10, 0xff, 0xff), asm.DWord),
		asm.Or.Reg(asm.R0, asm.R1),
		storeSlot(flow+to+12, asm.R0),
	)
}

// storePorts adds the two ports in the buffer to the flow, beside its protocol.
func storePorts(to [2]int16) asm.Instructions {
	return asm.Instructions{
		asm.LoadMem(asm.R0, asm.RFP, flow+FlowPorts, asm.DWord),
		asm.LoadMem(asm.R1, asm.RFP, buffer, asm.Half),
		toField(asm.R1, flow+to[0], asm.Half),
		asm.Or.Reg(asm.R0, asm.R1),
		asm.LoadMem(asm.R1, asm.RFP, buffer+2, asm.Half),
		toField(asm.R1, flow+to[1], asm.Half),
		asm.Or.Reg(asm.R0, asm.R1),
		storeSlot(flow+FlowPorts, asm.R0),
	}
}

// match reads the packet's flow onto the stack, and jumps to hit if its service
// address is a VIP: the destination for ingress, the source for egress. R8 is
// then the offset of the IP payload. All fragments between two hosts are one
// flow, since only the first has ports. It jumps to "end" for non-IP packets.
func (p RelayPrograms) match(d Direction, hit string) asm.Instructions {
	source := int16(FlowClient)
	destination := int16(FlowFloating)
	ports := [2]int16{FlowPorts, FlowPorts + 2}
	if d == Egress {
		source = FlowFloating
		destination = FlowClient
		ports = [2]int16{FlowPorts + 2, FlowPorts}
	}
	name := func(part string) string { return d.String() + "_" + part }
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_IPV6), name("ipv6")),
			asm.JNE.Imm(asm.R0, ethertype(unix.ETH_P_IP), "end"),
		},
		loadHeader(name("ipv4_header"), 0, IPv4Size, "end"),
		storeMapped(source, ipv4Src), storeMapped(destination, ipv4Src+4),
		asm.Instructions{
			asm.LoadMem(asm.R8, asm.RFP, buffer, asm.Byte),
			asm.And.Imm(asm.R8, 15), // header length in 32-bit words
			asm.LSh.Imm(asm.R8, 2),
			asm.LoadMem(asm.R0, asm.RFP, buffer+ipv4Fragment, asm.Half),
			asm.HostTo(asm.BE, asm.R0, asm.Half),
			asm.And.Imm(asm.R0, 0x3fff), // fragment offset or More Fragments
			asm.JNE.Imm(asm.R0, 0, name("fragment")),
			asm.LoadMem(asm.R0, asm.RFP, buffer+ipv4Protocol, asm.Byte),
			asm.Ja.Label(name("protocol")),
		},
		section(name("ipv6"), loadHeader(name("ipv6_header"), 0, IPv6Size, "end")),
		copySlots(flow+source, buffer+ipv6Src, 16), copySlots(flow+destination, buffer+ipv6Dst, 16),
		asm.Instructions{
			asm.Mov.Imm(asm.R8, IPv6Size),
			asm.LoadMem(asm.R0, asm.RFP, buffer+IPv6Next, asm.Byte),
			asm.JEq.Imm(asm.R0, unix.IPPROTO_TCP, name("ports")).WithSymbol(name("protocol")),
			asm.JEq.Imm(asm.R0, unix.IPPROTO_UDP, name("ports")),
		},
		section(name("fragment"), withoutPorts()),
		asm.Instructions{asm.Ja.Label(name("read"))},
		section(name("ports"), storeField(flow+FlowProtocol, asm.R0, asm.Word)),
		loadFrom(name("port_numbers"), asm.Mov.Reg(asm.R2, asm.R8), 4, name("read")),
		storePorts(ports),
		section(name("read"), match16(flow+FlowFloating, p.Config.Addresses, hit)),
	)
}
