package bpf

import (
	"encoding/binary"
	"slices"

	"github.com/cilium/ebpf/asm"
	"github.com/vishvananda/netlink"
)

// This file has the offsets of the packet formats, and the pieces of code that all programs use to read a header and to
// end. A header is always copied into the buffer on the stack first, and read from there.

// Offsets and constants for the programs, from linux/bpf.h, linux/if_arp.h, RFC
// 791, RFC 8200 and RFC 4861 §4.3, §4.4.
const (
	offsetLen      = 0   // __sk_buff.len
	offsetType     = 4   // __sk_buff.pkt_type: to which host the frame was sent
	offsetProtocol = 16  // __sk_buff.protocol
	offsetTCI      = 24  // __sk_buff.vlan_tci, of the tag that the kernel has removed; 0 if there was none
	offsetLink     = 40  // __sk_buff.ifindex
	offsetIndex    = 44  // __sk_buff.tc_index
	offsetSegment  = 176 // __sk_buff.gso_size; 0 unless this is a GSO packet
	headerStartMAC = 0   // BPF_HDR_START_MAC
	headerStartNet = 1   // BPF_HDR_START_NET
	// pulled is how many bytes [loadHeader] pulls into the linear part of a packet, which is enough for all its
	// headers.
	pulled     = 128
	vlanIDMask = 0xfff // the VLAN ID bits of a tag

	ARPSender     = 14
	IPv4Size      = 20
	ipv4Fragment  = 6
	ipv4Protocol  = 9
	ipv4Src       = 12 // the destination follows
	ipv6Src       = 8
	ipv6Dst       = 24
	IPv6Next      = 6
	IPv6Size      = 40
	ICMPv6        = 58
	Solicitation  = 135
	Advertisement = 136
	NDTarget      = 8
	NDSize        = 24
)

// struct bpf_fib_lookup (linux/bpf.h).
const (
	routeFamily = 0
	routeLink   = 8
	routeSrc    = 16
	routeDst    = 32
	routeEnd    = 64
)

// loadHeader copies size bytes at offset from the network header into the
// buffer, and jumps to short if the packet is too short. The BPF helper reads
// only the linear part of a packet. Some senders, such as packet sockets with a
// ring, leave the headers outside it; they are then pulled in first. Counting
// from the network header works on any link type.
func loadHeader(name string, offset int32, size int16, short string) asm.Instructions {
	return loadFrom(name, asm.Mov.Imm(asm.R2, offset), size, short)
}

// loadFrom is like loadHeader, with an instruction that writes the offset to
// R2.
func loadFrom(name string, offset asm.Instruction, size int16, short string) asm.Instructions {
	copied := loadBytes(offset, size, headerStartNet)
	return slices.Concat(copied,
		asm.Instructions{
			asm.JEq.Imm(asm.R0, 0, name),
			asm.Mov.Reg(asm.R1, skb),
			asm.LoadMem(asm.R2, skb, offsetLen, asm.Word),
			asm.JLE.Imm(asm.R2, pulled, name+"_pull"),
			asm.Mov.Imm(asm.R2, pulled),
			asm.FnSkbPullData.Call().WithSymbol(name + "_pull"),
		},
		copied,
		section(name, asm.Instructions{asm.JNE.Imm(asm.R0, 0, short)}),
	)
}

// loadBytes copies size bytes of the packet into the buffer. The instruction
// offset writes their position relative to the header start to R2. On success
// R0 is 0; otherwise the buffer is cleared.
func loadBytes(offset asm.Instruction, size int16, start int32) asm.Instructions {
	return asm.Instructions{
		asm.Mov.Reg(asm.R1, skb),
		offset,
		asm.Mov.Reg(asm.R3, asm.RFP),
		asm.Add.Imm(asm.R3, buffer),
		asm.Mov.Imm(asm.R4, int32(size)),
		asm.Mov.Imm(asm.R5, start),
		fills(asm.FnSkbLoadBytesRelative.Call(), buffer, size),
	}
}

// section gives the first instruction of code a label, as a target for jumps.
func section(name string, code asm.Instructions) asm.Instructions {
	code[0] = code[0].WithSymbol(name)
	return code
}

// Exit ends a program with a verdict.
func Exit(verdict netlink.TcAct) asm.Instructions {
	return asm.Instructions{asm.Mov.Imm(asm.R0, int32(verdict)), asm.Return()}
}

// discard drops the packet and counts it.
func discard(page int) asm.Instructions {
	return append(asm.Instructions{
		asm.LoadMapValue(asm.R1, page, uint32(pageDropped)),
		asm.Mov.Imm(asm.R2, 1),
		asm.StoreXAdd(asm.R1, asm.R2, asm.DWord),
	}, Exit(Drop)...)
}

// otherwise ends a section whose comparisons have not matched, by passing the packet.
func otherwise() asm.Instructions {
	return asm.Instructions{asm.Ja.Label("pass")}
}

// ethertype returns a protocol as __sk_buff.protocol shows the protocol: in network byte order.
func ethertype(protocol uint16) int32 {
	return int32(binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, protocol)))
}
