package lan

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// A packet socket sees what arrives before the firewall does, and what leaves after it. So a holder can watch whether its
// clients get answers. Few packets must get one, so only an attempt to connect to the service counts as a request. Any
// packet counts as an answer, whatever its protocol, and also one that this host only forwards.

// Clients describes those of a group on one network.
type Clients struct {
	Link string
	VIPs []netip.Addr // of one family
	// IsPeer recognizes the other host. Its packets are no client's: a firewall may single it out.
	IsPeer func(net.HardwareAddr) bool
	// IsService reports whether the service listens at an address and TCP port, or answers echo requests at [Echo].
	IsService func(netip.AddrPort) bool
	// Timeout is how long to wait for a client's request, and then for any answer.
	Timeout time.Duration
}

// IgnoresClients implements [Network]. After an error it reports false, so that the holder keeps serving.
func (Linux) IgnoresClients(ctx context.Context, c Clients) bool {
	link, err := ethernet(c.Link)
	if err != nil {
		return false
	}
	is6 := c.VIPs[0].Is6()
	// Two sockets, since a flood of requests would push an answer out of a shared buffer.
	answers, err := listenFor(unix.ETH_P_ALL, 0, answerFilter(link.Index, c.VIPs, fixedAddresses(link.Index, is6)))
	if err != nil {
		return false
	}
	defer answers.Close()
	requests, err := listenFor(ipProtocol(is6), link.Index, requestsFilter(c.VIPs))
	if err != nil {
		return false
	}
	defer requests.Close()

	asked := make(chan error, 1)
	go func() {
		_ = requests.SetReadDeadline(time.Now().Add(c.Timeout)) // can't fail on an open socket
		_, err := receive(requests, func(ip []byte, from net.HardwareAddr) bool {
			to, isRequest := requested(ip, is6)
			return isRequest && !c.IsPeer(from) && c.IsService(to)
		})
		asked <- err
		limitWait(answers, c.Timeout, err == nil)
	}()
	defer context.AfterFunc(ctx, func() { _ = answers.Close() })() // ends receive
	_, err = receive(answers, func([]byte, net.HardwareAddr) bool { return true })
	return errors.Is(err, os.ErrDeadlineExceeded) && <-asked == nil
}

// limitWait gives an answer time to come if a client has asked, and otherwise ends the wait for it.
func limitWait(answers *packet.Conn, timeout time.Duration, isAsked bool) {
	deadline := time.Now()
	if isAsked {
		deadline = deadline.Add(timeout)
	}
	_ = answers.SetReadDeadline(deadline) // fails only once the wait is over
}

// fixedAddresses returns this host's own on an interface, without the VIPs.
func fixedAddresses(index int, is6 bool) (fixed []netip.Addr) {
	all, _ := netstate.Addresses(0, index, nil) // none after an error
	for _, a := range all {
		ip := addressOf(a.IP)
		if isSettled(a) && ip.Is6() == is6 {
			fixed = append(fixed, ip)
		}
	}
	return fixed
}

func addressOf(ip net.IP) netip.Addr {
	address, _ := netip.AddrFromSlice(ip)
	return address.Unmap()
}

// requested returns where an IP packet opens a TCP connection, or with the port [Echo] asks for an echo.
func requested(ip []byte, is6 bool) (to netip.AddrPort, isRequest bool) {
	protocol, message := payload(ip, is6)
	port := uint16(Echo)
	switch protocol {
	case unix.IPPROTO_TCP:
		port = binary.BigEndian.Uint16(message[2:])
		isRequest = port != Echo && len(message) > tcpFlags && message[tcpFlags]&(tcpSYN|tcpACK) == tcpSYN
	case unix.IPPROTO_ICMP:
		isRequest = message[0] == echoRequest4
	case unix.IPPROTO_ICMPV6:
		isRequest = message[0] == echoRequest6
	default:
		return netip.AddrPort{}, false
	}
	if is6 {
		return netip.AddrPortFrom(netip.AddrFrom16([16]byte(ip[ipv6Destination:])), port), isRequest
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(ip[ipv4Destination:])), port), isRequest
}

// requestsFilter takes what is sent to this host for a VIP.
func requestsFilter(vips []netip.Addr) []bpf.Instruction {
	return slices.Concat(
		leaveIf(bpf.ExtType, bpf.JumpNotEqual, unix.PACKET_HOST),
		ifAddress(destinationAt(vips[0].Is6()), vips, take),
		[]bpf.Instruction{verdict(leave)},
	)
}

// answerFilter takes what leaves from a VIP on any interface, since an answer may take another way than its request, and
// what is forwarded to the clients' interface.
func answerFilter(index int, vips, fixed []netip.Addr) []bpf.Instruction {
	is6 := vips[0].Is6()
	return slices.Concat(
		leaveIf(bpf.ExtType, bpf.JumpNotEqual, unix.PACKET_OUTGOING),
		leaveIf(bpf.ExtProto, bpf.JumpNotEqual, uint32(ipProtocol(is6))), //nolint:gosec // 16 bits
		leaveIf(bpf.ExtLinkLayerType, bpf.JumpEqual, unix.ARPHRD_LOOPBACK),
		leaveControlMessages(is6),
		ifAddress(sourceAt(is6), vips, take),
		leaveIf(bpf.ExtInterfaceIndex, bpf.JumpNotEqual, uint32(index)), //nolint:gosec // positive
		ifAddress(sourceAt(is6), fixed, leave),
		[]bpf.Instruction{verdict(take)},
	)
}

// leaveControlMessages ends a filter at ICMP other than echoes. A host that serves nobody still takes part in neighbour
// discovery, and its firewall may send errors.
func leaveControlMessages(is6 bool) []bpf.Instruction {
	if is6 {
		return leaveICMP(ipv6Next, unix.IPPROTO_ICMPV6, ipv6Size, echoRequest6, echoReply6)
	}
	return leaveICMP(ipv4Protocol, unix.IPPROTO_ICMP, ipv4Size, echoRequest4, echoReply4)
}

// leaveICMP is [leaveControlMessages] with the offsets and numbers of one family.
func leaveICMP(protocolAt, icmp, typeAt, request, reply uint32) []bpf.Instruction {
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: protocolAt, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: icmp, SkipFalse: 4},
		bpf.LoadAbsolute{Off: typeAt, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: request, SkipTrue: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: reply, SkipTrue: 1},
		verdict(leave),
	}
}
