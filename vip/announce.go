package vip

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/lan"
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
	// All requests precede the replies. Most neighbours then learn each of many addresses
	// from the first round, and a full queue does not drop both packets for one address.
	return cmp.Or(b.SendAnnouncements(some, false), b.SendAnnouncements(some, true))
}

// SendAnnouncements is one half of AnnounceOnly, for a caller that paces the packets. It sends either the ARP
// requests and neighbour advertisements, or the ARP replies. It continues after an error.
func (b *Binder) SendAnnouncements(some []Address, replies bool) error {
	if !b.Config().Announce {
		return nil
	}
	all, err := segments(some)
	if err != nil || len(all) == 0 {
		return wrapAnnounce(err)
	}
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0) // receives nothing
	if err != nil {
		return wrapAnnounce(err)
	}
	defer func() { go unix.Close(socket) }() // takes milliseconds, see [segment]; nothing is buffered
	timeout := unix.NsecToTimeval(sendTimeout.Nanoseconds())
	if err := unix.SetsockoptTimeval(socket, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &timeout); err != nil {
		return wrapAnnounce(err)
	}
	var problems []error
	for _, s := range all {
		sent, err := s.announce(socket, replies)
		if err != nil {
			problems = append(problems, fmt.Errorf("announce the VIPs on %s: %d of %d failed, first %w", s.link, len(s.addrs)-sent, len(s.addrs), explainNetlink(err)))
		}
		if !replies {
			b.announced.Add(uint64(sent)) //nolint:gosec // not negative
		}
	}
	return errors.Join(problems...)
}

// sendTimeout is how long an announcement waits for an interface that does not transmit.
const sendTimeout = 200 * time.Millisecond

func wrapAnnounce(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("announce the VIPs: %w", explainNetlink(err))
}

// Announced returns the total number of address announcements.
func (b *Binder) Announced() uint64 { return b.announced.Load() }

// announce sends one packet per address. It returns how many it sent, and the first error.
func (s *segment) announce(socket int, replies bool) (sent int, failed error) {
	protocol := uint16(unix.ETH_P_ARP)
	mac := lan.Broadcast()
	operation := byte(lan.ARPRequest)
	switch {
	case s.is6 && replies:
		return 0, nil
	case s.is6:
		protocol = unix.ETH_P_IPV6
		mac = net.HardwareAddr{0x33, 0x33, 0, 0, 0, 1}
	case replies:
		operation = lan.ARPReply
	}
	to := &unix.SockaddrLinklayer{Protocol: binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, protocol)), Ifindex: s.index, Halen: 6}
	copy(to.Addr[:], mac)
	flags := 0
	for _, ip := range s.addrs {
		payload := gratuitousARP(operation, s.mac, ip)
		if s.is6 {
			payload = unsolicitedNA(s.mac, ip, s.router)
		}
		err := unix.Sendto(socket, payload, flags, to)
		if err == nil {
			sent++
			continue
		}
		flags = unix.MSG_DONTWAIT // one timeout is enough
		failed = cmp.Or(failed, fmt.Errorf("%s: %w", ip, err))
	}
	return sent, failed
}

// gratuitousARP returns an ARP packet that maps ip to mac. Sender and target
// are both ip. In a reply, both MAC addresses are mac (RFC 5944 §4.6); in a
// request, the target's is zero (RFC 5227 §3).
func gratuitousARP(operation byte, mac [6]byte, ip netip.Addr) []byte {
	var target [6]byte
	if operation == lan.ARPReply {
		target = mac
	}
	return lan.ARP(operation, mac, ip, target, ip)
}

// unsolicitedNA returns a neighbour advertisement from ip to all nodes that
// maps ip to mac, with the Override flag. Without the Router flag, neighbours
// delete their default routes through ip (RFC 4861 §7.2.5).
func unsolicitedNA(mac [6]byte, ip netip.Addr, router bool) []byte {
	const (
		routerFlag             = 0x80
		override               = 0x20
		targetLinkLayerAddress = 2
	)
	flags := byte(override)
	if router {
		flags |= routerFlag
	}
	return lan.NeighbourDiscovery(ip, netip.IPv6LinkLocalAllNodes(), slices.Concat(
		[]byte{advertisement, 0, 0, 0, flags, 0, 0, 0}, ip.AsSlice(),
		[]byte{targetLinkLayerAddress, 1}, mac[:],
	))
}
