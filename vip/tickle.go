package vip

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/lan"
)

// Connection is a client's TCP connection to a VIP.
type Connection struct {
	Address netip.AddrPort // the VIP and the service port
	Client  netip.AddrPort
}

// Connections lists this host's TCP connections to the VIPs, even after the
// VIPs were unbound: those of local sockets, and those that DNAT or IPVS
// forwards. It gives up on each of these tables after 5 s. On error, it also returns the connections
// found so far.
func (b *Binder) Connections() ([]Connection, error) {
	d, failed := openDiag(time.Now().Add(listLimit))
	var local []connection
	var listing sync.WaitGroup
	if failed == nil {
		defer d.socket.Close()
		sockets := b.socketLister(d)
		listing.Go(func() { local, failed = sockets() })
	}
	list, err := b.forwarded()
	listing.Wait()
	if failed != nil {
		err = errors.Join(fmt.Errorf("list connections: %w", explainDiag(failed)), err)
	}
	for _, c := range local {
		list = append(list, c.ends())
	}
	return list, err
}

// Tickle sends tickle ACKs, so that the previous holder's clients learn that
// their connections are gone. A client replies to the out-of-window segment
// with the correct numbers (RFC 9293 §3.10.7.4), and this host's kernel, which
// does not know the connection, resets it. The gate must be open. Connections
// to other addresses than the VIPs are skipped. The error refers to the first
// unreachable client.
func (b *Binder) Tickle(connections []Connection) error {
	byVIP := make(map[netip.Addr][]Connection)
	for _, c := range connections {
		if c.Client.Addr().BitLen() == c.Address.Addr().BitLen() {
			byVIP[c.Address.Addr()] = append(byVIP[c.Address.Addr()], c)
		}
	}
	var failed error
	cfg := b.Config()
	for _, a := range cfg.Addresses {
		if ip := a.Prefix.Addr(); len(byVIP[ip]) > 0 {
			failed = cmp.Or(failed, tickle(a, byVIP[ip], cfg))
			delete(byVIP, ip)
		}
	}
	return failed
}

func tickle(from Address, connections []Connection, cfg Config) (failed error) {
	socket, err := openRaw(from)
	if err != nil {
		return fmt.Errorf("send to clients: %w", explainNetlink(err))
	}
	defer unix.Close(socket)
	keepFromNAT(connections)
	const half = 1 << 31
	for _, c := range connections {
		for _, to := range destinations(c, cfg) {
			// One sequence number is outside the client's window. One acknowledgement number is not ahead of
			// what the client has sent, for which its firewall would drop the segment.
			for _, numbers := range [][2]uint32{{0, 0}, {0, half}, {half, 0}, {half, half}} {
				if err := unix.Sendto(socket, acknowledgement(c, numbers[0], numbers[1]), 0, to); err != nil && failed == nil {
					failed = fmt.Errorf("send to client %s: %w", c.Client, err)
				}
			}
		}
	}
	return failed
}

// openRaw opens a socket whose packets are routed like those of a service on the VIP: in its VRF, and by the
// rules for its address. The caller supplies the IP header (raw(7)).
func openRaw(a Address) (socket int, err error) {
	ip := a.Prefix.Addr()
	family := unix.AF_INET6
	local := unix.Sockaddr(&unix.SockaddrInet6{Addr: ip.As16()})
	if ip.Is4() {
		family = unix.AF_INET
		local = &unix.SockaddrInet4{Addr: ip.As4()}
	}
	if socket, err = unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW); err != nil || isLinkLocal(ip) {
		return socket, err // see destinations
	}
	if vrf := vrfOf(a.Interface); vrf != "" {
		if err := unix.BindToDevice(socket, vrf); err != nil {
			return -1, errors.Join(err, unix.Close(socket))
		}
	}
	_ = unix.Bind(socket, local) // fails if the VIP is not bound, and the main table may still lead to the client
	return socket, nil
}

// vrfOf returns the name of the VRF that an interface is or belongs to; "" if there is none.
func vrfOf(name string) string {
	link, err := netlink.LinkByName(name)
	if err == nil && link.Attrs().MasterIndex != 0 {
		link, err = netlink.LinkByIndex(link.Attrs().MasterIndex)
	}
	if err != nil || tableIn(link) == 0 {
		return ""
	}
	return link.Attrs().Name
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
func acknowledgement(c Connection, sequence, acknowledged uint32) []byte {
	const flagACK = 0x10
	from := c.Address.Addr().AsSlice()
	to := c.Client.Addr().AsSlice()
	segment := binary.BigEndian.AppendUint16(nil, c.Address.Port())
	segment = binary.BigEndian.AppendUint16(segment, c.Client.Port())
	segment = binary.BigEndian.AppendUint32(segment, sequence)
	segment = binary.BigEndian.AppendUint32(segment, acknowledged)
	segment = append(segment, tcpSize/4<<4, flagACK, 0, 0, 0, 0, 0, 0)
	pseudo := slices.Concat(from, to, []byte{0, unix.IPPROTO_TCP, 0, tcpSize})
	binary.BigEndian.PutUint16(segment[16:], lan.Checksum(slices.Concat(pseudo, segment)))
	header := []byte{0x45, 0, 0, ipv4Size + tcpSize, 0, 0, 0, 0, 64, unix.IPPROTO_TCP, 0, 0}
	if c.Client.Addr().Is6() {
		header = []byte{0x60, 0, 0, 0, 0, tcpSize, unix.IPPROTO_TCP, 64}
	}
	return slices.Concat(header, from, to, segment)
}
