package lan

import (
	"encoding/binary"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// This file sends ICMP echo requests, as ping(8) does (RFC 792, RFC 4443), to find MTU black holes and measure round-trip
// times. It can tell nothing about the path to a host that drops them. It needs CAP_NET_RAW, and acts on the network
// namespace of the calling thread.

// Ping asks whether a machine answers for a VIP at the IP level, which unlike ARP passes through its firewall. The packets
// go straight to its hardware address, so no cache can send them elsewhere.
type Ping struct {
	Link   string
	Target netip.Addr
	To     net.HardwareAddr
	// Port gets a TCP SYN, except that [Echo] stands for an ICMP echo request. A reset is an answer too. The server
	// sees no connection, since this host's kernel resets what it has not opened.
	Port uint16
}

// Echo is in place of a port for an echo request.
const Echo = 0

// Offsets, sizes and values in IP packets.
const (
	ipv4Protocol    = 9
	ipv4Source      = 12
	ipv4Destination = 16
	ipv4Size        = 20
	ipv6Source      = 8
	ipv6Destination = 24

	echoReply4   = 0
	echoRequest4 = 8
	echoRequest6 = 128
	echoReply6   = 129
	echoID       = 4

	hopLimit       = 64
	tcpDestination = 2
	tcpFlags       = 13
	tcpSYN         = 2
	tcpACK         = 16
	// firstFreePort is above the ports that Linux gives to connections by default.
	firstFreePort = 61000
)

// ipProtocol returns the Ethernet protocol of a family.
func ipProtocol(is6 bool) int {
	if is6 {
		return unix.ETH_P_IPV6
	}
	return unix.ETH_P_IP
}

// Ping implements [Network]. A host that cannot send gets no answer.
func (Linux) Ping(p Ping) bool {
	link, err := ethernet(p.Link)
	if err != nil {
		return false
	}
	x := exchange{own: Source(link.Index, []netip.Addr{p.Target}), target: p.Target}
	x.id = firstFreePort + rand.N[uint16](1<<12)
	if !x.own.IsValid() {
		return false
	}
	fromTarget := slices.Concat(ifAddress(sourceAt(p.Target.Is6()), []netip.Addr{p.Target}, take), []bpf.Instruction{verdict(leave)})
	conn, err := listenFor(ipProtocol(p.Target.Is6()), link.Index, fromTarget)
	if err != nil {
		return false
	}
	defer func() { go conn.Close() }()            // that takes an RCU grace period; nothing is buffered
	_ = conn.SetDeadline(time.Now().Add(Timeout)) // can't fail on an open socket
	if _, err := conn.WriteTo(x.request(p.Port), &packet.Addr{HardwareAddr: p.To}); err != nil {
		return false
	}
	_, err = receive(conn, func(reply []byte, from net.HardwareAddr) bool { return x.isReply(reply) && slices.Equal(from, p.To) })
	return err == nil
}

// exchange is one [Ping] on the wire.
type exchange struct {
	own, target netip.Addr
	id          uint16 // of the echo request, and the source port of a SYN
}

// request returns the IP packet for [Ping.Port].
func (x exchange) request(port uint16) []byte {
	id := binary.BigEndian.AppendUint16(nil, x.id)
	switch {
	case port != Echo:
		ports := binary.BigEndian.AppendUint16(id, port)
		const headerWords = 5
		const window = 4 // in units of 256 bytes
		rest := []byte{8: headerWords << 4, 9: tcpSYN, 10: window, 15: 0}
		return x.packet(unix.IPPROTO_TCP, slices.Concat(ports, rest), 16)
	case x.target.Is6():
		return x.packet(unix.IPPROTO_ICMPV6, slices.Concat([]byte{echoRequest6, 0, 0, 0}, id, []byte{0, 0}), 2)
	}
	return x.packet(unix.IPPROTO_ICMP, slices.Concat([]byte{echoRequest4, 0, 0, 0}, id, []byte{0, 0}), 2)
}

// packet puts an IP header before a short message, and writes the message's checksum at an offset.
func (x exchange) packet(protocol byte, message []byte, checksumAt int) []byte {
	length := byte(len(message)) //nolint:gosec // see above
	addresses := slices.Concat(x.own.AsSlice(), x.target.AsSlice())
	summed := message
	if protocol != unix.IPPROTO_ICMP { // the pseudo-headers of both families have this sum
		summed = slices.Concat(addresses, []byte{0, protocol, 0, length}, message)
	}
	binary.BigEndian.PutUint16(message[checksumAt:], Checksum(summed))
	if x.target.Is6() {
		return slices.Concat([]byte{0x60, 0, 0, 0, 0, length, protocol, hopLimit}, addresses, message)
	}
	header := slices.Concat([]byte{0x45, 0, 0, ipv4Size + length, 0, 0, 0, 0, hopLimit, protocol, 0, 0}, addresses)
	binary.BigEndian.PutUint16(header[10:], Checksum(header))
	return slices.Concat(header, message)
}

// isReply reports whether a packet from the target answers the request. An ICMP error does not: a firewall that rejects
// everything sends those too.
func (x exchange) isReply(reply []byte) bool {
	switch protocol, message := payload(reply, x.target.Is6()); protocol {
	case unix.IPPROTO_TCP:
		return binary.BigEndian.Uint16(message[2:]) == x.id
	case unix.IPPROTO_ICMP:
		return message[0] == echoReply4 && binary.BigEndian.Uint16(message[4:]) == x.id
	case unix.IPPROTO_ICMPV6:
		return message[0] == echoReply6 && binary.BigEndian.Uint16(message[4:]) == x.id
	}
	return false
}

// payload returns what follows the header of an IP packet, which is at least eight bytes. The protocol is 0 for a
// packet that is shorter, or has options.
func payload(ip []byte, is6 bool) (protocol byte, message []byte) {
	const shortest = 8
	const plainIPv4 = 0x45
	switch {
	case is6 && len(ip) >= ipv6Size+shortest:
		return ip[ipv6Next], ip[ipv6Size:]
	case !is6 && len(ip) >= ipv4Size+shortest && ip[0] == plainIPv4:
		return ip[ipv4Protocol], ip[ipv4Size:]
	}
	return 0, nil
}

// Listeners implements [Network].
func (Linux) Listeners() []netstate.Listener {
	all, _ := netstate.Listeners()
	return all
}
