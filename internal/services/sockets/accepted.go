package sockets

import (
	"encoding/binary"
	"math"
	"net/netip"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// More of the layout of struct inet_diag_req_v2 and struct inet_diag_msg.
const (
	ownPortAt     = 8
	peerPortAt    = 10
	ownAddressAt  = 12
	peerAddressAt = 28
	cookieAt      = 48
	stateAt       = 1
	inodeAt       = 68
)

// IsAccepted reports whether a server on this host has taken a client's TCP connection from the kernel's queue.
func IsAccepted(server, client netip.AddrPort) bool {
	request := make([]byte, requestSize)
	request[0] = unix.AF_INET6
	if server.Addr().Unmap().Is4() {
		request[0] = unix.AF_INET
	}
	request[1] = unix.IPPROTO_TCP
	binary.BigEndian.PutUint16(request[ownPortAt:], server.Port())
	binary.BigEndian.PutUint16(request[peerPortAt:], client.Port())
	copy(request[ownAddressAt:], server.Addr().Unmap().AsSlice())
	copy(request[peerAddressAt:], client.Addr().Unmap().AsSlice())
	binary.NativeEndian.PutUint64(request[cookieAt:], math.MaxUint64) // any
	r := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, 0)
	r.AddRawData(request)
	messages, err := r.Execute(unix.NETLINK_SOCK_DIAG, nl.SOCK_DIAG_BY_FAMILY)
	if err != nil || len(messages) == 0 || len(messages[0]) < messageSize {
		return false
	}
	m := messages[0]
	return m[stateAt] == unix.BPF_TCP_ESTABLISHED && binary.NativeEndian.Uint32(m[inodeAt:]) != 0
}
