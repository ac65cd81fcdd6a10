package vip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// AwaitLinkChange blocks until ctx is done or a VIP's interface, a lower device
// or one of its ports changes, in which case it returns nil. The kernel reports
// a change when the carrier returns, the MAC address changes, a bond fails over
// or a virtual machine has migrated. Neighbours and switches may then have
// stale entries.
func (b *Binder) AwaitLinkChange(ctx context.Context) error {
	socket, err := netstate.Subscribe(nil, unix.RTNLGRP_LINK)
	if err != nil {
		return fmt.Errorf("watch the interfaces: %w", explainNetlink(err))
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })() // ends Read
	buffer := make([]byte, maxMessageSize)
	for {
		n, err := socket.Read(buffer)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, unix.ENOBUFS): // messages were lost
			return nil
		case err != nil:
			return fmt.Errorf("watch the interfaces: %w", err)
		}
		messages, _ := syscall.ParseNetlinkMessage(buffer[:n])
		carriers := carriersOf(b.Config())
		if slices.ContainsFunc(messages, func(m syscall.NetlinkMessage) bool { return concerns(m, carriers) }) {
			return nil
		}
	}
}

// carriersOf returns the indexes of the VIPs' interfaces that have neighbours,
// and of their lower devices, such as the bond under a VLAN.
func carriersOf(cfg Config) map[int]bool {
	indexes := make(map[int]bool)
	seen := make(map[string]bool)
	for _, a := range cfg.Addresses {
		if seen[a.Interface] {
			continue
		}
		seen[a.Interface] = true
		link, err := netlink.LinkByName(a.Interface)
		for err == nil && lan.HasNeighbours(link.Attrs()) && !indexes[link.Attrs().Index] {
			attrs := link.Attrs()
			indexes[attrs.Index] = true
			if attrs.ParentIndex == 0 || attrs.NetNsID >= 0 { // the parent is in another namespace
				break
			}
			link, err = netlink.LinkByIndex(attrs.ParentIndex)
		}
	}
	return indexes
}

// concerns reports whether a message is about one of the links, or about a port of one.
func concerns(m syscall.NetlinkMessage, links map[int]bool) bool {
	index, _ := linkOf(m)
	if index == 0 {
		return false
	}
	attributes := m.Data[unix.SizeofIfInfomsg:]
	if netstate.Attribute(attributes, unix.IFLA_WIRELESS) != nil { // as after each scan
		return false
	}
	master := netstate.Attribute(attributes, unix.IFLA_MASTER)
	return links[index] || (len(master) == 4 && links[int(binary.NativeEndian.Uint32(master))])
}

// AwaitClaim blocks until another host sends ARP or a neighbour advertisement
// for one of the VIPs, or ctx is done. A virtual machine that resumes from a
// pause does so until its lease expires: it answers the queued requests,
// including those of [Binder.Owners].
func (b *Binder) AwaitClaim(ctx context.Context) (Owner, error) {
	all, err := segments(b.Config().Addresses)
	if err != nil {
		return Owner{}, fmt.Errorf("listen for other owners: %w", explainNetlink(err))
	}
	own, err := hardwareAddresses()
	if err != nil {
		return Owner{}, fmt.Errorf("listen for other owners: %w", explainNetlink(err))
	}
	heard := make(chan Owner, len(all))
	for _, s := range all {
		conn, err := s.listen(s.arpClaims()...)
		if err != nil {
			return Owner{}, fmt.Errorf("listen for other owners on %s: %w", s.link, explainNetlink(err))
		}
		defer conn.Close() // ends awaitClaim
		go s.awaitClaim(conn, own, heard)
	}
	select {
	case owner := <-heard:
		return owner, nil
	case <-ctx.Done():
		return Owner{}, ctx.Err()
	}
}

// maxFiltered is how many addresses a socket filter compares. With more, they
// are compared in user space.
const maxFiltered = 200

// arpClaims returns a socket filter for the packets in which a host may claim an address of the segment. It
// compares the last four bytes of the address.
func (s *segment) arpClaims() []bpf.Instruction {
	take := bpf.RetConstant{Val: 256}
	leave := bpf.RetConstant{Val: 0}
	filter := []bpf.Instruction{bpf.LoadAbsolute{Off: arpSender, Size: 4}}
	if s.is6 {
		filter = []bpf.Instruction{
			bpf.LoadAbsolute{Off: ipv6Next, Size: 1},
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: icmpv6, SkipFalse: 2},
			bpf.LoadAbsolute{Off: ipv6Size, Size: 1},
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: advertisement, SkipTrue: 1},
			leave,
			bpf.LoadAbsolute{Off: ipv6Size + ndSize - 4, Size: 4},
		}
	}
	if len(s.addrs) > maxFiltered {
		return append(filter, take)
	}
	for _, ip := range s.addrs {
		bytes := ip.As16()
		filter = append(filter, bpf.JumpIf{Cond: bpf.JumpEqual, Val: binary.BigEndian.Uint32(bytes[12:]), SkipFalse: 1}, take)
	}
	return append(filter, leave)
}

// awaitClaim sends the first other host that claims an address to heard. It ends when conn is closed.
func (s *segment) awaitClaim(conn *packet.Conn, own []string, heard chan<- Owner) {
	buffer := make([]byte, 256)
	isVIP := among(s.addrs)
	start := arpSender
	end := arpSender + 4
	if s.is6 {
		start = ipv6Size + ndTarget
		end = ipv6Size + ndSize
	}
	for {
		n, from, err := conn.ReadFrom(buffer)
		if errors.Is(err, unix.ENETDOWN) { // reported once; the socket works again when the link is up
			continue
		}
		if err != nil {
			return
		}
		ip, _ := netip.AddrFromSlice(buffer[start:end])
		if mac := from.(*packet.Addr).HardwareAddr; n >= end && isVIP(ip) && !slices.Contains(own, string(mac)) {
			heard <- Owner{ip, s.link, mac}
			return
		}
	}
}
