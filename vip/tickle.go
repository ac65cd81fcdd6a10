package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Connection is a client's TCP connection to a VIP.
type Connection struct {
	Address netip.AddrPort // the VIP and the service port
	Client  netip.AddrPort
}

// Connections lists this host's TCP connections to the VIPs, even after the
// VIPs were unbound: those of local sockets, and those that DNAT or IPVS
// forwards. It gives up after 1.4 s. On error, it also returns the connections
// found so far.
func (b *Binder) Connections() ([]Connection, error) {
	local, localErr := b.localConnections()
	forwarded, err := b.forwarded()
	return append(local, forwarded...), errors.Join(localErr, err)
}

func (b *Binder) localConnections() ([]Connection, error) {
	d, err := openDiag(time.Now().Add(resetLimit))
	if err != nil {
		return nil, fmt.Errorf("list connections: %w", explainDiag(err))
	}
	defer d.socket.Close()
	found, err := b.ownConnections(d)
	if err != nil {
		return nil, fmt.Errorf("list connections: %w", explainDiag(err))
	}
	list := make([]Connection, 0, len(found))
	for _, c := range found {
		list = append(list, c.ends())
	}
	return list, nil
}

// Tickle sends tickle ACKs, so that the previous holder's clients learn that
// their connections are gone. A client replies to the out-of-window segment
// with the correct numbers (RFC 9293 §3.10.7.4), and this host's kernel, which
// does not know the connection, resets it. The gate must be open. Connections
// to other addresses than the VIPs are skipped. The error refers to the first
// unreachable client.
func (b *Binder) Tickle(connections []Connection) error {
	var problems []error
	ours := among(addresses(b.Config()))
	for family, size := range map[int]int{unix.AF_INET: 4, unix.AF_INET6: 16} {
		of := slices.DeleteFunc(slices.Clone(connections), func(c Connection) bool {
			return !ours(c.Address.Addr()) || c.Client.Addr().BitLen() != size*8
		})
		if len(of) > 0 {
			problems = append(problems, tickle(family, of, b.Config()))
		}
	}
	return errors.Join(problems...)
}

func tickle(family int, connections []Connection, cfg Config) error {
	socket, err := unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW) // raw(7): includes the IP header, send-only
	if err != nil {
		return fmt.Errorf("send to clients: %w", explainNetlink(err))
	}
	defer unix.Close(socket)
	var failed error
	for _, c := range connections {
		for _, to := range destinations(c, cfg) {
			// One of the two sequence numbers is outside the client's window.
			for _, sequence := range []uint32{0, 1 << 31} {
				if err := unix.Sendto(socket, acknowledgement(c, sequence), 0, to); err != nil && failed == nil {
					failed = fmt.Errorf("send to client %s: %w", c.Client, err)
				}
			}
		}
	}
	return failed
}

// destinations returns where the client of a connection may be. A link-local client is on an interface of the VIP.
func destinations(c Connection, cfg Config) (all []unix.Sockaddr) {
	client := c.Client.Addr()
	switch {
	case client.Is4():
		return []unix.Sockaddr{&unix.SockaddrInet4{Addr: client.As4()}}
	case !isLinkLocal(client):
		return []unix.Sockaddr{&unix.SockaddrInet6{Addr: client.As16()}}
	}
	for _, a := range cfg.Addresses {
		if a.Prefix.Addr() == c.Address.Addr() {
			all = append(all, &unix.SockaddrInet6{Addr: client.As16(), ZoneId: uint32(indexOf(a.Interface))}) //nolint:gosec // an index is positive
		}
	}
	return all
}

// acknowledgement returns an IP packet with an empty TCP ACK from the VIP to
// the client (RFC 9293 §3.1). The kernel fills in the IPv4 header checksum.
func acknowledgement(c Connection, sequence uint32) []byte {
	const flagACK = 0x10
	from, to := c.Address.Addr().AsSlice(), c.Client.Addr().AsSlice()
	segment := binary.BigEndian.AppendUint16(nil, c.Address.Port())
	segment = binary.BigEndian.AppendUint16(segment, c.Client.Port())
	segment = binary.BigEndian.AppendUint32(segment, sequence)
	segment = append(segment, 0, 0, 0, 0, tcpSize/4<<4, flagACK, 0, 0, 0, 0, 0, 0)
	pseudo := slices.Concat(from, to, []byte{0, unix.IPPROTO_TCP, 0, tcpSize})
	binary.BigEndian.PutUint16(segment[16:], checksum(slices.Concat(pseudo, segment)))
	header := []byte{0x45, 0, 0, ipv4Size + tcpSize, 0, 0, 0, 0, 64, unix.IPPROTO_TCP, 0, 0}
	if c.Client.Addr().Is6() {
		header = []byte{0x60, 0, 0, 0, 0, tcpSize, unix.IPPROTO_TCP, 64}
	}
	return slices.Concat(header, from, to, segment)
}
