package daemon

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/wait"
)

// probe serves load balancer health probes. While its port is in use, this host
// votes but counts as unhealthy.
type probe struct {
	endpoint
	session *atomic.Pointer[group] // the running group; nil between sessions
	probers control.Probers
}

func (p *probe) start(ctx context.Context, address netip.AddrPort) {
	p.handle = func(ctx context.Context, l net.Listener) error {
		return control.ServeProbe(ctx, l, p.role, &p.probers, p.log)
	}
	if err := p.open(ctx, config.Admin{Listen: address}); err != nil {
		err = listenFailure("probe.listen", err)
		p.log.Warn("the probe endpoint is not listening, so this host holds only if no other can", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
}

func (p *probe) role(ctx context.Context) control.Role {
	if session := p.session.Load(); session != nil {
		return session.role(ctx)
	}
	return control.RoleStandby
}

const probeCheck = "probe.listen"

// checks returns a health check that fails while the probe's port is not open.
func (p *probe) checks() []health.Check {
	if !p.at.Listen.IsValid() {
		return nil
	}
	return []health.Check{{Name: probeCheck, Interval: listenRetry, Timeout: listenRetry, Probe: health.Own{
		What: "listen for load balancers",
		Try:  func(context.Context) error { return p.listenError() },
	}}}
}

const holderWait = time.Second // how long a probe response is delayed while no holder is known

// role returns the response to a load balancer probe. If all hosts relay, the
// load balancer need not notice a failover, so while no holder is known the
// response waits up to holderWait for the next one. So it does on a holder that is restarting.
func (g *group) role(ctx context.Context) control.Role {
	g.probes.DelayAnswer(ctx)
	for began := time.Now(); ; {
		now := g.roleNow()
		awaited := g.relaysAsStandby() || g.agent.State().Restart.InProgress()
		if now != control.RoleStandby || !awaited || time.Since(began) >= holderWait || !wait.Sleep(ctx, holderWait/100) {
			g.drain.Note(g.cfg.Probers.Last(), now.Passes())
			return now
		}
	}
}

func (g *group) roleNow() control.Role {
	_, relays := g.relay.Target()
	switch entrance := g.relaysAsStandby(); {
	case entrance && g.node.Lease().Held, !entrance && g.tenure().stage == answering:
		return control.RoleHolder
	case entrance && relays && g.drains():
		return control.RoleDraining
	case entrance && relays:
		return control.RoleRelay
	case g.probes.Invited():
		return control.RoleSuccessor
	}
	return control.RoleStandby
}

// relaysAsStandby reports whether this host accepts load balancer traffic as a
// standby, and relays it.
func (g *group) relaysAsStandby() bool {
	return g.cfg.settings().VIP.Relay != nil && !g.cfg.settings().Probe.OnlyHolder
}
