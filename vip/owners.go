package vip

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/mdlayher/packet"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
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

// Owners performs duplicate address detection for the VIPs and returns the
// hosts that reply. It probes up to the given number of times, waiting 0.1 s
// each time, and stops at the first reply. For IPv4 it uses ARP probes (RFC 5227 §2.1.1), which have no sender
// address, so that Linux does not reply as a proxy. Other proxies are ignored, see proxies.go. For IPv6 it uses ordinary
// neighbour solicitations, which cost no machine its tentative address. It keeps to cfg.AnnounceRate.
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
	pace := newPacer(b.Config().AnnounceRate)
	for _, q := range asked {
		q.pace = pace
		q.anonymous = !q.is6
	}
	for ; questions > 0 && len(owners) == 0; questions-- {
		for _, q := range asked {
			if err := q.send(nil); err != nil {
				return nil, nil, fmt.Errorf("ask who has the VIPs on %s: %w", q.link, err)
			}
		}
		deadline := time.Now().Add(lan.Timeout)
		replies := make([][]Owner, len(asked))
		var collecting sync.WaitGroup // after the deadline, a socket no longer returns what it has received
		for i, q := range asked {
			collecting.Go(func() { replies[i] = q.collectReplies(ignored, deadline) })
		}
		collecting.Wait()
		for i, q := range asked {
			hosts, err := q.fromHosts(replies[i], ignored)
			if err != nil {
				return nil, nil, fmt.Errorf("ask who has the addresses on %s: %w", q.link, err)
			}
			owners = append(owners, hosts...)
			for _, o := range slices.DeleteFunc(replies[i], func(o Owner) bool { return o.isAmong(hosts) }) {
				proxied = append(proxied, o)
				ignored = append(ignored, string(o.MAC))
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

// closeAll does not wait: closing a packet socket takes an RCU grace period.
func closeAll(asked []*prober) {
	for _, q := range asked {
		go func() { _ = q.conn.Close() }() // nothing is buffered
	}
}

// hardwareAddresses lists this host's MAC addresses. With two interfaces in one
// network, it replies to its own probes (arp_ignore in ip-sysctl).
func hardwareAddresses() ([]string, error) {
	links, err := netstate.Links()
	own := make([]string, 0, len(links))
	for _, link := range links {
		own = append(own, string(link.Attrs().HardwareAddr))
	}
	return own, err
}

// prober probes a segment for its addresses.
type prober struct {
	*segment
	conn      *packet.Conn
	source    netip.Addr // see [lan.Source]
	anonymous bool       // the requests have no sender address
	pace      func()     // waits for the turn of a packet
}

// newProber opens a probe's socket, which the caller must close.
func (s *segment) newProber() (*prober, error) {
	conn, err := s.listen(lan.ReplyFilter(s.is6)...)
	return &prober{segment: s, conn: conn, source: lan.Source(s.index, s.addrs), pace: newPacer(0)}, err
}

// newPacer returns a function whose calls return at a rate per second; 0 means at once.
func newPacer(rate int) func() {
	if rate == 0 {
		return func() {}
	}
	var next time.Time
	return func() {
		time.Sleep(time.Until(next))
		next = time.Now().Add(time.Second / time.Duration(rate))
	}
}

func (q *prober) request(ip netip.Addr) lan.Request {
	r := lan.Request{MAC: q.mac, Target: ip}
	if !q.anonymous {
		r.From = q.source
	}
	return r
}

// send asks for each address: all hosts, or only the one with mac.
func (q *prober) send(mac net.HardwareAddr) error {
	for _, ip := range q.addrs {
		r := q.request(ip)
		to := mac
		if to == nil {
			to = r.Destination()
		}
		q.pace()
		if _, err := q.conn.WriteTo(r.Packet(), &packet.Addr{HardwareAddr: to}); err != nil {
			return fmt.Errorf("%s: %w", ip, err)
		}
	}
	return nil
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
	request := q.request(q.addrs[0])     // the others have the same sender and family
	buffer := make([]byte, 256)
	for {
		n, from, err := q.conn.ReadFrom(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) || (err != nil && !time.Now().Before(deadline)) {
			return Owner{}
		}
		if err != nil {
			continue // for example, the link went down for a moment
		}
		mac := from.(*packet.Addr).HardwareAddr
		ip := request.Claimed(buffer[:n])
		if slices.Contains(q.addrs, ip) && !slices.Contains(own, string(mac)) {
			return Owner{ip, q.link, mac}
		}
	}
}
