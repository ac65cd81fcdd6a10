package lanwatch

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// This file is the holder's part in a [portTest]. The holder says what it means if no standby gets through at the VIP.
// The standbys cannot tell an outage from a firewall that admits only
// clients, or from a server whose queue is full. The holder can, by its sockets and by watching the clients.

const (
	// watchTime is how long the holder looks for clients in one round.
	watchTime = 3 * time.Second
	// fullMemory is how long a full queue explains silence. The standbys' next knock comes within that time.
	fullMemory = 2 * testInterval
	// clientMemory is how long clients that got no answer count for [portTest.askClients].
	clientMemory = time.Minute
)

// tenure is what a [portTest] knows under one holder.
type tenure struct {
	beside      vip.Address // the VIP in whose subnet address is
	address     netip.Addr  // this host's own
	addressRead time.Time

	// The other fields are set only on the holder.
	fullAt time.Time // when the queue of the port's socket was last full
	suspicion
}

// suspicion lasts from the moment at which no standby gets through at the VIP until one does.
type suspicion struct {
	verdict   hostreport.PortVerdict
	reception lan.Reception // the best so far

	// The other fields belong to [portTest.askClients].
	looked    time.Time
	ignored   int       // looks that have seen clients fail
	ignoredAt time.Time // the last of those
}

// judge returns [hostreport.PortTest.Verdict]. isPending says that this host's results at the standbys may be outdated.
func (p *portTest) judge(ctx context.Context, r *portRound, isPending bool) hostreport.PortVerdict {
	s := &p.tenure.suspicion
	port := r.own.Port
	if !r.own.VIP.IsValid() {
		return ""
	}
	if slices.ContainsFunc(p.cfg.Sockets.at(p.port.At), func(l netstate.Listener) bool { return l.Full }) {
		p.tenure.fullAt = time.Now()
	}
	// Behind a load balancer or a router, the standbys reach only the holder's own address.
	isClosedHere := port != lan.Echo && (r.isAloneClosed() || r.isClosedEverywhere())
	isSuspect := r.isVIPClosed() || r.isVIPMissed || isClosedHere
	// A port that has never answered a standby, on any host, may be meant for the clients alone.
	shouldAnswer := p.hasAnswered || r.isAloneClosed()
	switch {
	case r.tests.AnswersAtVIP(r.ID, port):
		*s = suspicion{}
	// A full queue comes before any suspicion, since it explains the silence without a firewall.
	case time.Since(p.tenure.fullAt) < fullMemory:
		s.verdict = hostreport.ServerFull
	case !isSuspect: // that clients have connected stays true, for when a standby can tell again
		s.verdict = ""
	case (shouldAnswer || r.isVIPMissed) && !r.place.isMinor():
		if s.reception != lan.Served {
			s.reception = max(s.reception, p.watchClients(ctx, r, port))
		}
		s.verdict = p.weigh(r, isPending)
	case shouldAnswer:
		s.verdict = p.askClients(func() lan.Reception { return p.watchClients(ctx, r, port) })
	// An operator may have closed some ports on purpose, and strangers may still try those. That is no outage while
	// any other port serves.
	case r.place.isMinor(), port == lan.Echo, r.answersAtAnyPort():
		s.verdict = hostreport.Untested
	default:
		s.verdict = p.askClients(func() lan.Reception {
			reception := p.watchClients(ctx, r, port)
			if reception == lan.Ignored {
				reception = max(reception, p.watchClients(ctx, r, lan.Echo))
			}
			return reception
		})
	}
	return s.verdict
}

// askClients returns the verdict on a port at which failing knocks prove no outage. Only clients that keep failing do,
// since a single one may be a stranger whom the firewall is meant to keep out. While none fails, it rarely looks.
func (p *portTest) askClients(look func() lan.Reception) hostreport.PortVerdict {
	s := &p.tenure.suspicion
	if time.Since(s.ignoredAt) >= clientMemory {
		s.ignored = 0
	}
	if s.reception != lan.Served && (s.ignored > 0 || time.Since(s.looked) >= testInterval/2) {
		s.reception = look()
		s.looked = time.Now()
		if s.reception == lan.Ignored {
			s.ignored++
			s.ignoredAt = s.looked
		}
	}
	switch {
	case s.reception == lan.Served:
		return hostreport.ClientsConnect
	case s.ignored >= confirmations:
		return hostreport.Unreachable
	}
	return hostreport.Untested
}

// answersAtAnyPort reports whether a standby gets through to some TCP port at this holder's VIPs.
func (r *groupRound) answersAtAnyPort() bool {
	for _, results := range r.results {
		for _, t := range results {
			if t.Holder == r.ID && t.AtVIP == hostreport.PortOpen {
				return true
			}
		}
	}
	return false
}

// weigh returns the verdict on a main port that should answer and does not. What the holder has seen of real clients comes
// first, since the knocks only stand in for clients.
func (p *portTest) weigh(r *portRound, isPending bool) hostreport.PortVerdict {
	t := p.tenure
	switch {
	case t.reception == lan.Served:
		return hostreport.ClientsConnect
	case t.reception == lan.Ignored, r.isVIPMissed:
		return hostreport.Unreachable
	case !r.isVIPClosed(): // the firewall may admit the port for the VIP alone
		return hostreport.Untested
	case r.own.Port != lan.Echo && len(p.cfg.Sockets.at(p.port.At)) == 0:
		return hostreport.Unreachable
	// The last verdict stays until the knocks at the standbys are confirmed, because the next case depends on them.
	case isPending:
		return t.verdict
	case r.areStandbysClosed(): // a new firewall on all hosts, which may admit the clients
		return hostreport.Untested
	}
	return hostreport.Unreachable
}

// watchClients takes watchTime unless a client is served, even if a flood or an error ends the look early. With the port
// [lan.Echo], it watches all clients of the VIP.
func (p *portTest) watchClients(ctx context.Context, r *portRound, port uint16) lan.Reception {
	a, _ := r.target() // this host has named it
	began := time.Now()
	reception := p.cfg.Network.WatchClients(ctx, lan.Visit{
		Link:    a.Interface,
		At:      netip.AddrPortFrom(r.own.VIP, port),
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
