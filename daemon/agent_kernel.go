package daemon

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
)

// agentKernel is the kernel as a group's agent uses it.
type agentKernel struct {
	Kernel
	g       *group
	greeted atomic.Uint64 // the term of the last greeting
}

// Bind binds the VIPs if they are granted and no other machine has them.
//
// It first points the members' relays at this host. From then on this host resets the previous holder's connections,
// and their clients reconnect at once through any member. One that still relayed to the previous holder would lose the SYN.
func (k *agentKernel) Bind(validFor time.Duration) error {
	if l := k.g.node.Lease(); l.Held && k.greeted.Swap(l.Term) != l.Term {
		k.g.relay.Greet(l.Term)
	}
	if err := k.g.grants.await(); err != nil {
		return err
	}
	if err := k.g.vacancy.await(); err != nil {
		return err
	}
	return k.Kernel.Bind(validFor)
}

// Bindable returns why Bind would fail, or nil. It tells the agent for how long to ignore an obstacle of the interfaces.
func (k *agentKernel) Bindable() error {
	err := k.g.bindable()
	if _, ok := errors.AsType[interface {
		error
		OfInterfaces()
	}](err); ok {
		return toleratedError{err, k.g.tolerance()}
	}
	return err
}

// Announce queues the announcements of all VIPs.
func (k *agentKernel) Announce() error {
	if _, bare := k.g.cfg.Platform.(bareKernel); bare {
		return k.Kernel.Announce()
	}
	return k.g.sender.Announce(k.g.cfg.Platform.Config().Addresses)
}

// AnnounceAdded queues those of the VIPs that the last reload added.
func (k *agentKernel) AnnounceAdded() error {
	if _, bare := k.g.cfg.Platform.(bareKernel); bare {
		return k.Kernel.AnnounceAdded()
	}
	return k.g.sender.Announce(k.g.cfg.Platform.Added())
}

// ResetConnections records a failure for the status.
func (k *agentKernel) ResetConnections() error { return k.g.resets.Note(k.Kernel.ResetConnections()) }

// Connections records a failure for the status.
func (k *agentKernel) Connections() ([]cluster.Connection, error) {
	found, err := k.Kernel.Connections()
	return found, k.g.resets.Note(err)
}

// bindable returns why this host could not bind the VIPs, or nil.
func (g *group) bindable() error {
	if err := g.grants.obstacle(); err != nil {
		return err
	}
	if d := g.vacancy.owner.Load(); d != nil {
		return d.Err()
	}
	return g.cfg.Kernel.Bindable()
}

// reportBindable tells the agent that an obstacle has come or gone.
func (g *group) reportBindable() { g.agent.Report(agent.Bindable{Err: hint.Text(g.bindable())}) }

// awaitVIPs blocks until the VIPs are granted and no other machine serves them. That may be the previous holder, in
// another group or in the cluster that it has recovered.
func (g *group) awaitVIPs(ctx context.Context) error {
	if !g.awaitTenure(ctx, func() bool { return g.grants.check() == nil && g.vacancy.await() == nil }) {
		return context.Cause(ctx)
	}
	return nil
}

// tolerance returns how long a fault of the network may last without consequences. With a grace period it outlasts
// the lease: a holder that has lost its peers too would otherwise stop its service for a switchover that cannot succeed.
func (g *group) tolerance() time.Duration {
	if g.cfg.settings().Grace > 0 {
		return g.node.Detect()
	}
	return g.node.Detect() / 2
}

// interfaceError is an obstacle that the state of the interfaces causes.
type interfaceError struct{ error }

func (e interfaceError) Unwrap() error { return e.error }

// OfInterfaces marks the error for [agentKernel.Bindable]. Any [Kernel] may return errors with this method.
func (interfaceError) OfInterfaces() {}

type toleratedError struct {
	error
	limit time.Duration
}

func (e toleratedError) Unwrap() error            { return e.error }
func (e toleratedError) Tolerance() time.Duration { return e.limit }
