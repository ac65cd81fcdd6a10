package bpf

import (
	"cmp"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"

	"github.com/cilium/ebpf/asm"
)

// This file generates the code that tests whether an address is a VIP. The VIPs are constants in the program, and are
// compared in a binary search, so that a packet costs few instructions even with a thousand of them. Each function
// returns code that jumps to the label hit on a match, and otherwise falls through.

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
	return matchAny(compare32(r), values, hit)
}

// match6 jumps to hit if the 16 bytes at offset of the buffer are any of the IPv6 addresses.
func match6(offset int16, addrs []netip.Addr, hit string) asm.Instructions {
	return match16(buffer+offset, slices.DeleteFunc(slices.Clone(addrs), netip.Addr.Is4), hit)
}

// match16 jumps to hit if the 16 bytes at offset from the frame pointer are any of the addresses.
// An IPv4 address is written as an IPv6 address (RFC 4291 §2.5.5.2). It searches for the first half,
// and then for the second among the addresses with that first half. It overwrites R1, R3 and R4.
func match16(offset int16, addrs []netip.Addr, hit string) asm.Instructions {
	seconds := make(map[uint64][]uint64) // by first half
	for _, addr := range addrs {
		b := addr.As16()
		first := binary.NativeEndian.Uint64(b[:8])
		seconds[first] = append(seconds[first], binary.NativeEndian.Uint64(b[8:]))
	}
	compareFirst := compare64(asm.R3)
	compareSecond := compare64(asm.R4)
	return append(asm.Instructions{
		asm.LoadMem(asm.R3, asm.RFP, offset, asm.DWord),
		asm.LoadMem(asm.R4, asm.RFP, offset+8, asm.DWord),
	}, search(compareFirst, slices.Sorted(maps.Keys(seconds)), func(first uint64) asm.Instructions {
		return skipping(compareFirst(asm.JNE, first, ""), matchAny(compareSecond, seconds[first], hit))
	})...)
}

// comparison returns code that compares a register with a key, and ends in a jump to the label.
type comparison[K cmp.Ordered] func(op asm.JumpOp, key K, label string) asm.Instructions

// compare32 compares the lower 32 bits of r.
func compare32(r asm.Register) comparison[uint32] {
	return func(op asm.JumpOp, key uint32, label string) asm.Instructions {
		return asm.Instructions{op.Imm32(r, int32(key), label)} //nolint:gosec // the same bits
	}
}

// compare64 compares all bits of r. The code overwrites R1.
func compare64(r asm.Register) comparison[uint64] {
	return func(op asm.JumpOp, key uint64, label string) asm.Instructions {
		return asm.Instructions{asm.LoadImm(asm.R1, int64(key), asm.DWord), op.Reg(r, asm.R1, label)} //nolint:gosec // the same bits
	}
}

// matchAny jumps to hit if the compared register equals any of the keys.
func matchAny[K cmp.Ordered](compare comparison[K], keys []K, hit string) asm.Instructions {
	return search(compare, slices.Compact(slices.Sorted(slices.Values(keys))), func(key K) asm.Instructions {
		return compare(asm.JEq, key, hit)
	})
}

// search is a binary search that narrows the sorted keys down to a few, and then runs the code that
// try returns for each of those. Its inner jumps are relative, so nothing may be inserted into the
// code.
func search[K cmp.Ordered](compare comparison[K], sorted []K, try func(key K) asm.Instructions) asm.Instructions {
	const linear = 8
	if len(sorted) <= linear {
		var code asm.Instructions
		for _, key := range sorted {
			code = append(code, try(key)...)
		}
		return code
	}
	half := len(sorted) / 2
	upper := skipping(asm.Instructions{asm.Ja.Label("")}, search(compare, sorted[half:], try))
	lower := append(search(compare, sorted[:half], try), upper[0]) // ends in the jump over the upper half
	return append(skipping(compare(asm.JGE, sorted[half], ""), lower), upper[1:]...)
}

// skipping joins two pieces of code, so that the jump at the end of the first skips the second.
func skipping(jump, code asm.Instructions) asm.Instructions {
	jump[len(jump)-1].Offset = int16(code.Size() / asm.InstructionSize) //nolint:gosec // Load refuses longer code
	return slices.Concat(jump, code)
}
