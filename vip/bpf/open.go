package bpf

import (
	"slices"

	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"
)

// This file generates what an open gate does with a VIP's packet. It passes all but two kinds, and neither concerns
// safety. Just before the VIPs move, it drops incoming SYNs, so that the client's retransmission reaches the next
// holder. With [Config.Quiet], it drops the RST for a port on which nothing listens yet.

// TCP headers (RFC 9293 §3.1).
const (
	TCPSize     = 20
	tcpSequence = 4
	tcpFlags    = 13

	synOnly   = 0x02 // the flag SYN
	synAndAck = 0x12 // the mask of SYN and ACK
	resetAck  = 0x14 // the flags RST and ACK
)

// assembleOpen handles a VIP's packet while the gate is open.
func assembleOpen(d Direction, cfg Config, page int) asm.Instructions {
	switch {
	case d == Ingress:
		return assembleDropSYN(page)
	case cfg.Quiet:
		return assembleDropRST()
	}
	return section("open", otherwise())
}

// assembleDropSYN drops a SYN while [Page.NoNew] is set.
func assembleDropSYN(page int) asm.Instructions {
	return slices.Concat(
		section("open", asm.Instructions{
			asm.LoadMapValue(asm.R1, page, uint32(pageNoNew)),
			asm.LoadMem(asm.R0, asm.R1, 0, asm.Word),
			asm.JEq.Imm(asm.R0, 0, "pass"),
		}),
		onTCP(func(header int16) asm.Instructions {
			return asm.Instructions{
				asm.LoadMem(asm.R0, asm.RFP, buffer+header+tcpFlags, asm.Byte),
				asm.And.Imm(asm.R0, synAndAck),
				asm.JEq.Imm(asm.R0, synOnly, "drop"),
				asm.Ja.Label("pass"),
			}
		}),
	)
}

// assembleDropRST drops the RST with which the kernel refuses a SYN to a closed
// port. Only that RST has the ACK flag and sequence number 0 (RFC 9293
// §3.10.7.1), so resets of established connections pass. Local clients still
// get it, since they may be waiting for the service.
func assembleDropRST() asm.Instructions {
	return slices.Concat(
		section("open", asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetLink, asm.Word),
			asm.JEq.Imm(asm.R0, loopback, "pass"),
		}),
		onTCP(func(header int16) asm.Instructions {
			return asm.Instructions{
				asm.LoadMem(asm.R0, asm.RFP, buffer+header+tcpFlags, asm.Byte),
				asm.JNE.Imm(asm.R0, resetAck, "pass"),
				asm.LoadMem(asm.R0, asm.RFP, buffer+header+tcpSequence, asm.Word),
				asm.JEq.Imm(asm.R0, 0, "drop"),
				asm.Ja.Label("pass"),
			}
		}),
	)
}

// onTCP runs the code from decide on TCP packets and passes all others. The TCP
// header is in the buffer at the offset given to decide. Packets with IP
// options or extension headers pass: the kernel adds none to a RST, and clients
// add none to a SYN.
func onTCP(decide func(header int16) asm.Instructions) asm.Instructions {
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JEq.Imm(asm.R0, ethertype(unix.ETH_P_IPV6), "open6"),
			asm.JNE.Imm(asm.R0, ethertype(unix.ETH_P_IP), "pass"),
		},
		loadHeader("tcp4", 0, IPv4Size+TCPSize, "pass"),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer, asm.Byte),
			asm.JNE.Imm(asm.R0, 0x45, "pass"),
			asm.LoadMem(asm.R0, asm.RFP, buffer+ipv4Protocol, asm.Byte),
			asm.JNE.Imm(asm.R0, unix.IPPROTO_TCP, "pass"),
		},
		decide(IPv4Size),
		section("open6", loadHeader("tcp6", 0, IPv6Size+TCPSize, "pass")),
		asm.Instructions{
			asm.LoadMem(asm.R0, asm.RFP, buffer+IPv6Next, asm.Byte),
			asm.JNE.Imm(asm.R0, unix.IPPROTO_TCP, "pass"),
		},
		decide(IPv6Size),
	)
}
