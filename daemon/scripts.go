package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/services"
)

// scripts runs the operator's scripts and units for the agent.
type scripts struct {
	runner    *hooks.Runner
	units     *services.Manager
	node      *election.Node
	host      *host
	vetTarget func(cluster.Member) error // why the host must not be fenced
	notifying lease.Mutex                // held during Run and stopService
	last      string                     // the state of the last notify; guarded by notifying
	started   atomic.Bool                // no hook has stopped the service since the last MASTER hook began
	running   atomic.Bool                // the same for the units, since their last start began
}

// mayRun reports whether the service may run on this host.
func (x *scripts) mayRun() bool { return x.started.Load() || x.running.Load() }

// Start starts the units.
func (x *scripts) Start(ctx context.Context) error {
	x.notifying.Lock()
	defer x.notifying.Unlock()
	x.running.Store(true)
	return x.units.Start(ctx)
}

// Stop stops the units.
func (x *scripts) Stop(ctx context.Context) error {
	err := x.units.Stop(ctx)
	if err == nil {
		x.running.Store(false)
	}
	return err
}

// Run runs the notify hook for a change of role.
func (x *scripts) Run(ctx context.Context, role, previous agent.Role, term uint64, reason string) error {
	x.notifying.Lock()
	defer x.notifying.Unlock()
	return x.notify(ctx, hooks.Event{
		State: string(role), Previous: string(previous), Term: term, Reason: reason, Leader: x.node.Status().Leader.Name,
	})
}

// notify runs the notify hooks. The caller holds x.notifying.
func (x *scripts) notify(ctx context.Context, e hooks.Event) error {
	if ctx.Err() != nil {
		return context.Cause(ctx) // no script would run, so none knows of this state
	}
	x.last = e.State
	master := e.State == string(agent.Master)
	if master {
		x.started.Store(true)
	}
	err := x.runner.Notify(ctx, e)
	if !master && err == nil {
		x.started.Store(false)
	}
	return err
}

// stopService runs the STOP hooks and stops the units in place of the agent, and then
// replaces the hooks with next and forgets the units. No start by the agent can come in between.
func (x *scripts) stopService(ctx context.Context, term uint64, reason string, next hooks.Config) error {
	x.notifying.Lock()
	defer x.notifying.Unlock()
	defer x.runner.Set(next)
	if x.last == string(agent.Stop) {
		return nil // the daemon is shutting down
	}
	err := x.notify(ctx, hooks.Event{
		State: string(agent.Stop), Previous: x.last, Term: term, Reason: reason, Leader: x.node.Status().Leader.Name,
	})
	if err != nil {
		err = fmt.Errorf("the STOP hook failed, so the service may still run on this host: %w", err)
	}
	x.units.Set(nil, nil)
	return errors.Join(err, x.Stop(ctx))
}

// Prepare runs the prepare script, which warms the service up.
func (x *scripts) Prepare(ctx context.Context, reason string) error {
	x.units.Allow()
	s := x.node.Status()
	return x.runner.Prepare(ctx, hooks.Event{Term: s.Term, Reason: reason, Leader: s.Leader.Name})
}

// Fence runs the fence script or agent against a previous holder.
func (x *scripts) Fence(ctx context.Context, previous cluster.Member, term uint64, reason string) error {
	if err := x.vetTarget(previous); err != nil {
		return err
	}
	address := previous.Address
	if a, err := netip.ParseAddrPort(address); err == nil {
		address = a.Addr().String()
	}
	err := x.runner.Fence(ctx, hooks.Event{
		Term: term, Reason: reason, Leader: x.node.Status().Leader.Name, OldHolder: previous.Name, OldAddress: address,
	})
	if err != nil {
		x.host.verifier.devices.Doubt()
	}
	return err
}

const scriptCheckInterval = 10 * time.Second

// watchScripts reports to the agent whether the scripts and the units can be started: every 10 s, and
// when a unit changes. The check of the scripts may hang on disk I/O; when ctx is done, a hung check is
// abandoned.
func (g *group) watchScripts(ctx context.Context) error {
	var ofScripts error
	seen, due := make(chan error, 1), time.After(0)
	for changed := g.units.Changed(); ; {
		select {
		case <-due:
			go func() { seen <- g.cfg.Scripts.Runnable() }()
			continue
		case ofScripts = <-seen:
			due = time.After(scriptCheckInterval)
		case <-changed:
			changed = g.units.Changed()
		case <-ctx.Done():
			return nil
		}
		g.agent.Report(agent.Runnable{Err: hint.Text(cmp.Or(ofScripts, g.units.Obstacle(ctx)))})
		if g.agent.State().Hook.OfUnits && g.units.Stopped() {
			g.agent.Report(agent.UnitsStopped{})
		}
	}
}
