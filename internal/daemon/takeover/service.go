package takeover

import (
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// An answer to ARP shows that the peer holds, not that it serves: its firewall may drop all IP, or its port on another
// network may be dead. While the peer is silent, the standby therefore also pings the VIP, and counts its misses on
// each network. The results go into its offers, see offer.go, and into the status.

// service counts a standby's probes in a row on one network, during a search.
type service struct {
	unanswered int // the peer has answered ARP, and no ping
	missed     int // the peer has not even answered ARP, while another machine has
}

// testService follows a probe during a search.
func (w *watch) testService(p *probe, answered bool, s pair.Status) {
	switch {
	case answered && !w.Answers(p.ping(s)):
		p.service = service{unanswered: p.service.unanswered + 1}
	case !answered && p.everSeen && p.segment.evidence() == reachable:
		p.service = service{missed: p.service.missed + 1}
	default:
		p.service = service{}
	}
}

// ping returns the ping for a peer that has just answered the probe.
func (p *probe) ping(s pair.Status) lan.Ping {
	ping := lan.Ping{Link: p.link, Target: p.vips[p.next%len(p.vips)], To: p.mac}
	if port, isTold := s.Theirs.ServicePorts[p.vips[0]]; isTold {
		ping.Target = p.vips[0]
		ping.Port = port
	}
	return ping
}

// isServiceUnsure reports whether too few probes have failed for an offer to say so. The next should follow at once.
func (p *probe) isServiceUnsure() bool {
	failures := max(p.service.unanswered, p.service.missed)
	return failures > 0 && failures < vip.Questions
}

// listensAt reports whether one of some sockets accepts TCP connections at an address.
func listensAt(all []netstate.Listener, at netip.AddrPort) bool {
	return slices.ContainsFunc(all, func(l netstate.Listener) bool { return !l.UDP && l.At.Port() == at.Port() && l.Accepts(at.Addr()) })
}

// listeningPorts returns the ports of the group's service on which one of some sockets listens at a VIP.
func (g *Watched) listeningPorts(all []netstate.Listener, ip netip.Addr) []uint16 {
	return slices.DeleteFunc(g.ServicePorts(), func(port uint16) bool { return !listensAt(all, netip.AddrPortFrom(ip, port)) })
}

// isService reports whether a request for an address is one for the group's service, given this host's sockets. Where
// the file does not say what the service is, it is whatever listens there. A VIP without any socket serves only ping.
func (g *Watched) isService(all []netstate.Listener, at netip.AddrPort) bool {
	switch known := g.listeningPorts(all, at.Addr()); {
	case len(known) > 0 || len(g.Active().Services) > 0:
		return slices.Contains(known, at.Port())
	case at.Port() == lan.Echo:
		return !slices.ContainsFunc(all, func(l netstate.Listener) bool { return l.Accepts(at.Addr()) })
	}
	return listensAt(all, at)
}

// ownSockets caches the sockets on which this host listens.
type ownSockets struct {
	all  []netstate.Listener
	read time.Time
}

// servicePorts returns [pair.Sight.ServicePorts]. It guesses none.
func (h *Watcher) servicePorts() map[netip.Addr]uint16 {
	told := make(map[netip.Addr]uint16)
	for _, w := range h.watches {
		if !w.status.Holds || len(w.ServicePorts()) == 0 {
			continue
		}
		if time.Since(h.sockets.read) >= 2*time.Second {
			h.sockets = ownSockets{h.Network.Listeners(), time.Now()}
		}
		for _, p := range w.probes {
			if ports := w.listeningPorts(h.sockets.all, p.vips[0]); len(ports) > 0 {
				told[p.vips[0]] = ports[0]
			}
		}
	}
	return told
}
