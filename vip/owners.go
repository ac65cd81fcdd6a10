package vip

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"

	"github.com/vipd/vipd/internal/route/rtnl"
)

// Owner is another host that answers for a VIP.
type Owner struct {
	Addr      netip.Addr
	Interface string // the interface on which the reply arrived
	MAC       net.HardwareAddr
}

// String describes the owner so that an operator can find the host.
func (o Owner) String() string { return fmt.Sprintf("%s on %s for %s", o.MAC, o.Interface, o.Addr) }

// Questions is the number of probes per address for a conclusive result, since
// packets may be lost.
const Questions = 3

// probeTimeout is the reply timeout for each probe. RFC 5227 (§1.1) waits for
// seconds to allow for slow networks, but an on-link host replies within a
// millisecond.
const probeTimeout = 100 * time.Millisecond

// Owners performs duplicate address detection for the VIPs and returns the
// hosts that reply. It probes up to the given number of times, waiting 0.1 s
// each time, and stops at the first reply. It uses ARP probes (RFC 5227 §2.1.1)
// and DAD neighbour solicitations (RFC 4862 §5.4.2). Neither has a sender
// address, so neighbour caches do not change and Linux does not reply as a
// proxy. Other proxies are ignored, see proxies.go.
//
// A host with a closed gate does not reply, so while this host holds, no member
// of a healthy cluster is an owner. This host itself never is. Owners probes
// only where Announce announces: it does nothing without cfg.Announce or with
// cfg.NoDuplicateCheck, and skips the same interfaces, as well as those that are missing or down. It
// needs CAP_NET_RAW.
func (b *Binder) Owners(questions int) ([]Owner, error) {
	owners, _, err := b.Probe(questions)
	return owners, err
}

// Probe is like [Binder.Owners], and also returns the replies that come from the network instead of a host. They do
// not tell whether another host has the address.
func (b *Binder) Probe(questions int) (owners, proxied []Owner, err error) {
	if cfg := b.Config(); !cfg.Announce || cfg.NoDuplicateCheck {
		return nil, nil, nil
	}
	ignored, err := hardwareAddresses()
	if err != nil {
		return nil, nil, fmt.Errorf("ask who has the VIPs: %w", explainNetlink(err))
	}
	asked, err := openProbers(b.Config().Addresses)
	defer closeAll(asked)
	if err != nil {
		return nil, nil, err
	}
	for ; questions > 0 && len(owners) == 0; questions-- {
		deadline := time.Now().Add(probeTimeout)
		for _, q := range asked {
			if err := q.send(nil); err != nil {
				return nil, nil, fmt.Errorf("ask who has the VIPs on %s: %w", q.link, err)
			}
		}
		replies := make([][]Owner, len(asked))
		for i, q := range asked {
			replies[i] = q.collectReplies(ignored, deadline)
		}
		for i, q := range asked {
			hosts, err := q.fromHosts(replies[i], ignored)
			if err != nil {
				return nil, nil, fmt.Errorf("ask who has the addresses on %s: %w", q.link, err)
			}
			owners = append(owners, hosts...)
			for _, o := range slices.DeleteFunc(replies[i], func(o Owner) bool { return o.isAmong(hosts) }) {
				proxied, ignored = append(proxied, o), append(ignored, string(o.MAC))
			}
		}
	}
	return owners, proxied, nil
}

func (o Owner) isAmong(all []Owner) bool {
	return slices.ContainsFunc(all, func(p Owner) bool { return p.Addr == o.Addr && slices.Equal(p.MAC, o.MAC) })
}

// openProbers opens a probe for each segment of the addresses. The caller must close
// them, even after an error.
func openProbers(some []Address) (asked []*prober, err error) {
	all, err := segments(some)
	if err != nil {
		return nil, fmt.Errorf("ask who has the VIPs: %w", explainNetlink(err))
	}
	for _, s := range all {
		q, err := s.newProber()
		if err != nil {
			return asked, fmt.Errorf("ask who has the VIPs on %s: %w", s.link, explainNetlink(err))
		}
		asked = append(asked, q)
	}
	return asked, nil
}

// closeAll does not wait: closing a packet socket takes an RCU grace period, which would delay a pair's takeover once
// for each of its probes.
func closeAll(asked []*prober) {
	for _, q := range asked {
		go func() { _ = q.conn.Close() }() // nothing is buffered
	}
}

// hardwareAddresses lists this host's MAC addresses. With two interfaces in one
// network, it replies to its own probes (arp_ignore in ip-sysctl).
func hardwareAddresses() ([]string, error) {
	links, err := rtnl.Links()
	own := make([]string, 0, len(links))
	for _, link := range links {
		own = append(own, string(link.Attrs().HardwareAddr))
	}
	return own, err
}

// prober probes a segment for its addresses.
type prober struct {
	*segment
	conn *packet.Conn
}

// newProber opens a probe's socket, which the caller must close.
func (s *segment) newProber() (*prober, error) {
	conn, err := s.listen(replyFilter(s.is6)...)
	return &prober{s, conn}, err
}

// replyFilter returns a socket filter that accepts only possible replies to a
// probe. The packets begin with the ARP or IPv6 header.
func replyFilter(is6 bool) []bpf.Instruction {
	take, leave := bpf.RetConstant{Val: 1 << 16}, bpf.RetConstant{Val: 0}
	if !is6 {
		return []bpf.Instruction{
			bpf.LoadAbsolute{Off: 6, Size: 2}, // operation
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: arpReply, SkipFalse: 1},
			take, leave,
		}
	}
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: ipv6Next, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: icmpv6, SkipFalse: 3},
		bpf.LoadAbsolute{Off: ipv6Size, Size: 1}, // type
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: advertisement, SkipFalse: 1},
		take, leave,
	}
}

// send asks for each address: all hosts, or only the one with mac.
func (q *prober) send(mac net.HardwareAddr) error {
	for _, ip := range q.addrs {
		to, payload := q.whoHas(ip)
		if mac != nil {
			to = mac
		}
		if _, err := q.conn.WriteTo(payload, &packet.Addr{HardwareAddr: to}); err != nil {
			return fmt.Errorf("%s: %w", ip, err)
		}
	}
	return nil
}

// whoHas returns the probe packet for an address, and its destination.
func (q *prober) whoHas(ip netip.Addr) (to net.HardwareAddr, payload []byte) {
	if last := ip.As16(); q.is6 {
		return net.HardwareAddr{0x33, 0x33, 0xff, last[13], last[14], last[15]}, probeNS(ip) // RFC 2464 §7
	}
	return broadcast(), arp(arpRequest, q.mac, netip.IPv4Unspecified(), [6]byte{}, ip)
}

// collectReplies returns the other hosts that reply before the deadline, each once per address.
func (q *prober) collectReplies(own []string, deadline time.Time) (found []Owner) {
	for {
		host := q.nextReply(own, deadline)
		if host.MAC == nil {
			slices.SortFunc(found, func(a, b Owner) int { return cmp.Or(a.Addr.Compare(b.Addr), slices.Compare(a.MAC, b.MAC)) })
			return found
		}
		if len(found) < maxReplies && !host.isAmong(found) {
			found = append(found, host)
		}
	}
}

const maxReplies = 1024

// nextReply returns the next other host that replies, or the zero Owner at the
// deadline.
func (q *prober) nextReply(own []string, deadline time.Time) Owner {
	_ = q.conn.SetReadDeadline(deadline) // can't fail on an open socket
	buffer := make([]byte, 256)
	for {
		n, from, err := q.conn.ReadFrom(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) || err != nil && !time.Now().Before(deadline) {
			return Owner{}
		}
		if err != nil {
			continue // for example, the link went down for a moment
		}
		mac, ip := from.(*packet.Addr).HardwareAddr, q.claimedAddress(buffer[:n])
		if slices.Contains(q.addrs, ip) && !slices.Contains(own, string(mac)) {
			return Owner{ip, q.link, mac}
		}
	}
}

// claimedAddress returns the address that a reply claims, or the zero Addr if the
// packet is not a reply to a probe. An ARP reply counts only if it is addressed
// to this host, which excludes a previous holder's recent announcements.
func (q *prober) claimedAddress(p []byte) netip.Addr {
	var ip netip.Addr
	switch {
	case !q.is6 && len(p) >= 28 && [6]byte(p[18:24]) == q.mac:
		ip, _ = netip.AddrFromSlice(p[arpSender : arpSender+4])
	case q.is6 && len(p) >= ipv6Size+ndSize:
		ip, _ = netip.AddrFromSlice(p[ipv6Size+ndTarget : ipv6Size+ndSize])
	}
	return ip
}

// probeNS returns a neighbour solicitation for ip with the unspecified source
// address (RFC 4861 §4.3).
func probeNS(ip netip.Addr) []byte {
	last := ip.As16()
	group := netip.AddrFrom16([16]byte{0xff, 2, 11: 1, 12: 0xff, 13: last[13], 14: last[14], 15: last[15]}) // RFC 4291 §2.7.1
	return neighbourDiscovery(netip.IPv6Unspecified(), group, slices.Concat([]byte{solicitation, 0, 0, 0, 0, 0, 0, 0}, ip.AsSlice()))
}
