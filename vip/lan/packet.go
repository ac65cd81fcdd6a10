// Package lan asks the machines on an Ethernet link for their addresses, with ARP and neighbour discovery, and finds out
// whether a VIP's holder also answers above that level.
//
// It asks like any host: from an own address. A request without a sender is duplicate address detection. Anti-spoofing
// filters drop that, and a machine that is checking the same address gives it up.
package lan

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// ARP operations (RFC 826).
const (
	ARPRequest = 1
	ARPReply   = 2
)

// Offsets, sizes and values in packets that begin with the ARP or IPv6 header.
const (
	arpOperation = 6
	arpSender    = 14
	arpTargetMAC = 18
	arpTarget    = 24
	arpSize      = 28

	ipv6Next  = 6
	ipv6Size  = 40
	ndFlags   = ipv6Size + 4
	ndTarget  = ipv6Size + 8
	ndOptions = ndTarget + 16

	solicitation  = 135
	advertisement = 136
	flagSolicited = 0x40 // of an advertisement

	optionSourceMAC = 1
	optionNonce     = 14 // RFC 3971 §5.3.2
)

// Broadcast returns the hardware address of all machines.
func Broadcast() net.HardwareAddr { return net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff} }

// Request is an ARP request or a neighbour solicitation.
type Request struct {
	MAC    [6]byte    // of the sender
	From   netip.Addr // the zero value makes it duplicate address detection
	Target netip.Addr
	Offer  *Offer // nil for an ordinary request
	Mark   Mark   // empty for an ordinary request and for an offer
}

// Destination returns the hardware address at which any owner of the target listens.
func (r Request) Destination() net.HardwareAddr {
	if r.Target.Is4() {
		return Broadcast()
	}
	group := r.group().As16()
	return net.HardwareAddr{0x33, 0x33, group[12], group[13], group[14], group[15]} // RFC 2464 §7
}

// group returns the multicast address to which a solicitation goes.
func (r Request) group() netip.Addr {
	if r.Mark == Bid { // a host that does not have the target yet has not joined its group
		return netip.IPv6LinkLocalAllNodes()
	}
	last := r.Target.As16()
	return netip.AddrFrom16([16]byte{0xff, 2, 11: 1, 12: 0xff, 13: last[13], 14: last[14], 15: last[15]}) // RFC 4291 §2.7.1
}

// Packet returns the request without an Ethernet header.
func (r Request) Packet() []byte {
	if r.Target.Is6() {
		return r.solicitation()
	}
	from := netip.IPv4Unspecified()
	if r.From.IsValid() {
		from = r.From
	}
	if r.Mark != "" {
		return ARP(ARPRequest, r.MAC, from, [6]byte([]byte(r.Mark)), r.Target)
	}
	if r.Offer == nil {
		return ARP(ARPRequest, r.MAC, from, [6]byte{}, r.Target)
	}
	request := ARP(ARPRequest, r.MAC, from, [6]byte([]byte(offerMark)), r.Target)
	return append(request, r.Offer.details()...)
}

// solicitation follows RFC 4861 §4.3.
func (r Request) solicitation() []byte {
	message := slices.Concat([]byte{solicitation, 0, 0, 0, 0, 0, 0, 0}, r.Target.AsSlice())
	from := netip.IPv6Unspecified()
	if r.From.IsValid() {
		from = r.From
		message = slices.Concat(message, []byte{optionSourceMAC, 1}, r.MAC[:])
	}
	if r.Mark != "" {
		message = slices.Concat(message, []byte{optionNonce, 1}, []byte(r.Mark))
	}
	if r.Offer != nil {
		message = slices.Concat(message, []byte{optionNonce, 2}, r.Offer.details(), []byte(offerMark))
	}
	return NeighbourDiscovery(from, r.group(), message)
}

// ARP returns an ARP packet for Ethernet and IPv4.
func ARP(operation byte, senderMAC [6]byte, sender netip.Addr, targetMAC [6]byte, target netip.Addr) []byte {
	header := []byte{0, 1, unix.ETH_P_IP >> 8, unix.ETH_P_IP & 0xff, 6, 4, 0, operation}
	return slices.Concat(header, senderMAC[:], sender.AsSlice(), targetMAC[:], target.AsSlice())
}

// NeighbourDiscovery returns an IPv6 packet with an ICMPv6 message of less than 256 bytes. It
// writes the checksum into the message.
func NeighbourDiscovery(from, to netip.Addr, message []byte) []byte {
	length := byte(len(message)) //nolint:gosec // see above
	// The checksum covers a pseudo-header: addresses, length, next header (RFC 8200 §8.1).
	pseudo := slices.Concat(from.AsSlice(), to.AsSlice(), []byte{0, 0, 0, length, 0, 0, 0, unix.IPPROTO_ICMPV6})
	binary.BigEndian.PutUint16(message[2:], Checksum(slices.Concat(pseudo, message)))
	header := []byte{0x60, 0, 0, 0, 0, length, unix.IPPROTO_ICMPV6, 255}
	return slices.Concat(header, from.AsSlice(), to.AsSlice(), message)
}

// Checksum returns the internet checksum (RFC 1071) of an even number of bytes.
func Checksum(b []byte) uint16 {
	var sum uint32
	for i := 0; i < len(b); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(b[i:]))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}

// ReplyFilter returns a socket filter for ARP replies or neighbour advertisements.
func ReplyFilter(is6 bool) []bpf.Instruction { return filter(is6, ARPReply, advertisement) }

func requestFilter(is6 bool) []bpf.Instruction { return filter(is6, ARPRequest, solicitation) }

func filter(is6 bool, operation, icmpType uint32) []bpf.Instruction {
	if !is6 {
		return []bpf.Instruction{
			bpf.LoadAbsolute{Off: arpOperation, Size: 2},
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: operation, SkipFalse: 1},
			verdict(take), verdict(leave),
		}
	}
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: ipv6Next, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: unix.IPPROTO_ICMPV6, SkipFalse: 3},
		bpf.LoadAbsolute{Off: ipv6Size, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: icmpType, SkipFalse: 1},
		verdict(take), verdict(leave),
	}
}

// Claimed returns the address that a reply to the request's sender claims, or the zero Addr.
//
// An announcement is no reply: it would pass for the answer to a request that never reached its sender, see
// [IsIntercepted]. Only the reply to a neighbour solicitation without a sender address looks like an announcement (RFC
// 4861 §7.2.4), so for such a request both count.
func (r Request) Claimed(reply []byte) netip.Addr {
	if r.Target.Is4() {
		if len(reply) < arpSize || [6]byte(reply[arpTargetMAC:]) != r.MAC {
			return netip.Addr{}
		}
		return netip.AddrFrom4([4]byte(reply[arpSender:]))
	}
	if len(reply) < ndOptions {
		return netip.Addr{}
	}
	if r.From.IsValid() && reply[ndFlags]&flagSolicited == 0 {
		return netip.Addr{}
	}
	return netip.AddrFrom16([16]byte(reply[ndTarget:]))
}
