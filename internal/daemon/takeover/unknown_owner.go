package takeover

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/vip/lan"
)

// A host knows its peer by the MAC addresses that the peer has told. They can change while the peer port is blocked, as
// in a bond that fails over. So a machine that answers for a VIP in the peer's place is examined before it is ignored.

// unknownOwner is the last unknown machine that has answered a probe, and is no proxy.
type unknownOwner struct {
	mac  net.HardwareAddr
	seen time.Time
	// hasPeersAddress says that it also answers for the peer's own address, and so is the peer.
	hasPeersAddress bool
}

// isPeer is true only for a while, since a lost packet can make a proxy pass for the peer.
func (s unknownOwner) isPeer(mac net.HardwareAddr) bool {
	return s.hasPeersAddress && slices.Equal(mac, s.mac) && time.Since(s.seen) < verifyInterval
}

// hasUnknownOwner reports whether a machine that may be the peer has just answered. Nobody is fenced meanwhile.
func (p *probe) hasUnknownOwner() bool { return time.Since(p.unknownOwner.seen) < verifyInterval }

// askAll sends a probe to all machines, and returns the peer's MAC address if that answers.
func (p *probe) askAll(ctx context.Context, a asker, q lan.Question) net.HardwareAddr {
	var other net.HardwareAddr
	isPeer := q.Counts
	q.To = nil
	q.Counts = func(mac net.HardwareAddr) bool {
		if isPeer(mac) {
			return true
		}
		other = mac
		return false
	}
	mac := a.ask(ctx, q)
	// Where the peer has never answered for itself, as in a cloud, whoever does is the network.
	if mac != nil || other == nil || a.silentPeer == nil || !p.everSeen {
		return mac
	}
	p.examine(ctx, a, other)
	if p.unknownOwner.isPeer(other) {
		return other
	}
	return nil
}

// examine records a machine as the unknown owner, unless it also answers for a reference, as a router with proxy ARP does.
func (p *probe) examine(ctx context.Context, a asker, mac net.HardwareAddr) {
	claims := func(ip netip.Addr) bool {
		isIt := func(from net.HardwareAddr) bool { return slices.Equal(from, mac) }
		return a.ask(ctx, lan.Question{Link: p.link, Target: ip, To: mac, Counts: isIt}) != nil
	}
	// The test for a proxy comes first, because a proxy would answer for the peer's address too.
	if references := p.segment.references; len(references) > 0 && claims(references[0]) {
		return
	}
	address := addressOf(a.silentPeer.Peer)
	hasPeersAddress := address.Is6() == p.is6 && claims(address)
	p.unknownOwner = unknownOwner{mac: mac, seen: time.Now(), hasPeersAddress: hasPeersAddress}
}
