package supervisor

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/hint"
)

// This file connects a group's agent, which decides about the service, with the record of the dirty hosts. A host is
// dirty while the service may run on it. Before a start, the agent has this host marked as dirty, and then has the
// other hosts surveyed. The service starts once there is proof that each other host is clean.

// OpenRecord opens this host's record. dog may be nil. clean is what the previous process has passed on, see
// [dirty.Keeper.CleanProcess].
func (h *Shared) OpenRecord(boot, clean string, dog watchdog.Kernel, log *zap.Logger) {
	records, _ := h.Cluster.Dirty()
	h.Keeper = dirty.NewKeeper(records, boot, dog, log)
	h.Keeper.NoteCleanEnd(clean)
}

// openDirty adds the group to the host's record. It permits no start yet.
func (g *Supervisor) openDirty() {
	_, members := g.Node.Dirty()
	g.Units.Permit(nil)
	g.Dirty = g.Host.Keeper.Group(g.Name, questioned{members, &g.questions}, recordDaemon{g})
}

// ReportCondition gives the election the condition with which a new agent begins. The agent reports only changes, so
// without this call a host would stay ineligible after `vipd restart`.
func (g *Supervisor) ReportCondition() { g.Node.Reporter.SetCondition(g.Agent.State().Told) }

// recordDaemon implements [dirty.Daemon] for a group.
type recordDaemon struct{ g *Supervisor }

func (d recordDaemon) Defers(host dirty.Identity, lasted, led time.Duration) bool {
	return d.g.defers(host, lasted, led)
}

func (d recordDaemon) CanFence() bool { return feature.HasFenceDevice(d.g.Active()) }

func (d recordDaemon) Watchdog() watchdog.Settings { return d.g.Active().Watchdog }

func (d recordDaemon) Lease() uint64 {
	if l := d.g.Node.Lease(); l.Held {
		return l.Term
	}
	return 0
}

func (d recordDaemon) Expired(host string) {
	d.g.Log.Warn("the watchdog of the previous holder has expired, so it counts as fenced", zap.String("previous", host))
}

func (d recordDaemon) StopTime() time.Duration { return d.g.StopTime() }

func (d recordDaemon) Confirm(ctx context.Context) error { return d.g.confirmHere(ctx) }

func (d recordDaemon) CatchUp(ctx context.Context) { d.g.Node.StatusOfAll(ctx) }

func (d recordDaemon) Probe(since time.Time, all bool) []string { return d.g.Units.Probe(since, all) }

func (d recordDaemon) Runs(ctx context.Context, id string) bool { return d.g.Host.hears(ctx, id) }

// StopTime returns how long the service may take to stop: a running hook, that of the state, notify, and the items.
func (g *Supervisor) StopTime() time.Duration {
	c := g.Active()
	return c.Grace + 3*c.Hooks.Timeout + g.Units.StopTime()
}

// End is called when the group's agent has ended. stopped says that the STOP hooks have run since, with the result err.
func (g *Supervisor) End(stopped bool, err error) {
	// The last report comes first, since the end keeps on record whatever the last report has as running.
	Record{g}.Report(agent.SetRun{Report: finalReport(g.Agent.State().Run.Told.Report, stopped, err)})
	g.Dirty.End()
}

// finalReport adds the result of those STOP hooks to the agent's last report.
func finalReport(last dirty.Report, stopped bool, err error) dirty.Report {
	// Without an agent nothing can start, so only what may still run stays on record.
	last.Marked = false
	last.Serves = false
	if stopped && last.Service == dirty.MayRun {
		last.Failure = hint.Text(err)
		if err == nil {
			last.Service = dirty.Stopped
		}
	}
	return last
}

// Close tells the cluster that this host is clean, once all groups have ended. They may have handed over the
// cluster's log just now.
func (h *Shared) Close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, min(time.Second+2*h.Cluster.Detect(), 5*time.Second))
	defer cancel()
	h.Keeper.Close(ctx)
}

// Record implements [agent.Record].
type Record struct{ g *Supervisor }

// Observe returns what may run on this host.
func (r Record) Observe(others bool) agent.Observed {
	r.g.resources.ConfirmReset(r.g.Dirty.TakeReset())
	inherited, hooked := r.g.Dirty.Inherited()
	repaired := r.g.observeOutage()
	return agent.Observed{
		Items: r.g.Units.Items(), Recovered: r.g.Units.Recovered(), Suspects: others && r.g.Dirty.Suspects(),
		Inherited: inherited, Hooked: hooked, QuorumEnding: r.g.Dirty.QuorumEnding(),
		Halted: r.g.Node.Orders.Halt() != nil || r.g.Units.Unmanaged(), Awaited: r.g.Dirty.Awaited(),
		Unserved: r.g.outage.unserved, Repaired: repaired, SlowStart: r.g.observeStart(),
	}
}

// Report implements [agent.Record].
func (r Record) Report(x agent.SetRun) { r.g.report(x) }

// ConfirmUnits applies an operator's confirmation to the items.
func (r Record) ConfirmUnits() { r.g.Units.Confirm() }

// Survey returns the hosts that may be dirty for the group's service. The survey fails while this host must start
// nothing: during maintenance, or while a fence may still hit it.
func (r Record) Survey(ctx context.Context, unreleased []dirty.Identity) ([]dirty.Suspect, error) {
	if r.g.Node.Orders.Halted() || r.g.Units.Unmanaged() { // the agent learns of it in a moment
		return nil, errHalted
	}
	if _, runs := r.g.started(); !runs {
		if err := r.g.Host.Fencer.CheckStart(ctx); err != nil {
			return nil, err
		}
	}
	// With vip_after, items start before the VIPs are bound. So the wait that otherwise precedes the binding must come
	// here, or they would start while another group or machine still serves.
	if r.g.Active().VIPAfter != "" {
		if err := r.g.AwaitVIPs(ctx); err != nil {
			return nil, err
		}
	}
	// The mark follows the refusals and the wait, so that a host which cannot start does not become dirty. The mark
	// precedes the survey, so that of two hosts that want to start, at least one sees the other.
	r.g.applyMark()
	return r.g.survey(ctx, unreleased)
}

// Fenced records that a previous holder is off.
func (r Record) Fenced(id string) { r.g.Dirty.Fenced(id) }

// Flush waits until the cluster has this host's record.
func (r Record) Flush(ctx context.Context) { r.g.Dirty.Flush(ctx) }

// dirtyDiagnostics returns the failed stops of all hosts, and this holder's wait once it has lasted a second.
func (g *Supervisor) dirtyDiagnostics(s cluster.Status) (all []diag.Diagnostic) {
	state := g.Agent.State()
	settings := g.Settings()
	if state.Clearance.Long {
		all = append(all, g.describeWait(state.Clearance).CriticalIf(state.Holding(time.Now()).Waiting))
	}
	failed := g.Dirty.Failures()
	for _, m := range s.Members {
		if failure := dirty.Untag(m.StopFailure); failure != "" && !slices.ContainsFunc(failed, func(h dirty.Suspect) bool { return h.ID == m.ID }) {
			failed = append(failed, dirty.Suspect{Name: m.Name, Failure: failure})
		}
	}
	for _, h := range failed {
		d := diag.ResourceNotStopped(h.Name, h.Failure, settings.Fences())
		if h.ItemCount > 1 { // the failure names only one
			d.Hint += "; none of " + h.Items + " is known to have stopped"
		}
		all = append(all, d)
	}
	if failure := state.FenceFailure(); failure != "" {
		all = append(all, diag.FencingFailed(failure))
	}
	return append(all, g.HookWarnings(settings)...)
}

// CheckClean returns an error if this host must not leave, because it could give no proof afterwards. A host that was
// removed can give no proof before it has left and joined again.
func (h *Shared) CheckClean(ctx context.Context) error {
	if s := h.Cluster.Status(); s.Removed || !s.Member {
		return nil
	}
	why, err := h.Keeper.Remains(ctx)
	if why != "" {
		return diag.ResourceKeepsMember(h.File().Node.Name, why)
	}
	return err
}
