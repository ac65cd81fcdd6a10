package lan

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// linkHeader is SKF_LL_OFF (linux/filter.h): a filter reads the Ethernet header at this offset.
const linkHeader = 1<<32 - 0x200000

// Senders describes the machines on an interface that send packets for VIPs to this host's hardware address.
type Senders struct {
	Link   string
	VIPs   []netip.Addr     // of one family
	Only   net.HardwareAddr // nil for any machine
	Except []string         // hardware addresses that do not count
}

// AwaitSender returns the first of some senders, or nil once ctx is done. It sees a packet before the gate does, and sends
// nothing.
func AwaitSender(ctx context.Context, s Senders) (net.HardwareAddr, error) {
	link, err := ethernet(s.Link)
	if err != nil {
		return nil, err
	}
	protocol := uint32(ipProtocol(s.VIPs[0].Is6())) //nolint:gosec // 16 bits
	conn, err := listenFor(unix.ETH_P_ALL, link.Index, slices.Concat(
		leaveIf(bpf.ExtProto, bpf.JumpNotEqual, protocol), leaveUnlessFrom(s.Only), requestsFilter(s.VIPs),
	))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // ends receive
	from, err := receive(conn, func(_ []byte, from net.HardwareAddr) bool {
		return (s.Only == nil || slices.Equal(from, s.Only)) && !slices.Contains(s.Except, from.String())
	})
	if ctx.Err() != nil {
		return from, nil
	}
	return from, err
}

// leaveUnlessFrom ends a filter unless the frame's source ends like mac, so that a busy host copies only few packets.
func leaveUnlessFrom(mac net.HardwareAddr) []bpf.Instruction {
	const lastOfSource = linkHeader + 8
	if len(mac) != 6 {
		return nil
	}
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: lastOfSource, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: binary.BigEndian.Uint32(mac[2:]), SkipTrue: 1},
		verdict(leave),
	}
}
