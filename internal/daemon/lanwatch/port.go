package lanwatch

import (
	"context"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// ServicePort is this host's part in the test of a group's service port; see [hostreport.PortTest]. A host knocks at the
// standbys' own addresses, where the service need not run, since a refusal has passed the firewall too. A standby also
// knocks at the VIP. The holder's part is in port_holder.go. The test only reports. The zero value is ready for use.
type ServicePort struct {
	last atomic.Pointer[hostreport.PortTest]

	// The other fields belong to Run.
	cfg          PortConfig
	port         uint16 // outlasts a holder, whose successor may take long to learn it
	hasAnswered  bool   // a standby has got through to port at the VIP, with any holder
	holder       string // the member ID that tenure is about
	tenure       tenure
	closed       []string // the IDs of the hosts that were reported closed in the last round
	wasVIPClosed bool     // in that round
}

// PortConfig holds the dependencies of [ServicePort.Run]. All are required.
type PortConfig struct {
	Service  func() Service
	Status   func() cluster.Status
	Parts    func(cluster.Status) map[string]hostreport.Part // of the running hosts, by member ID
	Segments func() []hostreport.Segment                     // this host's
	Serves   func() bool                                     // this host holds, and has started the service
	IsCutOff func() bool                                     // this host knows that it has lost the clients' network
	Responds func(ctx context.Context, id string) bool
	Outside  *Outside
	Network  lan.Network
	Sockets  *Sockets
	// Changed is called with each new result, which the other hosts should learn at once.
	Changed func(context.Context, hostreport.PortTest)
}

// Service is what this host knows about a group's service.
type Service struct {
	VIPs  []vip.Address
	Probe netip.AddrPort // drill.probe, if it is set
	Ports []uint16       // that may be the service's, the best one first
}

// Result returns the last result; nil if this host takes no part.
func (p *ServicePort) Result() *hostreport.PortTest { return p.last.Load() }

// Run tests until ctx ends.
func (p *ServicePort) Run(ctx context.Context, cfg PortConfig) {
	p.cfg = cfg
	changed := time.Now()
	for wait.Sleep(ctx, wait.Coalesced(pauseAfter(changed))) {
		test := p.round(ctx)
		if reflect.DeepEqual(test, p.last.Load()) {
			continue
		}
		changed = time.Now()
		p.last.Store(test)
		if test == nil {
			test = new(hostreport.PortTest)
		}
		cfg.Changed(ctx, *test)
	}
}

// pauseAfter returns the time between two rounds, given the last change of the result. A miss is such a change, so it
// is confirmed quickly.
func pauseAfter(changed time.Time) time.Duration {
	if time.Since(changed) < hostreport.Interval {
		return time.Second
	}
	return 2 * time.Second
}

// portRound is what one round goes by.
type portRound struct {
	cluster.Status
	service Service
	others  []cluster.MemberStatus // the running hosts that could hold, except those that miss the VIP's network
	tests   hostreport.PortTests   // of those, and this host's last
	own     hostreport.PortTest    // the result so far
	// isVIPMissed says that the VIP fails the check of [Reach] for all standbys that can judge. They do not knock then.
	isVIPMissed bool
}

func (p *ServicePort) round(ctx context.Context) *hostreport.PortTest {
	service := p.cfg.Service()
	if len(service.VIPs) == 0 {
		return nil
	}
	r := p.begin(service)
	// What was learned under another holder is dropped first, so that none of it enters this round's verdict.
	if r.Leader.ID != p.holder {
		p.holder = r.Leader.ID
		p.tenure = tenure{}
	}
	isHolder := r.Leader.ID == r.ID
	if isHolder {
		p.chooseTarget(service)
	} else if told := r.tests[r.Leader.ID]; told.Holder == r.Leader.ID && told.VIP.IsValid() {
		p.setPort(told.Port)
	} else if service.Probe.IsValid() { // the holder has not reported yet
		p.setPort(service.Probe.Port())
	}
	r.own = hostreport.PortTest{Port: p.port, Holder: r.Leader.ID, VIP: p.tenure.vip}
	// Without a holder, or without a network, silence says nothing about the port. The result then names only the
	// target.
	if r.Leader.ID == "" || p.cfg.IsCutOff() || r.missesVIP(r.self()) {
		return &r.own
	}
	p.hasAnswered = p.hasAnswered || r.tests.AnswersAtVIP(r.Leader.ID, p.port)
	r.own.Address = p.ownAddress(r)
	// The knocks come before the verdict, which compares the VIP with this round's results at the standbys.
	isPending := p.knock(ctx, r)
	if isHolder {
		r.own.Verdict = p.judge(ctx, r, isPending)
	}
	return &r.own
}

func (p *ServicePort) begin(service Service) *portRound {
	r := &portRound{Status: p.cfg.Status(), service: service, tests: make(hostreport.PortTests)}
	parts := p.cfg.Parts(r.Status)
	for _, m := range r.Hosts() {
		part, runs := parts[m.ID]
		if runs && m.ID != r.ID && !m.Witness && m.Contact <= r.Detect && !r.missesVIP(m.Member) {
			r.others = append(r.others, m)
			r.tests[m.ID] = part.PortResults()
		}
	}
	if last := p.last.Load(); last != nil {
		r.tests[r.ID] = *last
	}
	missed := Unreachable(r.Status, func(id string) []hostreport.Segment { return parts[id].Segments })
	r.isVIPMissed = slices.ContainsFunc(missed, func(d diag.Diagnostic) bool { return d.Severity == diag.Critical })
	return r
}

func (r *portRound) self() cluster.Member {
	for _, m := range r.Members {
		if m.ID == r.ID {
			return m.Member
		}
	}
	return cluster.Member{}
}

// missesVIP reports whether a member gets no answer to ARP for a VIP. [Reach] reports that fault.
func (r *portRound) missesVIP(m cluster.Member) bool {
	return m.Reach.Failure != "" && !m.Reach.Probe && m.Reach.Term == r.Term
}

func (p *ServicePort) setPort(port uint16) {
	if port != p.port {
		p.port = port
		p.hasAnswered = false
		p.tenure.suspicion = suspicion{}
	}
}

// ownAddress returns [hostreport.PortTest.Address]. A firewall may treat the peers' network unlike that of the clients.
func (p *ServicePort) ownAddress(r *portRound) netip.Addr {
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
	named := r.namedVIP()
	for _, a := range r.service.VIPs {
		if a.Prefix.Addr() == named || !named.IsValid() {
			return a, true
		}
	}
	return vip.Address{}, false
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
func (p *ServicePort) knock(ctx context.Context, r *portRound) (isPending bool) {
	// When one host turns out closed, the same rules may just have reached the others.
	closed := r.closedHosts()
	hurry := slices.ContainsFunc(closed, func(id string) bool { return !slices.Contains(p.closed, id) })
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
			for _, order := range orders {
				order.Hurry = hurry && !order.VIP && !slices.Contains(closed, m.ID)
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
// The holder's own address is needed only to compare it with a closed one, or if the VIP has never answered. Hosts
// cannot be compared at different kinds of address, since a firewall may admit the port for the VIP alone. Pings are
// compared only when those of the VIP have ceased.
func (r *portRound) ordersFor(m cluster.Member, hasAnswered bool) (orders []Order) {
	told := r.tests[r.Leader.ID]
	isHolder := m.ID == r.Leader.ID
	if isHolder && r.own.Address.IsValid() && r.namedVIP().IsValid() {
		at := netip.AddrPortFrom(r.namedVIP(), r.own.Port)
		mayRest := told.Verdict == hostreport.Untested || told.Verdict == hostreport.ClientsConnect
		orders = append(orders, Order{Target: Target{m.ID, at, true}, From: r.own.Address, MayRest: mayRest})
	}
	needsComparison := len(r.closedHosts()) > 0 || (r.isVIPClosed() && !hasAnswered)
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
	return append(orders, Order{Target: Target{Host: m.ID, At: at}, From: from, MayRest: mayRest})
}

func nodeIP(m cluster.Member) netip.Addr {
	address, _ := netip.ParseAddrPort(m.Address) // Raft dials it
	return address.Addr()
}
