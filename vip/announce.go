package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// Announce tells the neighbours on the link of each address that the address is now at this host.
// It does nothing unless cfg.Announce is set.
//
// For IPv4, Announce broadcasts a gratuitous ARP request (RFC 5227 §3) and the same as a reply (RFC
// 5944 §4.6), since some switches and hosts heed only the request or only the reply. For IPv6,
// Announce sends an unsolicited neighbour advertisement to all nodes (RFC 4861 §7.2.6). Announce
// skips links without such neighbours: loopback, links without ARP, links with other than Ethernet
// addresses. So an address on lo is never announced. If neighbours must learn the address,
// configure the address on the link of the neighbours.
//
// Announce needs CAP_NET_RAW. Call Announce while the gate is open: a closed gate drops
// announcements (ENOBUFS).
func (b *Binder) Announce() error { return b.AnnounceOnly(b.Config().Addresses) }

// AnnounceOnly is Announce for some of the addresses.
func (b *Binder) AnnounceOnly(some []Address) error {
	if !b.Config().Announce {
		return nil
	}
	all, err := segments(some)
	if err != nil {
		return fmt.Errorf("announce the addresses: %w", explainNetlink(err))
	}
	var problems []error
	for _, s := range all {
		told, err := s.announce()
		if err != nil {
			problems = append(problems, fmt.Errorf("announce the addresses on %s: %w", s.link, explainNetlink(err)))
		}
		b.announced.Add(told)
	}
	return errors.Join(problems...)
}

// Announced returns how often an address was announced.
func (b *Binder) Announced() uint64 { return b.announced.Load() }

// announce returns how many addresses it has announced.
func (s *segment) announce() (told uint64, err error) {
	conn, err := s.listen(bpf.RetConstant{Val: 0}) // receives nothing
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if s.is6 {
		return s.tell(conn, net.HardwareAddr{0x33, 0x33, 0, 0, 0, 1}, func(mac [6]byte, ip netip.Addr) []byte { return unsolicitedNA(mac, ip, s.router) })
	}
	// All requests go before all replies: so most neighbours need not wait for a second packet about each
	// of many addresses, and what a full queue drops is not both packets about an address.
	for _, operation := range []byte{arpRequest, arpReply} {
		told, err = s.tell(conn, broadcast(), func(mac [6]byte, ip netip.Addr) []byte { return gratuitousARP(operation, mac, ip) })
		if err != nil {
			break
		}
	}
	return told, err
}

// tell sends a packet about each address, and returns how many it has sent.
func (s *segment) tell(conn *packet.Conn, to net.HardwareAddr, about func(mac [6]byte, ip netip.Addr) []byte) (told uint64, err error) {
	for _, ip := range s.addrs {
		if _, err := conn.WriteTo(about(s.mac, ip), &packet.Addr{HardwareAddr: to}); err != nil {
			return told, fmt.Errorf("%s: %w", ip, err)
		}
		told++
	}
	return told, nil
}

func broadcast() net.HardwareAddr { return net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff} }

// ARP operations (RFC 826).
const (
	arpRequest = 1
	arpReply   = 2
)

// gratuitousARP says that ip is at mac. Sender and target are both ip. In a reply both hardware
// addresses are mac (RFC 5944 §4.6); in a request the hardware address of the target is zero (RFC
// 5227 §3).
func gratuitousARP(operation byte, mac [6]byte, ip netip.Addr) []byte {
	var target [6]byte
	if operation == arpReply {
		target = mac
	}
	return arp(operation, mac, ip, target, ip)
}

// arp returns an ARP packet for Ethernet and IPv4.
func arp(operation byte, senderMAC [6]byte, sender netip.Addr, targetMAC [6]byte, target netip.Addr) []byte {
	header := []byte{0, 1, unix.ETH_P_IP >> 8, unix.ETH_P_IP & 0xff, 6, 4, 0, operation}
	return slices.Concat(header, senderMAC[:], sender.AsSlice(), targetMAC[:], target.AsSlice())
}

// unsolicitedNA returns an IPv6 packet from ip to all nodes. The packet says that ip is at mac, and
// overrides what the neighbours knew before. Without the Router flag, they delete their default routes
// through ip (RFC 4861 §7.2.5).
func unsolicitedNA(mac [6]byte, ip netip.Addr, router bool) []byte {
	const routerFlag, override, targetLinkLayerAddress = 0x80, 0x20, 2
	flags := byte(override)
	if router {
		flags |= routerFlag
	}
	return neighbourDiscovery(ip, netip.IPv6LinkLocalAllNodes(), slices.Concat(
		[]byte{advertisement, 0, 0, 0, flags, 0, 0, 0}, ip.AsSlice(),
		[]byte{targetLinkLayerAddress, 1}, mac[:],
	))
}

// neighbourDiscovery returns an IPv6 packet with an ICMPv6 message of less than 256 bytes. It
// writes the checksum into the message.
func neighbourDiscovery(from, to netip.Addr, message []byte) []byte {
	length := byte(len(message)) //nolint:gosec // see above
	// The checksum covers a pseudo-header: addresses, length, next header (RFC 8200 §8.1).
	pseudo := slices.Concat(from.AsSlice(), to.AsSlice(), []byte{0, 0, 0, length, 0, 0, 0, icmpv6})
	binary.BigEndian.PutUint16(message[2:], checksum(slices.Concat(pseudo, message)))
	header := []byte{0x60, 0, 0, 0, 0, length, icmpv6, 255}
	return slices.Concat(header, from.AsSlice(), to.AsSlice(), message)
}

// checksum returns the internet checksum (RFC 1071) of an even number of bytes.
func checksum(b []byte) uint16 {
	var sum uint32
	for i := 0; i < len(b); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(b[i:]))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
