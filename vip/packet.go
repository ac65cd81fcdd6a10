package vip

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/cilium/ebpf/asm"
	"github.com/vishvananda/netlink"
)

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
	pulled         = 128
	vlanIDMask     = 0xfff // the VLAN ID bits of a tag

	arpSender          = 14
	ipv4Size           = 20
	ipv4Fragment       = 6
	ipv4Protocol       = 9
	ipv4Src            = 12 // the destination follows
	ipv6Src, ipv6Dst   = 8, 24
	ipv6Next, ipv6Size = 6, 40
	icmpv6             = 58
	solicitation       = 135
	advertisement      = 136
	ndTarget, ndSize   = 8, 24
)

// struct bpf_fib_lookup (linux/bpf.h).
const (
	routeFamily, routeLink       = 0, 8
	routeSrc, routeDst, routeEnd = 16, 32, 64
)

// match4 jumps to hit if the register [regIPv4] equals any of the IPv4 addresses.
func match4(addrs []netip.Addr, hit string) asm.Instructions {
	var values []uint32
	for _, addr := range addrs {
		if addr.Is4() {
			values = append(values, binary.NativeEndian.Uint32(addr.AsSlice()))
		}
	}
	return matchWord(regIPv4, values, hit)
}

// matchWord jumps to hit if the lower 32 bits of r are any of the values.
func matchWord(r asm.Register, values []uint32, hit string) asm.Instructions {
	return search(r, slices.Compact(slices.Sorted(slices.Values(values))), hit)
}

// search is matchWord for sorted values, as a binary search. Its inner jumps are relative, so
// nothing may be inserted into the code.
func search(r asm.Register, sorted []uint32, hit string) asm.Instructions {
	const linear = 8
	if len(sorted) <= linear {
		var code asm.Instructions
		for _, v := range sorted {
			code = append(code, asm.JEq.Imm32(r, int32(v), hit)) //nolint:gosec // the same bits
		}
		return code
	}
	half := len(sorted) / 2
	lower, upper := search(r, sorted[:half], hit), search(r, sorted[half:], hit)
	return slices.Concat(
		asm.Instructions{skipping(asm.JGE.Imm32(r, int32(sorted[half]), ""), len(lower)+1)}, //nolint:gosec // the same bits
		lower,
		asm.Instructions{skipping(asm.Ja.Label(""), len(upper))},
		upper,
	)
}

// skipping makes a jump skip the next n instructions.
func skipping(jump asm.Instruction, n int) asm.Instruction {
	jump.Offset = int16(n) //nolint:gosec // a group has far fewer addresses
	return jump
}

// match6 jumps to hit if the 16 bytes at offset of the buffer are any of the IPv6 addresses.
func match6(offset int16, addrs []netip.Addr, hit string) asm.Instructions {
	return match16(buffer+offset, slices.DeleteFunc(slices.Clone(addrs), netip.Addr.Is4), hit)
}

// match16 jumps to hit if the 16 bytes at offset from the frame pointer are any of the addresses.
// An IPv4 address is written as an IPv6 address (RFC 4291 §2.5.5.2).
func match16(offset int16, addrs []netip.Addr, hit string) asm.Instructions {
	code := asm.Instructions{
		asm.LoadMem(asm.R3, asm.RFP, offset, asm.DWord),
		asm.LoadMem(asm.R4, asm.RFP, offset+8, asm.DWord),
	}
	for _, addr := range addrs {
		b := addr.As16()
		code = append(code,
			asm.LoadImm(asm.R1, int64(binary.NativeEndian.Uint64(b[:8])), asm.DWord), //nolint:gosec // the same bits
			asm.Xor.Reg(asm.R1, asm.R3),
			asm.LoadImm(asm.R2, int64(binary.NativeEndian.Uint64(b[8:])), asm.DWord), //nolint:gosec // the same bits
			asm.Xor.Reg(asm.R2, asm.R4),
			asm.Or.Reg(asm.R1, asm.R2),
			asm.JEq.Imm(asm.R1, 0, hit),
		)
	}
	return code
}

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

func section(name string, code asm.Instructions) asm.Instructions {
	code[0] = code[0].WithSymbol(name)
	return code
}

func exit(verdict netlink.TcAct) asm.Instructions {
	return asm.Instructions{asm.Mov.Imm(asm.R0, int32(verdict)), asm.Return()}
}

// discard drops the packet and counts it.
func discard(page int) asm.Instructions {
	return append(asm.Instructions{
		asm.LoadMapValue(asm.R1, page, uint32(pageDropped)),
		asm.Mov.Imm(asm.R2, 1),
		asm.StoreXAdd(asm.R1, asm.R2, asm.DWord),
	}, exit(drop)...)
}

func otherwise() asm.Instructions {
	return asm.Instructions{asm.Ja.Label("pass")}
}

// ethertype returns a protocol as __sk_buff.protocol shows the protocol: in network byte order.
func ethertype(protocol uint16) int32 {
	return int32(binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, protocol)))
}

func addresses(cfg Config) []netip.Addr {
	var addrs []netip.Addr
	for _, a := range cfg.Addresses {
		addrs = append(addrs, a.Prefix.Addr())
	}
	return addrs
}

// among returns a set membership test for addrs.
func among(addrs []netip.Addr) func(netip.Addr) bool {
	known := make(map[netip.Addr]bool, len(addrs))
	for _, a := range addrs {
		known[a] = true
	}
	return func(a netip.Addr) bool { return known[a] }
}
