package netstate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// This file reads the sockets on which this host listens, and the state of their clients (sock_diag(7)). That
// needs no privilege. The functions of package netlink cannot select by state, and lack the control group.

// Package nl sets its byte order at the first use, without a lock. That must not be two requests at once.
var _ = nl.NativeEndian()

// FirstEphemeralPort begins the kernel's default ip_local_port_range. A port in there may differ at each start of a
// server, and the sockets of UDP clients there look like those of servers.
const FirstEphemeralPort = 32768

// IsWebPort reports whether a port is that of HTTP or HTTPS.
func IsWebPort(port uint16) bool { return port == 80 || port == 443 }

// Listener is a listening TCP socket, or a UDP socket that is not connected.
type Listener struct {
	At  netip.AddrPort
	UDP bool
	// V6Only says that an IPv6 wildcard socket accepts no IPv4 clients.
	V6Only bool
	// Full says that the queue of connections that wait for accept(2) has no room, so the kernel drops new SYNs.
	Full bool
	// User and Inode identify the socket's owner, and the socket in /proc/PID/fd.
	User  uint32
	Inode uint32
	Group uint64 // the ID of the control group that has created it; 0 if the kernel does not say
}

// Accepts reports whether clients reach l at ip.
func (l Listener) Accepts(ip netip.Addr) bool {
	own := l.At.Addr().Unmap().WithZone("")
	acceptsFamily := own.Is4() == ip.Is4() || (own.Is6() && !l.V6Only)
	return own == ip.WithZone("") || (own.IsUnspecified() && acceptsFamily)
}

func (l Listener) String() string {
	if l.UDP {
		return l.At.String() + " (UDP)"
	}
	return l.At.String()
}

// Listeners returns those of the calling thread's network namespace.
func Listeners() (all []Listener, err error) {
	for protocol, state := range map[uint8]int{unix.IPPROTO_TCP: unix.BPF_TCP_LISTEN, unix.IPPROTO_UDP: unix.BPF_TCP_CLOSE} {
		for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
			request := newRequest(family, protocol, 1<<state, 0)
			messages, err := request.Execute(unix.NETLINK_SOCK_DIAG, nl.SOCK_DIAG_BY_FAMILY)
			if err != nil && !errors.Is(err, nl.ErrDumpInterrupted) {
				return nil, fmt.Errorf("list the sockets of protocol %d: %w", protocol, err)
			}
			for _, m := range messages {
				if len(m) >= messageSize {
					all = append(all, parse(m, protocol == unix.IPPROTO_UDP))
				}
			}
		}
	}
	return all, nil
}

// newRequest asks for all sockets in some states. extensions selects further attributes. Both are sets of bits.
func newRequest(family, protocol uint8, states uint32, extensions uint8) *nl.NetlinkRequest {
	body := make([]byte, requestSize)
	body[0] = family
	body[1] = protocol
	body[2] = extensions
	binary.NativeEndian.PutUint32(body[4:], states)
	request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
	request.AddRawData(body)
	return request
}

// The layout of struct inet_diag_req_v2 and struct inet_diag_msg, and two attributes (linux/inet_diag.h).
const (
	requestSize     = 56
	messageSize     = 72
	portAt          = 4
	addressAt       = 8
	unreadAt        = 56
	backlogAt       = 60
	userAt          = 64
	inodeAt         = 68
	v6OnlyAttribute = 11
	groupAttribute  = 21
)

// parse decodes a struct inet_diag_msg with its attributes.
func parse(m []byte, udp bool) Listener {
	ip := netip.AddrFrom16([16]byte(m[addressAt:]))
	if m[0] == unix.AF_INET {
		ip = netip.AddrFrom4([4]byte(m[addressAt:]))
	}
	l := Listener{At: netip.AddrPortFrom(ip, binary.BigEndian.Uint16(m[portAt:])), UDP: udp, User: binary.NativeEndian.Uint32(m[userAt:])}
	l.Inode = binary.NativeEndian.Uint32(m[inodeAt:])
	l.Full = !udp && binary.NativeEndian.Uint32(m[unreadAt:]) > binary.NativeEndian.Uint32(m[backlogAt:])
	attributes, _ := nl.ParseRouteAttr(m[messageSize:]) // both are optional
	for _, a := range attributes {
		switch {
		case a.Attr.Type == v6OnlyAttribute && len(a.Value) > 0:
			l.V6Only = a.Value[0] != 0
		case a.Attr.Type == groupAttribute && len(a.Value) >= 8:
			l.Group = binary.NativeEndian.Uint64(a.Value)
		}
	}
	return l
}
