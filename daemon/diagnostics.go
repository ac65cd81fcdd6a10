package daemon

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// diagnostics returns the group's problems that do not follow from the rest of the status, the most serious first.
func (g *group) diagnostics(s cluster.Status) []diag.Diagnostic {
	state, settings := g.agent.State(), g.cfg.settings()
	var all []diag.Diagnostic
	if g.holding().Held {
		all = g.rivals()
	}
	if d := g.vacancy.owner.Load(); d != nil {
		all = append(all, *d)
	} else {
		all = append(all, g.taken.Load().diagnostics()...)
	}
	all = append(all, g.dirtyDiagnostics(s, state)...)
	if g.node.Restored() {
		all = append(all, diag.Restored(settings.Node.Name))
	}
	if state.Search.Alone && state.Addresses.Complete {
		all = append(all, diag.NoSuccessor(settings.Node.Name, state.Told.Reason))
	}
	all = slices.Concat(all, g.cloudDiagnostics(s), s.Diagnostics, g.relay.Diagnostics(s), g.unitDiagnostics(), state.Interference.Diagnostics(time.Now()))
	if state.Addresses.UnbindErr != "" {
		all = append(all, diag.VIPsNotRemoved(state.Addresses.UnbindErr))
	}
	all = slices.Concat(all, relayTableDiagnostics(g.cfg.Platform.RelayUsage()), g.resets.Diagnostics(), g.routing().Diagnostics, settings.ScriptDiagnostics())
	for _, mistake := range settings.Warnings() {
		if d, ok := diag.Of(mistake); ok {
			all = append(all, d)
		}
	}
	if g.reportsHost() {
		all = append(all, g.host.diagnostics()...)
	} else if single := singleHost(s); single != nil && len(g.host.node.Disputes()) == 0 { // otherwise an operator is in the middle of changing the groups
		all = append(all, single...)
	}
	if replaced("/proc/self/exe") {
		all = append(all, diag.RestartPending())
	}
	return all
}

// rivals reports other machines that answer for the group's VIPs.
func (g *group) rivals() []diag.Diagnostic {
	return g.conflicts.Diagnostics(g.cfg.settings().Node.Name)
}

// singleHost reports a group that only one host configures.
func singleHost(s cluster.Status) []diag.Diagnostic {
	hosts := slices.DeleteFunc(slices.Clone(s.Members), func(m cluster.MemberStatus) bool { return m.Witness })
	if len(hosts) != 1 || len(s.Members) == 1 {
		return nil
	}
	return []diag.Diagnostic{diag.GroupOnOneHost(hosts[0].Name)}
}

// diagnostics returns the host-wide problems.
func (h *host) diagnostics() []diag.Diagnostic {
	all := h.failures.diagnostics()
	for _, d := range h.node.Disputes() {
		all = append(all, diag.VIPDisputed(d.Addresses[0], d.Error(), d.Hint()))
	}
	for _, d := range []*diag.Diagnostic{h.witness.refused.Load(), h.witness.peerWarning.Load(), h.pending.Load()} {
		if d != nil {
			all = append(all, *d)
		}
	}
	all = slices.Concat(all, h.shortages(), h.mtu.Diagnostics(), h.detectDiagnostics())
	if h.azure != nil {
		all = append(all, h.azure.Diagnostics()...)
	}
	return all
}

// shortages reports the resources that are running out.
func (h *host) shortages() (all []diag.Diagnostic) {
	if h.cfg.resources != nil {
		all = slices.Clone(h.cfg.resources())
	}
	if h.cfg.Shortages != nil {
		for _, warning := range h.cfg.Shortages() {
			all = append(all, diag.Uncoded(warning))
		}
	}
	return all
}
