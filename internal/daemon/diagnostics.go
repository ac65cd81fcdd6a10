package daemon

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/diag"
)

// diagnoseHolding returns the problems that the agent and the election know of.
func (g *group) diagnoseHolding(s cluster.Status) (all []diag.Diagnostic) {
	state := g.agent.State()
	name := g.cfg.settings().Node.Name
	if g.node.Restored() && !g.node.Pair().Status().Yielded {
		all = append(all, diag.Restored(name))
	}
	if state.Search.Alone && state.Addresses.Complete {
		// A failing check says that this host does not serve its clients, and nobody else will.
		all = append(all, diag.NoSuccessor(name, state.Told.Reason).CriticalIf(!state.Health.Healthy))
	}
	if failure := g.unnoticedFailure(state); failure != "" {
		all = append(all, diag.HolderFailing(name, failure))
	}
	all = slices.Concat(all, s.Diagnostics, state.Interference.Diagnostics(time.Now()))
	if state.Addresses.UnbindErr != "" {
		all = append(all, diag.VIPsNotRemoved(state.Addresses.UnbindErr))
	}
	return all
}

// unnoticedFailure describes the checks that fail on this holder while its agent has yet to learn of that, or returns
// "". The agent can wait for seconds in the kernel, while another program creates or deletes interfaces.
func (g *group) unnoticedFailure(state agent.State) string {
	if !state.Addresses.Complete {
		return ""
	}
	verdict := g.cfg.Services.Checks.Verdict()
	ofService := verdict.Service
	isCurrent := state.Service.Checking && ofService.ID == state.Service.ID
	switch {
	case isCurrent && ofService.Failure != "" && !ofService.Drill && state.Service.Failure == "":
		return "a check of its service fails: " + ofService.Failure
	case verdict.Known && !verdict.Healthy && state.Health.Healthy:
		return "a check fails: " + verdict.Reason
	}
	return ""
}

// diagnoseInstallation returns the problems of the configuration and the binary.
func (g *group) diagnoseInstallation() []diag.Diagnostic {
	settings := g.cfg.settings()
	all := slices.Clone(settings.ScriptDiagnostics())
	for _, mistake := range settings.Warnings() {
		if d, ok := diag.Of(mistake); ok {
			all = append(all, d)
		}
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

func (g *group) diagnoseRivals() []diag.Diagnostic {
	if !g.agent.State().Holding(time.Now()).Held {
		return nil
	}
	return g.rivals()
}

// diagnoseHosts is singleHost, unless an operator is in the middle of changing the groups.
func (h *host) diagnoseHosts(s cluster.Status) []diag.Diagnostic {
	if single := singleHost(s); single != nil && len(h.node.Claims.Disputes()) == 0 {
		return single
	}
	return nil
}

// singleHost reports a group that only one host configures.
func singleHost(s cluster.Status) []diag.Diagnostic {
	hosts := slices.DeleteFunc(slices.Clone(s.Members), func(m cluster.MemberStatus) bool { return m.Witness })
	if len(hosts) != 1 || len(s.Members) == 1 {
		return nil
	}
	return []diag.Diagnostic{diag.GroupOnOneHost(hosts[0].Name)}
}

func (h *host) diagnoseDisputes() (all []diag.Diagnostic) {
	for _, d := range h.node.Claims.Disputes() {
		all = append(all, diag.VIPDisputed(d.Addresses[0], d.Error(), d.Hint()))
	}
	return all
}

// replaced reports whether a process's executable has been replaced on disk, as
// by a package upgrade. exe is the path of its exe link; see proc_pid_exe(5).
func replaced(exe string) bool {
	program, err := os.Readlink(exe)
	path, gone := strings.CutSuffix(program, " (deleted)")
	if err != nil || !gone {
		return false
	}
	_, err = os.Stat(path)
	return err == nil
}
