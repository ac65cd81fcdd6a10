package supervisor

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/daemon/leftover"
)

// This file keeps the group's entry in the list of what has to be stopped if the daemon dies; see package leftover. The
// entry does not depend on the role, so a failover waits for no write.

// listLeftovers keeps the entry up to date until ctx is done. It stays after that only if the agent was cancelled
// on a member where the service may run. Outside a cluster, the service may be keepalived's by now.
func (g *Supervisor) listLeftovers(ctx context.Context) error {
	if leftover.Unit() == "" {
		return nil
	}
	for ctx.Err() == nil {
		changed := g.Units.Changed() // also by each reload
		var again <-chan time.Time
		if g.InTrial() { // nothing announces its end
			again = time.After(time.Second)
		}
		g.setLeftover(g.leftover())
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
		}
	}
	state := g.Agent.State()
	if state.Orders.Done || !state.MayRun() || g.Node.Status().Cluster == "" {
		g.setLeftover(nil)
	}
	return nil
}

// leftover returns the entry, or nil if there is no service, or if an operator or keepalived decides about it.
func (g *Supervisor) leftover() *leftover.Service {
	c := g.Active()
	items := g.Units.ToStop()
	hasService := c.Hooks.Notifies() || len(items) > 0
	if !hasService || g.Units.Unmanaged() || g.InTrial() {
		return nil
	}
	return leftover.ServiceOf(c, items)
}

func (g *Supervisor) setLeftover(s *leftover.Service) {
	path := leftover.Path(leftover.Unit())
	if path == "" {
		return
	}
	if err := g.Host.leftovers.Set(path, g.Name, s); err != nil { // a full /run must not stop the service
		g.Log.Warn("cannot record the service; if vipd dies, only its next start stops the service", zap.Error(err))
	}
}
