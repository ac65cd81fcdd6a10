package supervisor

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
)

// This file connects the items of the key services, here called units, to the rest of a group: it turns them into
// health checks, passes reloads on to them, and restores their state after `vipd restart`. A holder check is a check
// that runs only where the service has been started.

// unitChecks returns a holder check for each unit of c.
func (g *Supervisor) unitChecks(c *config.Config) (all []health.Check) {
	for _, s := range c.Services {
		all = append(all, health.Check{Name: s.Unit, Holder: true, Interval: time.Second, Timeout: time.Minute, Probe: health.Own{
			What: "unit " + s.Unit, Changed: g.Units.Changed, Try: func(context.Context) error { return g.Units.Check(s.Unit) },
		}})
		if s.Liveness.IsValid() {
			all = append(all, g.livenessCheck(s, g.killedElsewhere))
		}
	}
	return all
}

// configure applies the part of the configuration that is in effect.
func (g *Supervisor) configure(_, active *config.Config) {
	g.Scripts.Set(active.Hooks)
	g.Units.RequireProof(feature.IsExclusive(active))
	g.Units.Set(active.Services, unitsOfOthers(g.Host.File(), g.Name))
	g.Dirty.Reconfigured()
	g.configured.Send()
}

// unitsOfOthers returns the units that the other groups have in file. They show whether a unit that has left this group
// was removed, or has only moved.
func unitsOfOthers(file *config.Config, group string) (all []config.Service) {
	for _, part := range file.All() {
		if part.Group != group {
			all = append(all, part.Services...)
		}
	}
	return all
}

// CheckService runs the holder checks and supervises the units for the agent, until ctx ends.
func (g *Supervisor) CheckService(ctx context.Context, x agent.StartChecks) {
	var supervising sync.WaitGroup
	defer supervising.Wait()
	if !x.Up && !g.Agent.State().Service.Renotified {
		g.Interruptions.NoteStart() // before the checks run, whose success makes the service count as up
	}
	supervising.Go(func() { g.Interruptions.Run(ctx) })
	supervising.Go(func() {
		if g.Units.Supervise(ctx) {
			g.Host.Terminate()
		}
	})
	supervising.Go(func() { g.Units.WatchClients(ctx) })
	g.Monitor.RunHolderChecks(ctx, health.Service(x))
}

// Restarted is the same method of the units, and also allows for a detached script that starts the service.
func (g *Supervisor) Restarted(ctx context.Context) time.Time {
	last := g.Units.Restarted(ctx)
	if started := g.Scripts.DetachedStart(); started.After(last) && !g.Agent.State().Service.Passed {
		return started
	}
	return last
}

// Environment returns the variables that check scripts have in common with hooks.
func (g *Supervisor) Environment() []string {
	state := g.Agent.State()
	hooks := g.Active().Hooks
	return []string{
		"VIPD_STATE=" + string(state.RoleForChecks()),
		"VIPD_TERM=" + strconv.FormatUint(state.Lease.Term, 10),
		"VIPD_ADDRESSES=" + strings.Join(hooks.Addresses, " "),
		"VIPD_INTERFACE=" + hooks.Interface,
		"VIPD_LEADER=" + g.Holder(),
	}
}

// Resume continues after `vipd restart` from the role of the last hook, and the last results of the checks.
func (g *Supervisor) Resume(hook agent.Hook, unitsStarted bool, checks []health.Result) {
	g.Hooks.last = string(hook.LastNotified())
	if hook.Role != "" {
		g.Units.Resume(unitsStarted && hook.Role == agent.Master, passedChecks(checks)...)
	}
}

// passedChecks names the checks that have run, and are healthy.
func passedChecks(checks []health.Result) (names []string) {
	for _, check := range checks {
		if check.Known && check.Healthy {
			names = append(names, check.Name)
		}
	}
	return names
}
