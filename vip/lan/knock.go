package lan

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// Knock asks whether a new connection would get through another machine's firewall. It is one TCP SYN, which is never
// repeated. The server sees no connection, since this host's kernel resets what it has not opened.
//
// Unlike a [Ping], a knock leaves through this host's routes and firewall. The SYN therefore crosses routers, and a
// stateful firewall here expects the reply, and neither logs nor counts it. The reply is read before that firewall, so
// that no rule on this host can make the other one look closed.
type Knock struct {
	From netip.Addr     // one of this host's addresses; if it is zero, the route chooses
	To   netip.AddrPort // the port [Echo] stands for an ICMP echo request
}

// Reply is the result of a [Knock].
type Reply int

// The replies.
const (
	Unsent   Reply = iota // this host could not send, which says nothing about the other
	Silence               // or an ICMP error
	Refused               // by a reset: nothing listens, or a firewall pretends so
	Accepted              // by a SYN-ACK or an echo reply
)

// KnockTimeout is how long a [Knock] waits for its reply.
const KnockTimeout = time.Second

// Knock implements [Network].
func (Linux) Knock(k Knock) Reply {
	x := exchange{own: k.From, target: k.To.Addr()}
	x.id = firstFreePort + rand.N[uint16](1<<12)
	if !x.own.IsValid() {
		x.own = routeSource(x.target)
	}
	is6 := x.target.Is6()
	if !x.own.IsValid() || x.own.Is6() != is6 || x.target.IsLinkLocalUnicast() {
		return Unsent
	}
	// The socket opens before the request leaves, or a quick reply would be missed.
	replies, err := listenFor(ipProtocol(is6), 0, x.replyFilter(k.To.Port()))
	if err != nil {
		return Unsent
	}
	defer closeLater(replies)
	if err := sendRouted(x.request(k.To.Port()), x.target); err != nil {
		return Unsent
	}
	_ = replies.SetReadDeadline(time.Now().Add(KnockTimeout)) // can't fail on an open socket
	reply := Silence
	_, _ = receive(replies, func(ip []byte, _ net.HardwareAddr) bool { // an error leaves it at silence
		if !x.isReply(ip) {
			return false
		}
		reply = Accepted
		protocol, message := payload(ip, is6)
		if protocol == unix.IPPROTO_TCP && handshakeFlags(message) != tcpSYN|tcpACK {
			reply = Refused
		}
		return true
	})
	return reply
}

// routeSource returns the address from which the kernel would send to ip; the zero Addr without a route.
func routeSource(ip netip.Addr) netip.Addr {
	routes, _ := netlink.RouteGet(ip.AsSlice()) // fails if there is no route
	if len(routes) == 0 {
		return netip.Addr{}
	}
	return addressOf(routes[0].Src)
}

// replyFilter takes what comes from the target with the exchange's ID. Its other packets could fill the buffer.
func (x exchange) replyFilter(port uint16) []bpf.Instruction {
	is6 := x.target.Is6()
	idAt := headerSize(is6) + tcpDestination
	if port == Echo {
		idAt = headerSize(is6) + echoID
	}
	hasID := []bpf.Instruction{
		bpf.LoadAbsolute{Off: idAt, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(x.id), SkipFalse: 1},
		verdict(leave),
	}
	fromTarget := ifAddress(sourceAt(is6), []netip.Addr{x.target}, take)
	return slices.Concat(hasID, fromTarget, []bpf.Instruction{verdict(leave)})
}

// sendRouted sends an IP packet that has its header already.
func sendRouted(ip []byte, to netip.Addr) error {
	family := unix.AF_INET6
	var address unix.Sockaddr = &unix.SockaddrInet6{Addr: to.As16()}
	if to.Is4() {
		family = unix.AF_INET
		address = &unix.SockaddrInet4{Addr: to.As4()}
	}
	fd, err := unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_RAW)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return unix.Sendto(fd, ip, 0, address)
}

// headerSize returns the length of an IP header without options.
func headerSize(is6 bool) uint32 {
	if is6 {
		return ipv6Size
	}
	return ipv4Size
}

// handshakeFlags returns the flags SYN and ACK of a TCP segment.
func handshakeFlags(segment []byte) byte {
	if len(segment) <= tcpFlags {
		return 0
	}
	return segment[tcpFlags] & (tcpSYN | tcpACK)
}
