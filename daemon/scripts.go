package daemon

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/daemon/internal/poll"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/hooks"
)

// scripts runs the operator's scripts for the agent.
type scripts struct {
	runner    *hooks.Runner
	node      *election.Node
	notifying lease.Mutex // held during Run and stopService
	last      string      // the state of the last notify; guarded by notifying
	started   atomic.Bool // no hook has stopped the service since the last MASTER hook began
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

// stopService runs the STOP hooks although the agent keeps running, and then
// replaces the hooks with next. No call from the agent can come in between.
func (x *scripts) stopService(ctx context.Context, term uint64, next hooks.Config) error {
	x.notifying.Lock()
	defer x.notifying.Unlock()
	defer x.runner.Set(next)
	if x.last == string(agent.Stop) {
		return nil // the daemon is shutting down
	}
	err := x.notify(ctx, hooks.Event{
		State: string(agent.Stop), Previous: x.last, Term: term, Reason: "the group has left the configuration", Leader: x.node.Status().Leader.Name,
	})
	if err != nil {
		return fmt.Errorf("the STOP hook failed, so the service may still run on this host: %w", err)
	}
	return nil
}

// Prepare runs the prepare script, which warms the service up.
func (x *scripts) Prepare(ctx context.Context, reason string) error {
	s := x.node.Status()
	return x.runner.Prepare(ctx, hooks.Event{Term: s.Term, Reason: reason, Leader: s.Leader.Name})
}

// Fence runs the fence script against a previous holder.
func (x *scripts) Fence(ctx context.Context, previous cluster.Member, term uint64, reason string) error {
	address := previous.Address
	if a, err := netip.ParseAddrPort(address); err == nil {
		address = a.Addr().String()
	}
	return x.runner.Fence(ctx, hooks.Event{
		Term: term, Reason: reason, Leader: x.node.Status().Leader.Name, OldHolder: previous.Name, OldAddress: address,
	})
}

const scriptCheckInterval = 10 * time.Second

// watchScripts reports to the agent every 10 s whether the scripts can be
// started. The check may hang on disk I/O; when ctx is done, a hung check is
// abandoned.
func (g *group) watchScripts(ctx context.Context) error {
	for {
		seen := make(chan error, 1)
		go func() { seen <- g.cfg.Scripts.Runnable() }()
		select {
		case err := <-seen:
			g.agent.Report(agent.Runnable{Err: hint.Text(err)})
		case <-ctx.Done():
			return nil
		}
		if !poll.Sleep(ctx, scriptCheckInterval) {
			return nil
		}
	}
}
