package lan

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/net/bpf"
)

// The functions in this file return parts of socket filters for IP packets. Each part ends the filter with a verdict if
// its condition holds, and otherwise continues with the next, so none needs a long jump.

// The verdicts, as the number of bytes that the socket gets.
const (
	leave = 0
	take  = 1 << 16
)

// maxAddresses keeps a filter within the kernel's limits.
const maxAddresses = 100

func verdict(v uint32) bpf.Instruction { return bpf.RetConstant{Val: v} }

// sourceAt returns the offset of the last four bytes of a packet's source.
func sourceAt(is6 bool) uint32 {
	if is6 {
		return ipv6Source + 12
	}
	return ipv4Source
}

// destinationAt is [sourceAt] for the destination.
func destinationAt(is6 bool) uint32 {
	if is6 {
		return ipv6Destination + 12
	}
	return ipv4Destination
}

// ifAddress ends the filter if the packet has the last four bytes of one of some addresses at an offset.
func ifAddress(offset uint32, addresses []netip.Addr, v uint32) []bpf.Instruction {
	code := []bpf.Instruction{bpf.LoadAbsolute{Off: offset, Size: 4}}
	for _, ip := range addresses[:min(len(addresses), maxAddresses)] {
		bytes := ip.As16()
		code = append(code, bpf.JumpIf{Cond: bpf.JumpEqual, Val: binary.BigEndian.Uint32(bytes[12:]), SkipFalse: 1}, verdict(v))
	}
	return code
}

// leaveIf ends the filter if one of the kernel's facts about the packet compares with a value.
func leaveIf(fact bpf.Extension, test bpf.JumpTest, value uint32) []bpf.Instruction {
	return []bpf.Instruction{bpf.LoadExtension{Num: fact}, bpf.JumpIf{Cond: test, Val: value, SkipFalse: 1}, verdict(leave)}
}
