package netcheck

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/internal/wait"
)

// ServicePort finds out to which hosts a connection to the service's port gets through. The service need not run
// there: a refusal has passed the firewall too. The zero value is ready for use.
type ServicePort struct{ last atomic.Pointer[portResult] }

type portResult struct {
	port   uint16
	passes map[string]readiness.Evidence
}

// closedInterval is the time between two attempts on a member that has dropped the last one, since its firewall may take
// more for a scan. An attempt is up to three SYNs.
const closedInterval = 2 * silentInterval

// PortConfig holds the dependencies of [ServicePort.Run].
type PortConfig struct {
	Service  func() string // drill.probe, if it is set
	Status   func() cluster.Status
	Connect  func(context.Context, []netip.AddrPort) []readiness.Outcome
	Responds func(ctx context.Context, id string) bool
}

// Result returns the port, 0 if none is known, and the result for each member by ID.
func (p *ServicePort) Result() (uint16, map[string]readiness.Evidence) {
	if last := p.last.Load(); last != nil {
		return last.port, last.passes
	}
	return 0, nil
}

// Run tests at intervals until ctx ends.
func (p *ServicePort) Run(ctx context.Context, cfg PortConfig) {
	dropped := make(map[netip.AddrPort]drop)
	for wait.Sleep(ctx, coalesce.Wait(readiness.Interval)) {
		port := readiness.Target(cfg.Service()).Port()
		if port == 0 {
			p.last.Store(nil)
			continue
		}
		s := cfg.Status()
		passes := make(map[string]readiness.Evidence)
		for _, m := range s.Hosts() {
			if at, err := netip.ParseAddrPort(m.Address); err == nil && m.ID != s.ID && !m.Witness {
				passes[m.ID] = cfg.passes(ctx, m.ID, netip.AddrPortFrom(at.Addr(), port), dropped)
			}
		}
		p.last.Store(&portResult{port, passes})
	}
}

// drop is the last of the attempts in a row on one member's port that got no answer.
type drop struct {
	at      time.Time
	verdict readiness.Evidence
}

// passes blames a firewall only if the member answers on the peer port after each of two failed attempts. It keeps dropped
// up to date.
func (cfg PortConfig) passes(ctx context.Context, id string, at netip.AddrPort, dropped map[netip.AddrPort]drop) readiness.Evidence {
	last := dropped[at]
	if time.Since(last.at) < closedInterval {
		return last.verdict
	}
	delete(dropped, at)
	tries := 2
	if last.verdict == readiness.No {
		tries = 1
	}
	for range tries {
		switch outcome := cfg.Connect(ctx, []netip.AddrPort{at})[0]; {
		case outcome == readiness.Connected, outcome == readiness.Refused:
			return readiness.Yes
		case outcome != readiness.Dropped:
			return ""
		case !cfg.Responds(ctx, id):
			dropped[at] = drop{at: time.Now()}
			return ""
		}
	}
	dropped[at] = drop{time.Now(), readiness.No}
	return readiness.No
}
