package lanwatch

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// This file is the holder's part in [ServicePort]. The holder names the VIP and the port at which the standbys knock,
// and says what it means if none gets through. The standbys cannot tell an outage from a firewall that admits only
// clients, or from a server whose queue is full. The holder can, by its sockets and by watching the clients.

const (
	// watchTime is how long the holder looks for clients in one round.
	watchTime = 3 * time.Second
	// fullMemory is how long a full queue explains silence. The standbys' next knock comes within that time.
	fullMemory = 2 * testInterval
	// learnTime is how long a new holder may take to find the port of its predecessor among those of its units.
	learnTime = 30 * time.Second
)

// tenure is what a [ServicePort] knows under one holder.
type tenure struct {
	beside      vip.Address // the VIP in whose subnet address is
	address     netip.Addr  // this host's own
	addressRead time.Time

	// The other fields are set only on the holder.
	vip     netip.Addr // see [hostreport.PortTest]
	since   time.Time  // when the service was first seen started; zero while it is not
	listens bool       // at vip and the port, in the last round
	fullAt  time.Time  // when that socket's queue was last full
	suspicion
}

// suspicion lasts from the moment at which no standby gets through at the VIP until one does.
type suspicion struct {
	verdict   hostreport.PortVerdict
	reception lan.Reception // the best so far
}

// Sockets caches the sockets on which this host listens, for all groups. It is safe for concurrent use.
type Sockets struct {
	Read func() []netstate.Listener

	mu   sync.Mutex
	all  []netstate.Listener
	read time.Time
}

// at returns the sockets that accept TCP connections at an address.
func (s *Sockets) at(address netip.AddrPort) (found []netstate.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.read) >= 2*time.Second {
		s.all = s.Read()
		s.read = time.Now()
	}
	for _, l := range s.all {
		if !l.UDP && l.At.Port() == address.Port() && l.Accepts(address.Addr()) {
			found = append(found, l)
		}
	}
	return found
}

// chooseTarget names drill.probe, or else the best port on which something listens at a VIP. It guesses none.
func (p *ServicePort) chooseTarget(service Service) {
	if !p.cfg.Serves() {
		p.tenure.vip = netip.Addr{}
		p.tenure.since = time.Time{}
		p.tenure.suspicion = suspicion{}
		return
	}
	if p.tenure.since.IsZero() {
		p.tenure.since = time.Now()
	}
	mayLearn := p.port != lan.Echo && len(service.Ports) == 0 && time.Since(p.tenure.since) < learnTime
	at, isListening := p.listeningAt(service)
	isNamed := slices.ContainsFunc(service.VIPs, func(a vip.Address) bool { return a.Prefix.Addr() == p.tenure.vip })
	switch {
	case service.Probe.IsValid():
		at = service.Probe
	case isListening:
	case isNamed && slices.Contains(service.Ports, p.port): // the server has ceased to listen
		at = netip.AddrPortFrom(p.tenure.vip, p.port)
	case !isNamed && (mayLearn || slices.Contains(service.Ports, p.port)): // the server may still be starting
		p.tenure.vip = netip.Addr{}
		return
	default:
		at = netip.AddrPortFrom(service.VIPs[0].Prefix.Addr(), lan.Echo)
	}
	p.tenure.vip = at.Addr()
	p.setPort(at.Port())
	if at.Port() == lan.Echo {
		return
	}
	listeners := p.cfg.Sockets.at(at)
	p.tenure.listens = len(listeners) > 0
	if slices.ContainsFunc(listeners, func(l netstate.Listener) bool { return l.Full }) {
		p.tenure.fullAt = time.Now()
	}
}

func (p *ServicePort) listeningAt(service Service) (at netip.AddrPort, found bool) {
	for _, port := range service.Ports {
		for _, a := range service.VIPs {
			at = netip.AddrPortFrom(a.Prefix.Addr(), port)
			if !at.Addr().IsLinkLocalUnicast() && len(p.cfg.Sockets.at(at)) > 0 {
				return at, true
			}
		}
	}
	return netip.AddrPort{}, false
}

// judge returns [hostreport.PortTest.Verdict]. isPending says that this host's results at the standbys may be outdated.
func (p *ServicePort) judge(ctx context.Context, r *portRound, isPending bool) hostreport.PortVerdict {
	s := &p.tenure.suspicion
	atVIP := r.tests.AtVIP(r.ID, p.port)
	// Behind a load balancer or a router, the standbys reach only the holder's own address.
	isSuspect := atVIP == hostreport.PortClosed || r.isVIPMissed || (p.port != lan.Echo && r.isAloneClosed())
	switch {
	case !p.tenure.vip.IsValid(), r.tests.AnswersAtVIP(r.ID, p.port):
		*s = suspicion{}
	// A full queue comes before any suspicion, since it explains the silence without a firewall.
	case time.Since(p.tenure.fullAt) < fullMemory:
		s.verdict = hostreport.ServerFull
	case !isSuspect: // that clients have connected stays true, for when a standby can tell again
		s.verdict = ""
	// A port that has never answered a standby may be meant for the clients alone.
	case !p.hasAnswered && !r.isAloneClosed():
		s.verdict = hostreport.Untested
	default:
		if s.reception != lan.Served {
			s.reception = max(s.reception, p.watchClients(ctx, r))
		}
		s.verdict = p.weigh(r, isPending)
	}
	return s.verdict
}

// weigh returns the verdict on a port that should answer and does not. What the holder has seen of real clients comes
// first, since the knocks only stand in for clients.
func (p *ServicePort) weigh(r *portRound, isPending bool) hostreport.PortVerdict {
	t := p.tenure
	switch {
	case t.reception == lan.Served:
		return hostreport.ClientsConnect
	case t.reception == lan.Ignored, r.isVIPMissed:
		return hostreport.Unreachable
	case !r.isVIPClosed(): // the firewall may admit the port for the VIP alone
		return hostreport.Untested
	case p.port != lan.Echo && !t.listens:
		return hostreport.Unreachable
	// The last verdict stays until the knocks at the standbys are confirmed, because the next case depends on them.
	case isPending:
		return t.verdict
	case r.areStandbysClosed(): // a new firewall on all hosts, which may admit the clients
		return hostreport.Untested
	}
	return hostreport.Unreachable
}

// watchClients takes watchTime unless a client is served, even if a flood or an error ends the look early.
func (p *ServicePort) watchClients(ctx context.Context, r *portRound) lan.Reception {
	a, _ := r.target() // this host has named it
	began := time.Now()
	reception := p.cfg.Network.WatchClients(ctx, lan.Visit{
		Link:    a.Interface,
		At:      netip.AddrPortFrom(p.tenure.vip, p.port),
		Timeout: watchTime,
		IsPeer: func(mac net.HardwareAddr) bool {
			return slices.ContainsFunc(r.others, func(m cluster.MemberStatus) bool {
				return slices.Contains(m.Reach.MACs, mac.String())
			})
		},
	})
	if reception != lan.Served {
		wait.Sleep(ctx, watchTime-time.Since(began))
	}
	return reception
}

// isAloneClosed reports whether the port is closed at the holder's own address, and open at a standby's.
func (r *portRound) isAloneClosed() bool {
	atHolder := r.tests.AtHost(r.ID, r.own.Port)
	return atHolder == hostreport.PortClosed && slices.ContainsFunc(r.others, func(m cluster.MemberStatus) bool {
		return r.own.Hosts[m.ID] == hostreport.PortOpen
	})
}

// areStandbysClosed reports whether the holder gets through to no standby.
func (r *portRound) areStandbysClosed() bool {
	return !slices.ContainsFunc(r.others, func(m cluster.MemberStatus) bool {
		state := r.own.Hosts[m.ID]
		return state != hostreport.PortClosed && state != hostreport.PortPrivate
	})
}
