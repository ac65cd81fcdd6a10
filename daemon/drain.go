package daemon

import (
	"context"
	"slices"
	"sync"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
)

// drains reports whether a relaying host fails the probe, so that it can go
// away without loss. The holder never drains, and a host that relays knows a
// holder. So the load balancer always keeps one backend, unless it cannot probe
// the holder.
func (g *group) drains() bool {
	h := g.host
	if !g.node.Paused() && h.stops.Load() == 0 && (h.azure == nil || !h.azure.Imminent()) {
		return false
	}
	return !slices.ContainsFunc(g.node.Status().Leader.Checks, func(c cluster.Check) bool { return c.Name == probeCheck && !c.Healthy })
}

// drained reports whether this host can be interrupted without losing new
// relayed connections.
func (g *group) drained() bool { return !g.relaysAsStandby() || g.drain.Done() }

// awaitDrain delays shutdown until the load balancers have taken this host out
// of rotation. A further signal ends the wait. A system shutdown does not,
// since the network is about to go down.
func (g *group) awaitDrain(ctx context.Context) {
	if g.host.stops.Load() == 0 || g.drained() {
		return
	}
	g.cfg.Log.Info("waiting until the load balancer has taken this host out")
	shuttingDown := sync.OnceValue(func() bool { return health.IsShuttingDown(ctx) })
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g.drain.Await(ctx, func() bool {
		if stops := g.host.stops.Load(); stops > 2 || stops == 2 && !shuttingDown() {
			cancel()
		}
		return g.roleNow() == control.RoleDraining
	})
}
