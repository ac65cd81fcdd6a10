package daemon

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/vip"
)

// ResetConnections resets the connections to the VIPs, and blocks new ones
// until the next Bind: a client that reconnected immediately would hang once
// the VIPs are removed.
//
// It waits only while the gate is open, since the kernel walks all sockets of
// the host. Afterwards only the local service sees the reset. That still
// matters, or old connections would resume if the VIPs came back.
func (k *kernel) ResetConnections() error {
	binds := k.binds.Load()
	if g := k.gate.Load(); g != nil {
		g.StopAdmitting()
	}
	result, abandoned := make(chan error), make(chan struct{})
	defer close(abandoned)
	k.resetting.Go(func() {
		err := k.reset(k.Binder, func() bool { return k.binds.Load() != binds })
		select {
		case result <- err:
		case <-abandoned:
			if err != nil {
				k.log.Warn("cannot reset the connections to the VIPs", zap.String("error", hint.Text(err)))
			}
		}
	})
	for left := k.Deadline() - boottime(); left > 0; left = k.Deadline() - boottime() {
		select {
		case err := <-result:
			return err
		case <-time.After(time.Duration(left)):
		}
	}
	return nil
}

// prepareResets lists the connections in the background, once for all groups. The kernel then loads the modules for
// that, which would otherwise delay the first switchover and use up the time of its reset.
func (k *kernel) prepareResets(cfg vip.Config) {
	k.prepared.Do(func() {
		k.resetting.Go(func() { _, _ = vip.NewBinder(cfg).Connections() }) // a reset reports any lasting failure
	})
}

// reset ends the connections to the addresses of b; see [vip.Binder.ResetUnless]. Translated connections can be
// reset only through an open gate.
func (k *kernel) reset(b *vip.Binder, obsolete func() bool) error {
	var translated error
	var both sync.WaitGroup
	if k.Deadline() > boottime() {
		both.Go(func() { translated = b.ResetTranslated() })
	}
	err := b.ResetUnless(obsolete)
	both.Wait()
	return errors.Join(err, translated)
}

// reportingMover records the agent's failures to pass connections on, for the status.
type reportingMover struct {
	agent.Mover
	resets *netcheck.Resets
}

func (m reportingMover) Bequeath(ctx context.Context, to cluster.Member, connections []cluster.Connection) error {
	return m.resets.Note(m.Mover.Bequeath(ctx, to, connections))
}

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

// inheritedLists is how many lists of connections, of up to 500 each, can wait for their reset.
const inheritedLists = 2048

// inherit queues the previous holder's client connections for a reset.
func (g *group) inherit(connections []cluster.Connection) {
	select {
	case g.inherited <- connections:
	default:
		g.noteLateClients(errors.New("the previous holder had too many connections"))
	}
}

func (g *group) noteLateClients(err error) {
	if g.resets.Note(err) != nil {
		g.cfg.Log.Warn("some clients will notice the move late", zap.String("error", hint.Text(err)))
	}
}

const (
	// tickleRepeat is when the tickles are sent again, since a burst may lose some, or precede the announcement of
	// their VIP. Linux answers one per connection in 500 ms.
	tickleRepeat = time.Second
)

// runTickles resets the inherited connections, until ctx is done. It first
// waits for the service to be up, since the clients reconnect immediately.
func (g *group) runTickles(ctx context.Context) error {
	var sent [][]cluster.Connection
	var repeat <-chan time.Time
	for {
		select {
		case connections := <-g.inherited:
			if !g.awaitService(ctx) {
				g.dropInherited(ctx)
				continue
			}
			g.noteLateClients(g.cfg.Kernel.Tickle(connections))
			sent, repeat = append(sent, connections), time.After(tickleRepeat)
		case <-repeat:
			if g.sender.Introducing() {
				repeat = time.After(tickleRepeat)
				continue
			}
			for _, connections := range sent {
				if g.node.Lease().Held {
					_ = g.cfg.Kernel.Tickle(connections) // the first attempt has reported any lasting failure
				}
			}
			sent = nil
		case <-ctx.Done():
			return nil
		}
	}
}

// dropInherited gives up on the queued connections, since the service has not started.
func (g *group) dropInherited(ctx context.Context) {
	for len(g.inherited) > 0 {
		<-g.inherited
	}
	if ctx.Err() == nil && g.node.Lease().Held { // otherwise the VIPs have moved on
		g.noteLateClients(errors.New("the service did not start in time"))
	}
}

// awaitService waits until the notify script has started the service, and reports false if that
// takes longer than the script may take.
func (g *group) awaitService(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, g.cfg.settings().Hooks.Timeout+time.Second)
	defer cancel()
	return g.awaitTenure(ctx, func() bool { return g.tenure().stage >= bound && g.agent.State().Holding(time.Now()).Starting == 0 })
}
