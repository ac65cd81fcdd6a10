package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services"
)

// This file runs the operator's hooks and the items of the key services when the agent asks for it. It also tells the
// agent whether this host could start them, so that a host with a missing script or a broken watchdog is not chosen as
// the holder.

// Hooks runs the operator's scripts and units for the agent.
type Hooks struct {
	g         *Supervisor
	notifying lease.Mutex // held during Run and stopAfterAgent
	last      string      // the state of the last notify; guarded by notifying, like the next two
	lastErr   error
	trace     trace
}

// Start starts the units.
func (x *Hooks) Start(ctx context.Context) error {
	if len(x.g.Active().Services) > 0 { // else Run waits: the agent may cancel this call, and would then skip the MASTER hook
		x.g.Node.YieldToOtherGroups(ctx)
	}
	x.notifying.Lock()
	defer x.notifying.Unlock()
	return x.g.Units.Start(ctx)
}

// StartBefore starts the units that come before the VIPs.
func (x *Hooks) StartBefore(ctx context.Context) error {
	x.notifying.Lock()
	defer x.notifying.Unlock()
	return x.g.Units.StartThrough(ctx, x.g.Active().VIPAfter)
}

// Stop stops the units.
func (x *Hooks) Stop(ctx context.Context) error { return x.g.Units.Stop(ctx) }

// StopAfter stops the units that come after the VIPs.
func (x *Hooks) StopAfter(ctx context.Context) error {
	return x.g.Units.StopAfter(ctx, x.g.Active().VIPAfter)
}

// Run runs the notify hook for a change of role.
func (x *Hooks) Run(ctx context.Context, role, previous agent.Role, term uint64, reason string) error {
	if role == agent.Master && len(x.g.Active().Services) == 0 {
		x.g.Node.YieldToOtherGroups(ctx)
	}
	x.notifying.Lock()
	defer x.notifying.Unlock()
	e := hooks.Event{State: string(role), Previous: string(previous), Term: term, Reason: reason, Holders: x.g}
	err := x.notifyAndTrace(ctx, e)
	// After the stop, no status will report the script.
	if _, goesOn := x.g.Scripts.Detached()[string(agent.Master)]; goesOn && role == agent.Stop {
		x.g.Log.Warn("the notify script for MASTER still runs, and may start the service after vipd has stopped", zap.String("hint", "end it"))
	}
	if role == agent.Stop && x.g.Agent.State().Removal.Active {
		x.g.Units.Set(nil, nil) // so that the stop that follows is their last, and covers the unmanaged ones
	}
	return err
}

// notify runs the notify hooks, or returns [dirty.ErrNoHook]. The caller holds x.notifying. The error matters, because
// a change of role without a hook proves no stop. While keepalived still decides about the service, no hook runs.
func (x *Hooks) notify(ctx context.Context, e hooks.Event) error {
	if ctx.Err() != nil {
		return context.Cause(ctx) // no script would run, so none knows of this state
	}
	if x.g.InTrial() {
		return nil
	}
	configured, err := x.g.Scripts.TryNotify(ctx, e)
	x.last = e.State
	x.lastErr = err
	if !configured {
		return dirty.ErrNoHook
	}
	return err
}

// stopAfterAgent runs the STOP hooks and stops the units of an agent that has ended.
// It returns why the hooks may have left the service running, and the error of the units.
func (x *Hooks) stopAfterAgent(ctx context.Context, reason string) (ofHooks, ofUnits error) {
	x.notifying.Lock()
	defer x.notifying.Unlock()
	var missing error
	if x.g.Agent.State().Run.Hooked && slices.Contains(services.MissingStops(x.g.Active().Hooks), string(agent.Stop)) {
		missing = errors.New(diag.NoStopHook(string(agent.Stop)))
	}
	if x.last == string(agent.Stop) { // the daemon is shutting down
		return cmp.Or(x.lastErr, missing), nil
	}
	e := hooks.Event{State: string(agent.Stop), Previous: x.last, Term: x.g.Agent.State().Lease.Term, Reason: reason, Holders: x.g}
	if err := x.notify(ctx, e); err != nil && !errors.Is(err, dirty.ErrNoHook) {
		ofHooks = fmt.Errorf("the STOP hook failed, so the service may still run on this host: %w", err)
	}
	ofHooks = cmp.Or(ofHooks, missing)
	// The units stop even if the hook has failed. They are first taken off the list, so that this stop is their last,
	// and covers the unmanaged ones.
	x.g.Units.Set(nil, nil)
	return ofHooks, x.Stop(ctx)
}

// HookWarnings warns if next has no hooks left for what a hook has started on this host. The file's own warnings cover
// the other missing hooks, and a group that leaves the file stops with its present ones.
func (g *Supervisor) HookWarnings(next *config.Config) []diag.Diagnostic {
	missing := services.MissingStops(next.Hooks)
	if len(missing) == 0 || len(next.Hooks.States[string(agent.Master)]) > 0 || !next.HasVIP() || !g.Agent.State().Run.Hooked {
		return nil
	}
	return []diag.Diagnostic{diag.StopHooksRemoved(next.Node.Name, missing, next.Fences())}
}

// Prepare runs the prepare script, which warms the service up.
func (x *Hooks) Prepare(ctx context.Context, reason string) error {
	x.g.Units.Allow()
	return x.g.Scripts.Prepare(ctx, hooks.Event{Term: x.g.Node.Outline().Term, Reason: reason, Holders: x.g})
}

// Holder returns the value of VIPD_LEADER.
func (g *Supervisor) Holder() string {
	s := g.Node.Outline()
	isSelf := s.Leader.ID == s.ID
	if !isSelf && !s.Leader.Able { // a witness can lead, and so can a host that has released the VIPs
		return g.Agent.State().HolderForScripts("", false)
	}
	return g.Agent.State().HolderForScripts(s.Leader.Name, isSelf)
}

// ScriptCheckInterval is how often the scripts are checked.
const ScriptCheckInterval = 10 * time.Second

// watchScripts reports to the agent whether the scripts, the watchdog and the units can be started: every 10 s, and
// when a unit changes. The check of the scripts may hang on disk I/O; when ctx is done, a hung check is
// abandoned.
func (g *Supervisor) watchScripts(ctx context.Context) error {
	var ofScripts error
	seen := make(chan error, 1)
	due := time.After(0)
	var failed <-chan struct{}
	threatened := g.Host.Fencer.Changed()
	changed := g.Units.Changed()
	for {
		select {
		case <-due:
			due = nil
			failed = g.Dirty.NextObstacle()
			go func() { seen <- cmp.Or(g.Scripts.Runnable(), g.Dirty.Obstacle()) }()
			continue
		case <-failed:
			failed = nil
			if due != nil {
				due = time.After(0)
			}
			continue
		case ofScripts = <-seen:
			due = time.After(ScriptCheckInterval)
		case <-threatened:
			threatened = g.Host.Fencer.Changed()
		case <-changed:
			changed = g.Units.Changed()
		case <-ctx.Done():
			return nil
		}
		g.Agent.Report(agent.Runnable{Err: hint.Text(cmp.Or(ofScripts, g.fenceObstacle(), g.Units.Obstacle(ctx)))})
		if g.Agent.State().Hook.OfUnits && g.Units.Stopped() {
			g.Agent.Report(agent.UnitsStopped{})
		}
	}
}
