package takeover

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// Silence alone does not tell a host whether its peer has failed or its own switch port. This file keeps references,
// which are other machines on the clients' network, and asks them by ARP or neighbour discovery. If one answers, this
// host is connected. A host that is not connected fences nobody. A standby may never have heard of a client, so the
// hosts tell each other their references. Each host counts only the references that have answered its own requests.

// evidence says whether this host reaches other machines on a network.
type evidence int

const (
	unknown   evidence = iota // none has ever answered
	lost                      // those that have answered before do not
	fading                    // too few requests have failed to say that
	reachable                 // the last request was answered
)

const (
	maxReferences = vip.Questions
	// auditInterval is how often a host tests what a takeover would need.
	auditInterval = 10 * time.Second
)

// segmentKey names one family on one interface.
type segmentKey struct {
	link string
	is6  bool
}

// segment is a network of clients. Its references are machines there that have answered this host, other than its peer
// and its own guests.
type segment struct {
	segmentKey
	references []netip.Addr // the next to ask is first; a new one goes to the front, a silent one to the back
	gateway    netip.Addr   // the reference that is the gateway; it is kept when others are dropped
	uplink     string       // the port of a bridge on which the peer was last seen; "" if none
	cable      string       // the port of a bridge on which a reference has last answered; "" without a bridge
	misses     int          // unanswered requests in a row
	asked      time.Time    // when a reference was last asked
	answered   time.Time    // when a machine other than the peer or a guest last answered
	hasWorked  bool         // since this process started, a machine beyond this host's cable has answered, be it the peer
	router     netip.Addr   // the gateway that the kernel names; unlike gateway, it need never have answered

	theirs     []netip.Addr // the peer's references, as last told
	surveys    int          // how often this host has looked for more references
	nextSurvey time.Time    // when this host looks again
}

func (s *segment) evidence() evidence {
	switch {
	case len(s.references) == 0:
		return unknown
	case s.misses >= vip.Questions:
		return lost
	case s.misses > 0:
		return fading
	}
	return reachable
}

// check asks one reference. A silent reference goes to the back, so that the others are asked before the segment counts
// as lost.
func (s *segment) check(ctx context.Context, a asker) {
	if len(s.references) == 0 {
		return
	}
	if s.answers(ctx, a, s.references[0]) {
		s.misses = 0
	} else {
		s.misses++
		s.references = append(s.references[1:], s.references[0])
	}
	s.asked = time.Now()
}

func (s *segment) answers(ctx context.Context, a asker, ip netip.Addr) bool {
	isOther := func(mac net.HardwareAddr) bool { return !a.isPeer(mac) }
	mac := a.ask(ctx, lan.Question{Link: s.link, Target: ip, Counts: isOther})
	if mac == nil {
		return false
	}
	port := a.Network.PortOf(s.link, mac)
	if s.isGuest(a, port) {
		return false
	}
	s.cable = port.Name
	s.answered = time.Now()
	s.hasWorked = true
	return true
}

// isGuest reports whether the machines on a port are on this host's side of the cable, so that their answers say
// nothing about the network. The port is tested at each answer, since a VM can migrate to this host.
func (s *segment) isGuest(a asker, port lan.Port) bool {
	if !port.Virtual || port.Name == s.uplink {
		return false
	}
	// A virtual port is the cable if the peer is behind it. The bridge forgets a dead peer, so uplink remembers.
	for _, text := range a.peerMACs {
		peer, _ := net.ParseMAC(text) // an invalid one is on no port
		if a.Network.PortOf(s.link, peer) == port {
			s.uplink = port.Name
			return false
		}
	}
	return true
}

// try makes a machine the first reference if it answers.
func (s *segment) try(ctx context.Context, a asker, n lan.Neighbour) {
	if !s.answers(ctx, a, n.Addr) {
		return
	}
	if n.Gateway {
		s.gateway = n.Addr
	}
	others := slices.DeleteFunc(s.references, func(ip netip.Addr) bool { return ip == n.Addr })
	if len(others) >= maxReferences {
		// The list is not in the order of age, so the reference that would be asked next goes, except the gateway.
		next := slices.IndexFunc(others, func(ip netip.Addr) bool { return ip != s.gateway })
		others = slices.Delete(others, next, next+1)
	}
	s.references = slices.Insert(others, 0, n.Addr)
	s.misses = 0
}

// expect gives a segment without references one that ought to answer, so that its silence counts.
func (s *segment) expect(ip netip.Addr) {
	if len(s.references) == 0 && ip.IsValid() {
		s.references = []netip.Addr{ip}
		s.misses = 1 // the machine has not answered yet
	}
}

// hearOf takes the peer's references. A host that reaches nobody tries new ones at once.
func (s *segment) hearOf(theirs []netip.Addr) {
	if len(theirs) == 0 || slices.Equal(theirs, s.theirs) {
		return
	}
	s.theirs = theirs
	if s.evidence() != reachable {
		s.nextSurvey = time.Time{}
	}
}

// survey tries one more of the kernel's neighbours and the peer's references, while the references are few or silent.
func (s *segment) survey(ctx context.Context, a asker, isOwn func(netip.Addr) bool) {
	longest := auditInterval
	if !s.hasWorked && !a.hasMet { // this host stays quiet until a machine answers
		longest = time.Second
	} else if len(s.references) == 0 { // the first client may come at any time
		longest = 2 * time.Second
	}
	s.nextSurvey = time.Now().Add(wait.Backoff(s.surveys, time.Second, longest))
	candidates := a.Network.Neighbours(s.link, s.is6)
	for _, ip := range s.theirs {
		candidates = append(candidates, lan.Neighbour{Addr: ip})
	}
	candidates = slices.DeleteFunc(candidates, func(n lan.Neighbour) bool {
		isKnown := n.Addr == s.gateway || (!n.Gateway && slices.Contains(s.references, n.Addr))
		isNeeded := n.Gateway || len(s.references) < maxReferences || s.misses > 0
		return isKnown || !isNeeded || isOwn(n.Addr) || a.isPeer(n.MAC)
	})
	// The router is noted before any request, because [Watcher.auditProbe] needs it where no machine has answered.
	if len(candidates) > 0 && candidates[0].Gateway {
		s.router = candidates[0].Addr
	}
	if len(candidates) > 0 {
		s.try(ctx, a, candidates[s.surveys%len(candidates)])
	}
	s.surveys++
}

// forgetDeparted drops silent references on a network that is known to work, except the present gateway.
func (s *segment) forgetDeparted(network lan.Network) {
	if s.evidence() != lost {
		return
	}
	isGateway := func(n lan.Neighbour) bool { return n.Gateway && n.Addr == s.gateway }
	if !slices.ContainsFunc(network.Neighbours(s.link, s.is6), isGateway) {
		s.gateway = netip.Addr{}
	}
	s.references = slices.DeleteFunc(s.references, func(ip netip.Addr) bool { return ip != s.gateway })
}
