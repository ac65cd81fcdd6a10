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

// Announce tells the neighbours on each VIP's interface that the VIP is now on
// this host. It does nothing unless cfg.Announce is set.
//
// For IPv4, it broadcasts a gratuitous ARP request (RFC 5227 §3) and a reply
// (RFC 5944 §4.6), since some switches and hosts honour only one of them. For
// IPv6, it sends an unsolicited neighbour advertisement to all nodes (RFC 4861
// §7.2.6). It skips interfaces without such neighbours: loopback, NOARP and
// non-Ethernet ones. A VIP on lo is therefore never announced; if neighbours
// must learn it, configure it on their interface.
//
// Announce needs CAP_NET_RAW. Call it while the gate is open, because a closed
// gate drops announcements (ENOBUFS).
func (b *Binder) Announce() error { return b.AnnounceOnly(b.Config().Addresses) }

// AnnounceOnly is like Announce for a subset of the VIPs.
func (b *Binder) AnnounceOnly(some []Address) error {
	if !b.Config().Announce {
		return nil
	}
	all, err := segments(some)
	if err != nil {
		return fmt.Errorf("announce the VIPs: %w", explainNetlink(err))
	}
	var problems []error
	for _, s := range all {
		told, err := s.announce()
		if err != nil {
			problems = append(problems, fmt.Errorf("announce the VIPs on %s: %w", s.link, explainNetlink(err)))
		}
		b.announced.Add(told)
	}
	return errors.Join(problems...)
}

// Announced returns the total number of address announcements.
func (b *Binder) Announced() uint64 { return b.announced.Load() }

// announce announces the segment's addresses and returns their number.
func (s *segment) announce() (told uint64, err error) {
	conn, err := s.listen(bpf.RetConstant{Val: 0}) // receives nothing
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if s.is6 {
		return s.sendForEach(conn, net.HardwareAddr{0x33, 0x33, 0, 0, 0, 1}, func(mac [6]byte, ip netip.Addr) []byte { return unsolicitedNA(mac, ip, s.router) })
	}
	// Send all requests before any reply. Most neighbours then learn each of many
	// addresses from the first round, and a full queue does not drop both packets
	// for one address.
	for _, operation := range []byte{arpRequest, arpReply} {
		told, err = s.sendForEach(conn, broadcast(), func(mac [6]byte, ip netip.Addr) []byte { return gratuitousARP(operation, mac, ip) })
		if err != nil {
			break
		}
	}
	return told, err
}

// sendForEach sends one packet per address and returns how many it sent.
func (s *segment) sendForEach(conn *packet.Conn, to net.HardwareAddr, about func(mac [6]byte, ip netip.Addr) []byte) (told uint64, err error) {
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

// gratuitousARP returns an ARP packet that maps ip to mac. Sender and target
// are both ip. In a reply, both MAC addresses are mac (RFC 5944 §4.6); in a
// request, the target's is zero (RFC 5227 §3).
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

// unsolicitedNA returns a neighbour advertisement from ip to all nodes that
// maps ip to mac, with the Override flag. Without the Router flag, neighbours
// delete their default routes through ip (RFC 4861 §7.2.5).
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
