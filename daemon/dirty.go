package daemon

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/watchdog"
)

// This file connects a group's agent, which decides about the service, with the record of the dirty hosts.

// isExclusive reports whether a start is on record even if no stop has failed. That costs a commit, which a group of
// plain units or hooks without fencing does not wait for.
func isExclusive(c *config.Config) bool {
	return c.Fences() || c.VIPAfter != "" || slices.ContainsFunc(c.Services, func(s config.Service) bool {
		return s.OCF != nil || strings.HasSuffix(s.Unit, ".mount") || strings.HasSuffix(s.Unit, ".swap")
	})
}

func itemNames(c *config.Config) string {
	var names []string
	for _, s := range c.Services {
		names = append(names, s.Unit)
	}
	return strings.Join(names, " ")
}

// openDirty adds the group to the host's record. It permits no start yet.
func (g *group) openDirty() {
	log, members := g.node.Dirty()
	if g.host.dirty == nil {
		if g.cfg.Watchdog == nil {
			g.cfg.Watchdog = &watchdog.System{Instance: g.cfg.settings().Socket}
		}
		g.host.dirty = dirty.NewKeeper(log, g.cfg.Boot, g.cfg.Watchdog, g.cfg.Log)
		g.host.dirty.NoteCleanEnd(g.host.inherited.Clean)
	}
	g.units.Permit(nil)
	g.dirty = g.host.dirty.Group(g.name, members, dirty.Config{
		Fence: g.fenceHere, Readiness: g.host.fetchUnstopped,
		Confirm:   func(ctx context.Context) error { return g.agent.ConfirmStopped(ctx) },
		FenceTime: func() time.Duration { return fenceTimeout(g.placed.Load().active) },
		CanFence:  func() bool { return hasFenceDevice(g.placed.Load().active) },
		StopTime:  g.stopTime,
		Watchdog:  func() watchdog.Settings { return g.placed.Load().active.Watchdog }, Lease: g.leaseTerm,
		Expired: func(host string) {
			g.cfg.Log.Warn("the watchdog of the previous holder has expired, so it counts as fenced", zap.String("previous", host))
		},
	})
}

// leaseTerm returns the term of this host's lease, or 0.
func (g *group) leaseTerm() uint64 {
	if l := g.node.Lease(); l.Held {
		return l.Term
	}
	return 0
}

// stopTime returns how long the service may take to stop: a running hook, that of the state, notify, and the items.
func (g *group) stopTime() time.Duration {
	c := g.placed.Load().active
	return c.Grace + 3*c.Hooks.Timeout + g.units.StopTime()
}

// endDirty is called when the group's agent has ended. stopped says that the STOP hooks have run since, with the result err.
func (g *group) endDirty(stopped bool, err error) {
	serviceRecord{g}.Report(agent.SetRun{Report: finalReport(g.agent.State().Run.Told.Report, stopped, err)})
	g.dirty.End()
}

// finalReport adds the result of those STOP hooks to the agent's last report.
func finalReport(last dirty.Report, stopped bool, err error) dirty.Report {
	if last.Marked, last.Serves = false, false; stopped && last.Service == dirty.MayRun {
		if last.Failure = hint.Text(err); err == nil {
			last.Service = dirty.Stopped
		}
	}
	return last
}

// closeDirty tells the cluster that this host is clean, once all groups have ended. They may have handed over the
// cluster's log just now.
func (h *host) closeDirty(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, min(time.Second+2*h.node.Detect(), 5*time.Second))
	defer cancel()
	h.dirty.Close(ctx)
}

// serviceRecord implements [agent.Record].
type serviceRecord struct{ g *group }

func (r serviceRecord) Observe(others bool) agent.Observed {
	return agent.Observed{
		Items: r.g.units.Items(), Recovered: r.g.units.Recovered(), Inherited: r.g.dirty.Inherited(), Suspects: others && r.g.dirty.Suspects(),
		Halted: r.g.node.Maintenance().Halt() != nil || r.g.units.Unmanaged(),
	}
}

// Report reads the items after it has withdrawn a permit, since a start may have begun after the agent's last look.
func (r serviceRecord) Report(x agent.SetRun) {
	if !x.Permit {
		r.g.units.Permit(nil)
	}
	x.Items = r.g.units.Items()
	if r.g.dirty.Report(x.Report); x.Permit {
		r.g.units.Permit(x.Listed)
	}
}

func (r serviceRecord) ConfirmUnits() { r.g.units.Confirm() }

// Survey first waits for the VIPs if the service starts before them.
func (r serviceRecord) Survey(ctx context.Context, unreleased []dirty.Identity) ([]dirty.Host, error) {
	if r.g.node.Maintenance().Halted() || r.g.units.Unmanaged() { // the agent learns of it in a moment
		return nil, errHalted
	}
	if r.g.placed.Load().active.VIPAfter != "" {
		if err := r.g.awaitVIPs(ctx); err != nil {
			return nil, err
		}
	}
	return r.g.dirty.Survey(ctx, unreleased)
}

func (r serviceRecord) Fenced(x agent.RecordFenced) func(context.Context) {
	r.g.dirty.Fenced(x.Previous.ID)
	return nil
}

func (r serviceRecord) Flush(ctx context.Context) {
	r.g.dirty.Flush(ctx)
	r.g.awaitRecordedFailure(ctx)
}

// dirtyDiagnostics returns the failed stops of all hosts, and this holder's wait once it has lasted a second.
func (g *group) dirtyDiagnostics(s cluster.Status, state agent.State) (all []diag.Diagnostic) {
	settings, c := g.cfg.settings(), state.Clearance
	if c.Long && c.AwaitsWatchdogs() {
		all = append(all, diag.ServiceAwaitsWatchdogs(settings.Node.Name, c.Names()))
	} else if c.Long && len(c.Awaited) > 0 {
		all = append(all, diag.ServiceAwaitsResources(settings.Node.Name, c.Names()))
	} else if c.Long { // it waits for a commit
		all = append(all, diag.ServiceStarting(settings.Node.Name))
	}
	failed := g.dirty.Failures()
	for _, m := range s.Members {
		if failure := dirty.Untag(m.StopFailure); failure != "" && !slices.ContainsFunc(failed, func(h dirty.Host) bool { return h.ID == m.ID }) {
			failed = append(failed, dirty.Host{Identity: dirty.Identity{Name: m.Name}, Failure: failure})
		}
	}
	for _, h := range failed {
		all = append(all, diag.ResourceNotStopped(h.Name, h.Failure, settings.Fences()))
	}
	if failure := state.FenceFailure(); failure != "" {
		all = append(all, diag.FencingFailed(failure))
	}
	return all
}

// checkClean returns an error if this host must not leave: it could give no proof afterwards. One that was
// removed can give none before it has left and joined again.
func (h *host) checkClean(ctx context.Context) error {
	if s := h.node.Status(); s.Removed || !s.Member {
		return nil
	}
	why, err := h.dirty.Remains(ctx)
	if why != "" {
		return diag.ResourceKeepsMember(h.cfg.settings().Node.Name, why)
	}
	return err
}

// ConfirmStopped implements [control.StopConfirmer].
func (a api) ConfirmStopped(ctx context.Context, t control.Target) error {
	a.node.StatusOfAll(ctx) // catches up with the leader
	changed, err := a.dirty.Confirm(ctx, t.Node)
	if errors.Is(err, dirty.ErrUnknownHost) {
		err = cluster.UnknownMember(t.Node)
	}
	if changed && err == nil {
		a.cfg.Log.Warn("an operator has confirmed that a member's resources are stopped", zap.String("member", cmp.Or(t.Node, a.cfg.settings().Node.Name)))
	}
	return withExitCode(err)
}
