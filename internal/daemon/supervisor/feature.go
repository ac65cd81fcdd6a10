package supervisor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// This file registers the service with the daemon: its background loops, and what it adds to the status, the metrics
// and the failover readiness.

// Features returns the loops and the reports of the service.
func (g *Supervisor) Features() feature.List {
	return feature.List{
		{Name: "proofs", Run: g.Dirty.Run, Diagnose: g.dirtyDiagnostics},
		{Name: "unlisted units", Run: func(ctx context.Context) error { return g.Dirty.ProbeUnlisted(ctx, g.Units.IsUnitStopped) }},
		{Name: "scripts", Run: g.watchScripts, Diagnose: g.diagnoseHooks, Measure: g.measure, Obstacles: g.obstacles},
		{Name: "units", Run: g.Units.Run, Configure: g.configure, Checks: g.unitChecks, Describe: g.describe, Verify: g.verify},
		{Name: "leftovers", Run: g.listLeftovers},
		{Name: "killed units", Run: g.storeKills, Obstacles: g.killObstacles},
		{Name: "unit audit", Run: g.auditUnits, Diagnose: feature.Local(g.unitDiagnostics)},
	}
}

func (g *Supervisor) describe(_ cluster.Status, status *control.Status) {
	status.Hooks = g.hooksStatus()
	status.Services = g.unitsStatus()
}

func (g *Supervisor) measure(_ cluster.Status, s *control.Scrape) {
	s.Scripts = g.Scripts.Tallies()
}

// verify fills in this host's readiness report, from which the other hosts judge whether it could take over.
func (g *Supervisor) verify(p *hostreport.Part) {
	// A report is shown for readiness.Interval.
	p.Warnings = slices.Concat(g.unitDiagnostics(), g.hookDiagnostics(hostreport.Interval))
	p.Fencing = g.fencing()
	p.ByHand = g.runByHand()
}

// obstacles returns the reasons to doubt that the scripts would work in a failover.
func (g *Supervisor) obstacles() []hostreport.Problem {
	if c := g.Settings(); len(c.ScriptDiagnostics()) > 0 {
		return feature.Doubt(c.Node.Name, "runs its scripts in the sandbox, where they may fail")
	}
	return nil
}

func (g *Supervisor) hooksStatus() control.Hooks {
	state := g.Agent.State()
	h := control.Hooks{
		Configured: g.Settings().Hooks.Notifies(), Last: feature.CorrectForClockStep(state.Hook.Since), LastState: string(state.Hook.Role),
		LastTook: control.Millis(state.Hook.Took), LastError: state.Hook.Err,
	}
	if state.Hook.OfUnits || state.Hook.Ended().Role != state.Hook.Role {
		h.LastError = ""
	}
	if state.Hook.Running && !state.Hook.AtVIPs && !g.Units.Busy() {
		h.Running = h.LastState
	}
	if _, goesOn := g.Scripts.Detached()[h.LastState]; goesOn {
		h.Running = h.LastState
	}
	h.LastError = cmp.Or(h.LastError, g.Scripts.Killed())
	return h
}

func (g *Supervisor) diagnoseHooks(cluster.Status) []diag.Diagnostic { return g.hookDiagnostics(0) }

// hookDiagnostics reports the scripts that the agent counts as done: those that have been running for a minimum time,
// and a start that was killed.
func (g *Supervisor) hookDiagnostics(minimum time.Duration) (all []diag.Diagnostic) {
	role := string(g.Agent.State().Hook.Role)
	detached := g.Scripts.Detached()
	for _, state := range slices.Sorted(maps.Keys(detached)) {
		if time.Since(detached[state]) >= minimum {
			all = append(all, diag.HookDetached(state, detached[state], state != role))
		}
	}
	if failure := g.Scripts.Killed(); failure != "" {
		all = append(all, diag.HookKilled(failure))
	}
	return all
}

func (g *Supervisor) unitsStatus() (all []control.Unit) {
	for _, r := range g.Units.Reports() {
		all = append(all, control.Unit{Name: r.Unit, Agent: r.Agent, State: r.State, Since: feature.CorrectForClockStep(r.Since), Reason: r.Reason})
	}
	return all
}
