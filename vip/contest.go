package vip

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// Contest lets one of several hosts go on that are about to create a cluster for the same VIP. None of them has the
// VIP yet, so [Binder.Owners] finds nobody. Each host broadcasts bids for as long as that check takes. It gives way to a
// bid from a lower MAC address and to any objection, and objects to the other bids.
//
// Contest returns the host to which this one gives way. If there is none, it objects to all bids until ctx is done.
// The bids for a VIP that is not announced go to the interface that has the address node.
func Contest(ctx context.Context, groups []Config, node netip.Addr) ([]Owner, error) {
	own, err := hardwareAddresses()
	if err != nil {
		return nil, explainNetlink(err)
	}
	all, err := segments(contestedAddresses(groups, node))
	if err != nil || len(all) == 0 {
		return nil, err
	}
	c := &contest{own: own}
	var bidders []*prober
	for _, s := range all {
		conn, err := s.listen(lan.MarkFilter(s.is6)...)
		if err != nil {
			return nil, fmt.Errorf("listen on %s: %w", s.link, explainNetlink(err))
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() }) // ends answer
		q := &prober{segment: s, conn: conn, source: lan.Source(s.index, s.addrs), anonymous: !s.is6}
		bidders = append(bidders, q)
		go c.answer(ctx, q)
	}
	bid(bidders, lowestRate(groups))
	return c.decide(), nil
}

// contestedAddresses returns the VIPs that want a duplicate check, each with the interface for its bids.
func contestedAddresses(groups []Config, node netip.Addr) (all []Address) {
	nodeLink := interfaceWith(node)
	for _, cfg := range groups {
		if cfg.NoDuplicateCheck {
			continue
		}
		routed := routedAddresses(cfg)
		for _, a := range cfg.Addresses {
			if slices.Contains(routed, a) {
				a.Interface = nodeLink
			}
			if a.Interface != "" {
				all = append(all, a)
			}
		}
	}
	return all
}

// interfaceWith returns the name of the interface that has an address, or "".
func interfaceWith(ip netip.Addr) string {
	found, _ := netstate.Addresses(0, 0, func(own netip.Addr) bool { return own == ip.WithZone("") }) // none after an error
	if len(found) == 0 {
		return ""
	}
	link, err := netlink.LinkByIndex(found[0].LinkIndex)
	if err != nil {
		return ""
	}
	return link.Attrs().Name
}

// lowestRate returns the strictest AnnounceRate, or 0 if no group has one.
func lowestRate(groups []Config) (rate int) {
	for _, cfg := range groups {
		if cfg.AnnounceRate > 0 && (rate == 0 || cfg.AnnounceRate < rate) {
			rate = cfg.AnnounceRate
		}
	}
	return rate
}

// bid sends the bids, and waits for objections. Under a rate it bids for only one VIP of each segment, to save time.
func bid(bidders []*prober, rate int) {
	count := maxAsked
	if rate > 0 {
		count = 1
	}
	pace := newPacer(rate)
	for range Questions {
		for _, q := range bidders {
			for _, ip := range q.addrs[:min(len(q.addrs), count)] {
				pace()
				q.sendMarked(lan.Bid, ip, nil)
			}
		}
		time.Sleep(lan.Timeout)
	}
	pace() // a probe may follow at once
}

// sendMarked sends a request to one host, or with a nil address to all.
func (q *prober) sendMarked(mark lan.Mark, ip netip.Addr, to net.HardwareAddr) {
	r := q.request(ip)
	r.Mark = mark
	if to == nil {
		to = r.Destination()
	}
	_, _ = q.conn.WriteTo(r.Packet(), &packet.Addr{HardwareAddr: to}) // it is as good as lost, and bids are repeated
}

// contest is the state of [Contest].
type contest struct {
	own []string // this host's MAC addresses

	mu        sync.Mutex
	isDecided bool
	rivals    []Owner
}

// decide ends the time in which this host gives way.
func (c *contest) decide() []Owner {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isDecided = true
	return c.rivals
}

// answer handles the bids and objections on a segment.
func (c *contest) answer(ctx context.Context, q *prober) {
	buffer := make([]byte, 256)
	for ctx.Err() == nil {
		n, from, err := q.conn.ReadFrom(buffer)
		if err != nil {
			continue // for example, the link went down for a moment
		}
		mac := from.(*packet.Addr).HardwareAddr
		if slices.Contains(c.own, string(mac)) {
			continue
		}
		if ip := lan.Objection.Marks(buffer[:n], q.is6); slices.Contains(q.addrs, ip) {
			c.giveWay(Owner{ip, q.link, mac})
		}
		if ip := lan.Bid.Marks(buffer[:n], q.is6); slices.Contains(q.addrs, ip) {
			goesFirst := bytes.Compare(mac, q.mac[:]) < 0
			if goesFirst {
				c.giveWay(Owner{ip, q.link, mac})
			}
			if !c.hasLost() {
				q.sendMarked(lan.Objection, ip, mac)
			}
		}
	}
}

// giveWay does nothing once this host has gone on.
func (c *contest) giveWay(to Owner) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isDecided && len(c.rivals) == 0 {
		c.rivals = []Owner{to}
	}
}

func (c *contest) hasLost() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.rivals) > 0
}
