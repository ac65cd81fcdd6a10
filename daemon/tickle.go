package daemon

import (
	"context"
	"time"

	"github.com/vipd/vipd/daemon/internal/poll"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/vip"
)

// Connections lists the connections of the clients.
func (k *kernel) Connections() ([]cluster.Connection, error) {
	found, err := k.Binder.Connections()
	list := make([]cluster.Connection, 0, len(found))
	for _, c := range found {
		list = append(list, cluster.Connection(c))
	}
	return list, err
}

// Tickle sends tickle ACKs, so that clients find out that their connections are
// gone.
func (k *kernel) Tickle(connections []cluster.Connection) error {
	list := make([]vip.Connection, 0, len(connections))
	for _, c := range connections {
		list = append(list, vip.Connection(c))
	}
	if g := k.gate.Load(); g != nil && g.Relay() != nil {
		return g.Relay().Tickle(k.Binder, list)
	}
	return k.Binder.Tickle(list)
}

// inherit queues the previous holder's client connections for a reset. If the
// queue is full, they are dropped, and those clients notice the move later.
func (g *group) inherit(connections []cluster.Connection) {
	select {
	case g.inherited <- connections:
	default:
	}
}

// servicePollInterval is the polling interval while waiting for the service to start.
const servicePollInterval = 2 * time.Millisecond

// runTickles resets the inherited connections, until ctx is done. It first
// waits for the service to be up, since the clients reconnect immediately.
func (g *group) runTickles(ctx context.Context) error {
	for {
		select {
		case connections := <-g.inherited:
			if !g.awaitService(ctx) {
				continue
			}
			if err := g.cfg.Kernel.Tickle(connections); err != nil {
				g.cfg.Log.Warn("some clients will notice the move late", zap.String("error", hint.Text(err)))
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// awaitService waits until the notify script has started the service, and reports false if that
// takes longer than the script may take.
func (g *group) awaitService(ctx context.Context) bool {
	for end := time.Now().Add(g.cfg.settings().Hooks.Timeout + time.Second); time.Now().Before(end); {
		if h := g.agent.State().Holding(time.Now()); h.Held && h.Starting == 0 {
			return true
		}
		if !poll.Sleep(ctx, servicePollInterval) {
			return false
		}
	}
	return false
}
