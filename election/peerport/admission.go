package peerport

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/connlimit"
)

// This file limits what clients can cost before they have authenticated. A TLS handshake takes CPU time that the
// heartbeats need, so a flood of connections could otherwise cause a failover. At this point only the source address is
// known. It selects a limit, and grants no access. A connection stops counting once it has proved to be a member's.

// Limits for unauthenticated clients. Connections from a member's IP address
// have their own limits, so a flood from other addresses cannot lock members
// out. TCP verifies the source address, except against an on-path attacker.
const (
	maxUnauthenticatedHandshakes = 64  // concurrent handshakes, all non-members together
	unauthenticatedRate          = 50  // connections per second, all non-members together
	hostRate                     = 25  // connections per second, each non-member
	maxMemberHandshakes          = 128 // concurrent handshakes, each member; the calls of all its groups may wait for their turn
	memberRate                   = 200 // connections per second, each member's address, without those that it has authenticated
)

// admission limits the rate and concurrency of incoming handshakes. The rates
// bound their cost, and within them every client is accepted. If there are too
// many handshakes, the source with the most loses its oldest (package
// connlimit), so an idle client cannot lock others out for long.
type admission struct {
	isMember        func(netip.Addr) bool // reports whether an address is a member's, or that of an expected host
	now             func() time.Time
	unauthenticated *connlimit.Limiter[netip.Prefix] // the pending handshakes of all other addresses

	mu          sync.Mutex
	members     map[netip.Addr]*connlimit.Limiter[netip.Prefix] // the pending handshakes of each member's address
	windowStart time.Time                                       // start of the current one-second window
	counted     int                                             // non-member connections in the window
	bySource    map[netip.Prefix]int                            // connections in the window, by source
}

func newAdmission(isMember func(netip.Addr) bool) *admission {
	return &admission{
		isMember: isMember, now: time.Now, unauthenticated: connlimit.New[netip.Prefix](maxUnauthenticatedHandshakes),
		members: make(map[netip.Addr]*connlimit.Limiter[netip.Prefix]),
	}
}

// enter admits conn and returns it wrapped by its limiter, or false if it
// exceeds a rate. The caller must exempt the connection once the client is
// authenticated.
func (a *admission) enter(conn net.Conn) (*connlimit.Conn[netip.Prefix], bool) {
	from := connlimit.Origin(conn.RemoteAddr())
	limiter := a.limiter(conn.RemoteAddr())
	if !a.allowRate(from, limiter == a.unauthenticated) {
		return nil, false
	}
	return limiter.Add(conn, from), true
}

// limiter returns the member's own limiter, or the shared one for any other
// client.
func (a *admission) limiter(caller net.Addr) *connlimit.Limiter[netip.Prefix] {
	address, err := netip.ParseAddr(HostOf(caller))
	address = address.Unmap()
	if err != nil || !a.isMember(address) {
		return a.unauthenticated
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.members[address] == nil {
		a.members[address] = connlimit.New[netip.Prefix](maxMemberHandshakes)
	}
	return a.members[address]
}

// allowRate reports whether a connection from this source is within the rate
// limits, and counts it if so.
func (a *admission) allowRate(from netip.Prefix, unauthenticated bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.now(); now.Sub(a.windowStart) >= time.Second || now.Before(a.windowStart) {
		a.windowStart = now
		a.counted = 0
		a.bySource = make(map[netip.Prefix]int)
	}
	switch {
	case !unauthenticated && a.bySource[from] >= memberRate:
		return false
	case unauthenticated && (a.bySource[from] >= hostRate || a.counted >= unauthenticatedRate):
		return false
	case unauthenticated:
		a.counted++
	}
	a.bySource[from]++
	return true
}

// forgive takes a connection out of the rates, since it has authenticated as a member's. A call between hosts may open
// one, so a few commands on a host with many groups would otherwise use up its rate and cut it off.
func (a *admission) forgive(caller net.Addr) {
	from := connlimit.Origin(caller)
	isOutsider := a.limiter(caller) == a.unauthenticated
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.bySource[from] == 0 { // it was counted in an earlier window
		return
	}
	a.bySource[from]--
	if isOutsider {
		a.counted--
	}
}
