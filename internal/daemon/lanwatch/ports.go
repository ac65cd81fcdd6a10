package lanwatch

import (
	"context"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/serviceport"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// ServicePorts is this host's part in the test of a group's ports; see [hostreport.PortTest]. The holder names the ports,
// the main one first, and each host runs a [portTest] for each. The test only reports. The zero value is ready for use.
type ServicePorts struct {
	last atomic.Pointer[[]hostreport.PortTest]

	// The other fields belong to Run.
	cfg   PortConfig
	tests []*portTest // they outlast a holder, whose successor may take long to learn the ports
	// known are the last ports that any holder has named and that were no guess.
	known       []serviceport.Port
	holder      string    // the member ID of the last round's leader
	since       time.Time // when this host's service was first seen started; zero while it is not
	hasListened bool      // at a port that is no guess, since then
}

// PortConfig holds the dependencies of [ServicePorts.Run]. All are required.
type PortConfig struct {
	Service  func() Service
	Ports    func() []serviceport.Port // on this host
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
	Changed func(context.Context, []hostreport.PortTest)
}

// Service is what a group's file says about its service.
type Service struct {
	VIPs  []vip.Address
	Named []uint16 // see [serviceport.Named]
}

// learnTime is how long a new holder's service may take to open the ports of its predecessor.
const learnTime = 30 * time.Second

// Results returns the last results, the main port's first; nil if this host takes no part.
func (p *ServicePorts) Results() []hostreport.PortTest {
	if last := p.last.Load(); last != nil {
		return *last
	}
	return nil
}

// Run tests until ctx ends.
func (p *ServicePorts) Run(ctx context.Context, cfg PortConfig) {
	p.cfg = cfg
	changed := time.Now()
	for wait.Sleep(ctx, wait.Coalesced(pauseAfter(changed))) {
		results := p.round(ctx)
		if !reflect.DeepEqual(results, p.Results()) {
			changed = time.Now()
			p.last.Store(&results)
			cfg.Changed(ctx, results)
		}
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

// groupRound is what one round goes by, for all ports.
type groupRound struct {
	cluster.Status
	service Service
	others  []cluster.MemberStatus           // the running hosts that could hold, except those that miss the VIP's network
	results map[string][]hostreport.PortTest // of those, and this host's last
	// isVIPMissed says that the VIP fails the check of [Reach] for all standbys that can judge. They do not knock then.
	isVIPMissed bool
}

func (p *ServicePorts) round(ctx context.Context) []hostreport.PortTest {
	service := p.cfg.Service()
	if len(service.VIPs) == 0 {
		return nil
	}
	r := p.begin(service)
	// What was learned under another holder is dropped first, so that none of it enters this round's verdict.
	if r.Leader.ID != p.holder {
		p.holder = r.Leader.ID
		p.since = time.Time{}
		for _, t := range p.tests {
			t.tenure = tenure{}
		}
	}
	named := r.toldPorts()
	if r.Leader.ID == r.ID {
		named = p.choosePorts(service)
	}
	p.follow(named)

	// Each port has a goroutine, since a test may wait for seconds.
	results := make([]hostreport.PortTest, len(p.tests))
	var testing sync.WaitGroup
	for i, t := range p.tests {
		testing.Go(func() { results[i] = t.round(ctx, r.forPort(t.port.At.Port(), Place{i, len(p.tests)})) })
	}
	testing.Wait()
	return results
}

func (p *ServicePorts) begin(service Service) *groupRound {
	r := &groupRound{Status: p.cfg.Status(), service: service}
	r.results = map[string][]hostreport.PortTest{r.ID: p.Results()}
	parts := p.cfg.Parts(r.Status)
	for _, m := range r.Hosts() {
		part, runs := parts[m.ID]
		if runs && m.ID != r.ID && !m.Witness && m.Contact <= r.Detect && !r.missesVIP(m.Member) {
			r.others = append(r.others, m)
			r.results[m.ID] = part.PortResults()
		}
	}
	missed := Unreachable(r.Status, func(id string) []hostreport.Segment { return parts[id].Segments })
	r.isVIPMissed = slices.ContainsFunc(missed, func(d diag.Diagnostic) bool { return d.Severity == diag.Critical })
	return r
}

// missesVIP reports whether a member gets no answer to ARP for a VIP. [Reach] reports that fault.
func (r *groupRound) missesVIP(m cluster.Member) bool {
	return m.Reach.Failure != "" && !m.Reach.Probe && m.Reach.Term == r.Term
}

// toldPorts returns the ports that the holder has named in its tenure; none while its service starts.
func (r *groupRound) toldPorts() (ports []serviceport.Port) {
	for _, t := range r.results[r.Leader.ID] {
		if t.Holder == r.Leader.ID && t.VIP.IsValid() {
			ports = append(ports, serviceport.Port{At: netip.AddrPortFrom(t.VIP, t.Port), IsGuess: t.IsGuess})
		}
	}
	return ports
}

// choosePorts returns the ports that this holder names; none while its service starts. Without a certain port, the main
// one is [lan.Echo].
func (p *ServicePorts) choosePorts(service Service) []serviceport.Port {
	if !p.cfg.Serves() {
		p.since = time.Time{}
		return nil
	}
	if p.since.IsZero() {
		p.since = time.Now()
		p.hasListened = false
	}
	ports := p.cfg.Ports()
	if len(serviceport.Certain(ports)) > 0 {
		p.hasListened = true
		return ports
	}
	closed := slices.DeleteFunc(slices.Clone(p.known), func(port serviceport.Port) bool {
		_, isConfigured := service.addressOf(port.At.Addr())
		return !isConfigured
	})
	switch {
	case len(closed) == 0:
	case !p.hasListened && time.Since(p.since) < learnTime:
		return nil
	case p.hasListened && slices.Contains(service.Named, closed[0].At.Port()): // the server has ceased to listen
		return closed[:1]
	}
	// The server may have died, or an operator may have removed it. Its clients will show which.
	for _, port := range closed {
		if !slices.ContainsFunc(ports, func(guess serviceport.Port) bool { return guess.At.Port() == port.At.Port() }) {
			ports = append(ports, serviceport.Port{At: port.At, IsGuess: true})
		}
	}
	return slices.Insert(ports, 0, serviceport.Port{At: netip.AddrPortFrom(service.VIPs[0].Prefix.Addr(), lan.Echo)})
}

func (s Service) addressOf(ip netip.Addr) (_ vip.Address, found bool) {
	i := slices.IndexFunc(s.VIPs, func(a vip.Address) bool { return a.Prefix.Addr() == ip })
	if i < 0 {
		return vip.Address{}, false
	}
	return s.VIPs[i], true
}

// follow gives each named port its test. If none is named, the tests go on at the hosts' own addresses.
func (p *ServicePorts) follow(named []serviceport.Port) {
	if len(p.tests) == 0 {
		p.tests = []*portTest{{cfg: p.cfg}}
	}
	if len(named) == 0 {
		for _, t := range p.tests {
			t.unname()
		}
		return
	}
	var tests []*portTest
	for _, port := range named {
		t := &portTest{cfg: p.cfg}
		if i := slices.IndexFunc(p.tests, func(t *portTest) bool { return t.port.At.Port() == port.At.Port() }); i >= 0 {
			t = p.tests[i]
		}
		t.port = port
		tests = append(tests, t)
	}
	p.tests = tests
	if named[0].At.Port() != lan.Echo {
		p.known = slices.DeleteFunc(slices.Clone(named), func(port serviceport.Port) bool { return port.IsGuess })
	}
}
