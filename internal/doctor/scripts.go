package doctor

import (
	"context"
	"slices"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/keepalived"
)

// Scripts returns the commands in the checks and hooks of the host that worked only under keepalived. It runs nothing,
// so it also suits a configuration that the host refuses.
func (s Subject) Scripts(ctx context.Context) []diag.Diagnostic {
	return ofFact(hostfacts.Machine.Scripts)(ctx, s)
}

// DormantScripts returns the checks and hooks that keepalived may have skipped. Such scripts matter only at a cutover,
// whose import may not have seen them.
func (s Subject) DormantScripts() (found []diag.Diagnostic) {
	var programs []string
	for _, group := range s.Config.All() {
		for _, check := range group.Checks {
			if probe, isScript := check.Probe.(health.Script); isScript {
				programs = append(programs, probe.Command[0])
			}
		}
		for _, hook := range group.Hooks.Scripts() {
			programs = append(programs, hook.Command[0])
		}
	}
	slices.Sort(programs)
	for _, program := range slices.Compact(programs) {
		if keepalived.LacksInterpreter(s.Host.ReadScript(program)) {
			found = append(found, diag.ScriptLacksInterpreter(program))
		}
	}
	return found
}
