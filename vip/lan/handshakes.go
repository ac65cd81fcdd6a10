package lan

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// This file lets a holder see whether clients still connect while the other hosts cannot. Only a SYN-ACK that follows
// its SYN shows that. Older connections outlive a new firewall rule, and so do the retransmissions of their SYN-ACKs.

// Visit describes what [Network.WatchClients] looks for.
type Visit struct {
	Link string // of the VIP
	// At is a VIP and the service's port. With [Echo], any port counts, and so does whatever else than TCP leaves from
	// the VIP, or is forwarded to Link.
	At netip.AddrPort
	// IsPeer recognizes the other hosts, whose unanswered attempts are no client's.
	IsPeer  func(net.HardwareAddr) bool
	Timeout time.Duration
}

// Reception is what has become of the clients during a [Visit].
type Reception int

// The receptions.
const (
	NoClient Reception = iota // or this host could not look
	Ignored                   // some have tried to connect, and none has succeeded
	Served                    // at least one has succeeded
)

// maxAttempts ends a look, so that a flood of SYNs costs little.
const maxAttempts = 4096

// WatchClients implements [Network].
func (Linux) WatchClients(ctx context.Context, v Visit) Reception {
	conn, err := listenFor(unix.ETH_P_ALL, 0, v.filter())
	if err != nil {
		return NoClient
	}
	defer closeLater(conn)
	_ = conn.SetReadDeadline(time.Now().Add(v.Timeout))         // can't fail on an open socket
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // ends receive
	h := handshakes{Visit: v, begun: make(map[netip.AddrPort]bool)}
	_, _ = receive(conn, func(ip []byte, from net.HardwareAddr) bool { // an error is the end of the look
		h.note(ip, from)
		return h.reception == Served || h.attempts >= maxAttempts
	})
	return h.reception
}

// handshakes follows the packets that pass [Visit.filter].
type handshakes struct {
	Visit
	begun     map[netip.AddrPort]bool // the senders of SYNs
	attempts  int
	reception Reception
}

func (h *handshakes) note(ip []byte, from net.HardwareAddr) {
	is6 := h.At.Addr().Is6()
	protocol, segment := payload(ip, is6)
	if protocol == 0 {
		return
	}
	source, destination := addressesOf(ip, is6)
	if protocol != unix.IPPROTO_TCP || (source != h.At.Addr() && destination != h.At.Addr()) {
		if h.At.Port() == Echo {
			h.reception = Served
		}
		return
	}
	sender := netip.AddrPortFrom(source, binary.BigEndian.Uint16(segment))
	receiver := netip.AddrPortFrom(destination, binary.BigEndian.Uint16(segment[tcpDestination:]))
	switch flags := handshakeFlags(segment); {
	case flags == tcpSYN && h.isService(receiver):
		h.begun[sender] = true
		h.attempts++
		if !h.IsPeer(from) {
			h.reception = Ignored
		}
	case flags == tcpSYN|tcpACK && h.isService(sender) && h.begun[receiver]:
		h.reception = Served
	}
}

func (v Visit) isService(at netip.AddrPort) bool {
	return at == v.At || (v.At.Port() == Echo && at.Addr() == v.At.Addr())
}

// addressesOf returns the addresses in the header of an IP packet.
func addressesOf(ip []byte, is6 bool) (source, destination netip.Addr) {
	if is6 {
		return netip.AddrFrom16([16]byte(ip[ipv6Source:])), netip.AddrFrom16([16]byte(ip[ipv6Destination:]))
	}
	return netip.AddrFrom4([4]byte(ip[ipv4Source:])), netip.AddrFrom4([4]byte(ip[ipv4Destination:]))
}

// filter takes the TCP segments from and to the VIP that have the flag SYN, on any interface but lo. For [Echo], it
// also takes what else [answerFilter] does.
func (v Visit) filter() []bpf.Instruction {
	vips := []netip.Addr{v.At.Addr()}
	is6 := vips[0].Is6()
	protocolAt := uint32(ipv4Protocol)
	if is6 {
		protocolAt = ipv6Next
	}
	plain := ifAddress(sourceAt(is6), vips, leave)
	opening := slices.Concat(ifAddress(sourceAt(is6), vips, take), ifAddress(destinationAt(is6), vips, take))
	tcp := slices.Concat(
		[]bpf.Instruction{
			bpf.LoadAbsolute{Off: headerSize(is6) + tcpFlags, Size: 1},
			bpf.JumpIf{Cond: bpf.JumpBitsSet, Val: tcpSYN, SkipFalse: uint8(len(opening))}, //nolint:gosec // short
		},
		opening,
		plain,
	)
	rest := []bpf.Instruction{verdict(leave)}
	if link, err := ethernet(v.Link); err == nil && v.At.Port() == Echo {
		rest = answerFilter(link.Index, vips, fixedAddresses(link.Index, is6))
	}
	return slices.Concat(
		leaveIf(bpf.ExtProto, bpf.JumpNotEqual, uint32(ipProtocol(is6))), //nolint:gosec // 16 bits
		leaveIf(bpf.ExtLinkLayerType, bpf.JumpEqual, unix.ARPHRD_LOOPBACK),
		[]bpf.Instruction{
			bpf.LoadAbsolute{Off: protocolAt, Size: 1},
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: unix.IPPROTO_TCP, SkipFalse: uint8(len(tcp))}, //nolint:gosec // short
		},
		tcp,
		rest,
	)
}
