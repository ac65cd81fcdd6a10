package takeover

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// A probe is an ARP or neighbour request for a VIP. An answer from the peer shows that it still holds, even if its
// reports do not arrive. This file makes sure that the answer is the peer's own: a switch may answer in the name of a
// dead host, which would prevent every takeover.

// probeInterval is the time between two probes for a VIP while their result does not change.
func probeInterval(detect time.Duration) time.Duration {
	return min(max(detect/2, 250*time.Millisecond), time.Second)
}

// asker sends the requests of one step.
type asker struct {
	*Watcher
	peerMACs []string // as the peer has last told them
	// silentPeer is the status during a search. Only then can the peer have a MAC address that it has not told.
	silentPeer *pair.Status
	urgent     bool // a takeover waits for the answers
}

func (a asker) isPeer(mac net.HardwareAddr) bool { return slices.Contains(a.peerMACs, mac.String()) }

// ask returns who answers, or nil. A host that cannot ask must not keep the service down.
func (a asker) ask(ctx context.Context, q lan.Question) net.HardwareAddr {
	if !a.Pace(ctx, q.Link, a.urgent) {
		return nil
	}
	mac, err := a.Network.Ask(q)
	if !q.VIP {
		return mac
	}
	failedBefore := a.probeFails.Swap(err != nil)
	if err != nil && !failedBefore {
		a.Log.Warn("cannot check for duplicate addresses", zap.Error(err))
	}
	return mac
}

// probe looks for the peer among those who answer for a group's VIPs on one segment. Any other machine is left to the
// duplicate check, unless it may be the peer; see unknown_owner.go.
type probe struct {
	segmentKey
	segment *segment     // the network with that key
	vips    []netip.Addr // the group's VIPs there; never empty
	next    int          // the VIP to ask for, which changes after each miss: the peer may lack some

	mac         net.HardwareAddr // of the last answer; nil after a miss
	misses      int              // in a row
	everSeen    bool             // the peer itself has answered here, so its silence means something
	answered    time.Time        // when the peer last answered
	verified    time.Time        // when the network was last found not to answer in the peer's name
	intercepted time.Time        // when the network was found to answer in that name; zero if it no longer does
	due         time.Time        // of the next probe while the hosts are in contact

	unknownOwner unknownOwner // a machine that answers in the peer's place
	service      service      // whether the peer also answers above ARP
}

// endSearch forgets what only counts during one silence of the peer.
func (p *probe) endSearch() {
	p.unknownOwner = unknownOwner{}
	p.service = service{}
}

// interceptionTime is how long a probe trusts its finding about the network while the peer is in contact.
const interceptionTime = time.Minute

// look reports whether the peer answers. If the last verification is older than maxAge, look also makes sure that the
// answer is the peer's own.
func (p *probe) look(ctx context.Context, a asker, offer *lan.Offer, maxAge time.Duration) bool {
	q := lan.Question{Link: p.link, Target: p.vips[p.next%len(p.vips)], VIP: true, Offer: offer}
	q.Counts = func(mac net.HardwareAddr) bool { return a.isPeer(mac) || p.unknownOwner.isPeer(mac) }
	p.mac = p.find(ctx, a, q)
	// The verification comes before the counting, since it may turn the answer into a miss.
	if p.mac != nil && time.Since(p.verified) > maxAge {
		p.verify(ctx, a, q)
	}
	if p.mac == nil {
		p.misses++
		p.next++
		return false
	}
	p.misses = 0
	p.everSeen = true
	p.answered = time.Now()
	return true
}

// find asks the peer itself, since a switch with ARP suppression answers a broadcast in the name of a dead host.
func (p *probe) find(ctx context.Context, a asker, q lan.Question) net.HardwareAddr {
	// The finding about the network saves further requests only once several probes in a row have failed. A single
	// finding may rest on the peer's replies to other requests, and would hide a live peer for as long as it is trusted.
	if p.misses >= vip.Questions && time.Since(p.intercepted) < interceptionTime {
		return nil
	}
	q.To = p.mac
	if q.To == nil || !q.Counts(q.To) {
		q.To = p.askAll(ctx, a, q)
	}
	if q.To == nil {
		return nil
	}
	return a.ask(ctx, q)
}

// verify discards the answer if the network gives it in the peer's name.
func (p *probe) verify(ctx context.Context, a asker, q lan.Question) {
	intercepted, _ := lan.IsIntercepted(func(to net.HardwareAddr) (bool, error) { // ask has logged any error
		q.To = to
		return a.ask(ctx, q) != nil, nil
	})
	if !intercepted {
		p.verified = time.Now()
		p.intercepted = time.Time{}
		return
	}
	p.intercepted = time.Now()
	p.mac = nil
	p.everSeen = false
}
