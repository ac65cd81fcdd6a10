package lanwatch

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/serviceport"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// portTest is the part of [ServicePorts] that tests one port. A host knocks at the standbys' own addresses, where the
// service need not run, since a refusal has passed the firewall too. A standby also knocks at the VIP. The holder's
// verdict is in port_holder.go.
type portTest struct {
	cfg          PortConfig
	port         serviceport.Port // its address is zero while the holder names none
	hasAnswered  bool             // a standby has got through to the port at the VIP, with any holder
	tenure       tenure
	closed       []string // the IDs of the hosts that were reported closed in the last round
	wasVIPClosed bool     // in that round
}

// unname notes that the holder no longer asks for knocks at the VIP.
func (p *portTest) unname() {
	p.port.At = netip.AddrPortFrom(netip.Addr{}, p.port.At.Port())
	p.tenure.suspicion = suspicion{}
}

// portRound is what one round goes by, for one port.
type portRound struct {
	*groupRound
	place Place
	tests hostreport.PortTests // see [groupRound.results]
	own   hostreport.PortTest  // the result so far
}

func (r *groupRound) forPort(port uint16, place Place) *portRound {
	tests := make(hostreport.PortTests)
	for id, results := range r.results {
		tests[id] = hostreport.ResultAt(results, port)
	}
	return &portRound{groupRound: r, place: place, tests: tests, own: hostreport.PortTest{Port: port, Holder: r.Leader.ID}}
}

func (p *portTest) round(ctx context.Context, r *portRound) hostreport.PortTest {
	isHolder := r.Leader.ID == r.ID
	r.own.IsGuess = p.port.IsGuess
	if isHolder {
		r.own.VIP = p.port.At.Addr()
	}
	// Without a holder, or without a network, silence says nothing about the port. The result then names only the
	// target.
	if r.Leader.ID == "" || p.cfg.IsCutOff() || r.missesVIP(r.self()) {
		return r.own
	}
	p.hasAnswered = p.hasAnswered || r.tests.AnswersAtVIP(r.Leader.ID, r.own.Port)
	r.own.Address = p.ownAddress(r)
	// The knocks come before the verdict, which compares the VIP with this round's results at the standbys.
	isPending := p.knock(ctx, r)
	if isHolder {
		r.own.Verdict = p.judge(ctx, r, isPending)
	}
	return r.own
}

func (r *portRound) self() cluster.Member {
	for _, m := range r.Members {
		if m.ID == r.ID {
			return m.Member
		}
	}
	return cluster.Member{}
}

// ownAddress returns [hostreport.PortTest.Address]. A firewall may treat the peers' network unlike that of the clients.
func (p *portTest) ownAddress(r *portRound) netip.Addr {
	a, found := r.target()
	isShared := slices.ContainsFunc(p.cfg.Segments(), func(s hostreport.Segment) bool {
		ip, _ := netip.ParseAddr(s.VIP) // this host has written it
		return s.Interface == a.Interface && ip.Is4() == a.Prefix.Addr().Is4() && s.Shared == hostreport.Yes
	})
	if !found || (!isShared && r.Leader.ID != r.ID) {
		return netip.Addr{}
	}
	if p.tenure.beside != a || time.Since(p.tenure.addressRead) >= hostreport.Interval {
		p.tenure.beside = a
		p.tenure.address = p.cfg.Network.AddressBeside(a.Interface, a.Prefix.Addr())
		p.tenure.addressRead = time.Now()
	}
	return p.tenure.address
}

// target returns the VIP that the holder has named or, until it has, the first. found is false if this host lacks it.
func (r *portRound) target() (a vip.Address, found bool) {
	if named := r.namedVIP(); named.IsValid() {
		return r.service.addressOf(named)
	}
	return r.service.VIPs[0], true
}

// namedVIP returns the VIP at which the holder wants the standbys to knock; the zero Addr if there is none.
func (r *portRound) namedVIP() netip.Addr {
	if r.Leader.ID == r.ID {
		return r.own.VIP
	}
	if told := r.tests[r.Leader.ID]; told.Holder == r.Leader.ID {
		return told.VIP
	}
	return netip.Addr{}
}

// knock fills in the results at the other hosts and the VIP. It reports whether one of them is about to change.
func (p *portTest) knock(ctx context.Context, r *portRound) (isPending bool) {
	// When one host turns out closed, the same rules may just have reached the others.
	closed := r.closedHosts()
	hurry := slices.ContainsFunc(closed, func(id string) bool { return !slices.Contains(p.closed, id) })
	hurryAtVIP := hurry && !r.isVIPClosed()
	hurry = hurry || (r.isVIPClosed() && !p.wasVIPClosed)
	p.closed = closed
	p.wasVIPClosed = r.isVIPClosed()

	var knocking sync.WaitGroup
	var mu sync.Mutex
	hosts := make(map[string]hostreport.PortState)
	// Each host has a goroutine, so that one silent host does not delay the knocks at the others.
	for _, m := range r.others {
		orders := r.ordersFor(m.Member, p.hasAnswered)
		knocking.Go(func() {
			yields := false
			for _, order := range orders {
				order.Yields = yields
				order.Hurry = hurry && !slices.Contains(closed, m.ID)
				if order.VIP {
					order.Hurry = hurryAtVIP
				}
				order.Place = r.place
				order.HasAnswered = p.hasAnswered
				order.Responds = func() bool { return p.cfg.Responds(ctx, m.ID) }
				result := p.cfg.Outside.Test(order)
				mu.Lock()
				isPending = isPending || result.Pending
				if order.VIP {
					r.own.AtVIP = result.State
				} else if result.State != "" {
					hosts[m.ID] = result.State
				}
				mu.Unlock()
				yields = order.VIP && result.Pending // the budget goes first to the address that clients use
			}
		})
	}
	knocking.Wait()
	r.own.Hosts = hosts
	return isPending
}

// closedHosts returns the IDs of the hosts that any host finds closed at their own address.
func (r *portRound) closedHosts() (ids []string) {
	for _, t := range r.tests {
		if t.Port != r.own.Port {
			continue
		}
		for id, state := range t.Hosts {
			if state != hostreport.PortOpen {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func (r *portRound) isVIPClosed() bool {
	return r.tests.AtVIP(r.Leader.ID, r.own.Port) == hostreport.PortClosed
}

// isClosedEverywhere reports whether each host is found closed at its own address, and none open.
func (r *portRound) isClosedEverywhere() bool {
	for _, t := range r.tests {
		if t.Port == r.own.Port && slices.Contains(slices.Collect(maps.Values(t.Hosts)), hostreport.PortOpen) {
			return false
		}
	}
	closed := r.closedHosts()
	if r.own.Port == lan.Echo { // only the holder pings, and so nobody pings it
		closed = append(closed, r.ID)
	}
	isUnknown := func(m cluster.MemberStatus) bool { return !slices.Contains(closed, m.ID) }
	return slices.Contains(closed, r.ID) && !slices.ContainsFunc(r.others, isUnknown)
}

// ordersFor returns the tests of another host.
//
// The holder's own address is needed only to compare it with a closed one, or if a VIP that is closed does not
// prove an outage: it has never answered, or the port is not the main one. Hosts cannot be compared at different kinds of
// address, since a firewall may admit the port for the VIP alone. Pings are compared only when those of the VIP have
// ceased.
func (r *portRound) ordersFor(m cluster.Member, hasAnswered bool) (orders []Order) {
	told := r.tests[r.Leader.ID]
	isHolder := m.ID == r.Leader.ID
	if isHolder && r.own.Address.IsValid() && r.namedVIP().IsValid() {
		at := netip.AddrPortFrom(r.namedVIP(), r.own.Port)
		mayRest := told.Verdict == hostreport.Untested || told.Verdict == hostreport.ClientsConnect
		orders = append(orders, Order{Target: Target{m.ID, at, true}, From: r.own.Address, MayRest: mayRest})
	}
	needsComparison := len(r.closedHosts()) > 0 || (r.isVIPClosed() && (!hasAnswered || r.place.isMinor()))
	if r.own.Port == lan.Echo {
		needsComparison = r.Leader.ID == r.ID && r.isVIPClosed()
	}
	if !needsComparison && (len(orders) > 0 || r.own.Port == lan.Echo) {
		return orders
	}
	from := r.own.Address
	to := r.tests[m.ID].Address
	if !from.IsValid() || !to.IsValid() || from.Is4() != to.Is4() {
		from = nodeIP(r.self())
		to = nodeIP(m)
	}
	mayRest := r.isClosedEverywhere() && told.Verdict != hostreport.Unreachable
	at := netip.AddrPortFrom(to, r.own.Port)
	return append(orders, Order{Host: m.ID, At: at, From: from, MayRest: mayRest})
}

func nodeIP(m cluster.Member) netip.Addr {
	address, _ := netip.ParseAddrPort(m.Address) // Raft dials it
	return address.Addr()
}
