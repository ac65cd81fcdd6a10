package doctor

import (
	"context"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/keepalived"
	"github.com/vipd/vipd/internal/scriptrunner"
)

func scripts(_ context.Context, s Subject) []diag.Diagnostic { return s.Scripts() }

// Scripts returns the commands in the checks and hooks of the host that worked only under keepalived. It runs nothing,
// so it also suits a configuration that the host refuses.
func (s Subject) Scripts() []diag.Diagnostic {
	cfg := s.Config
	host := keepalived.ScriptHost{Read: func(path string) string { return readScript(s.Files, path) }}
	for _, a := range cfg.Floating() {
		host.VIPs = append(host.VIPs, a.Prefix.Addr())
	}
	type command struct {
		name string
		argv []string
	}
	var commands []command
	for _, group := range cfg.All() {
		for _, check := range group.Checks {
			switch probe := check.Probe.(type) {
			case health.Script:
				commands = append(commands, command{"the check " + check.Name, probe.Command})
			case health.Process, health.PIDFile, health.Unit:
				host.Balances = host.Balances || strings.Contains(probe.String(), "keepalived")
			}
		}
		for _, hook := range group.Hooks.Scripts() {
			if !hook.IsAgent() {
				commands = append(commands, command{"hooks." + hook.Name, hook.Command})
			}
		}
	}
	result := make(chan []diag.Diagnostic, 1)
	if err := new(scriptrunner.Guard).Do("", scriptrunner.InspectTimeout, func() {
		var all []diag.Diagnostic
		for _, c := range commands {
			for _, f := range host.Scan(c.name, c.argv) {
				if !slices.Contains(all, f.Diagnostic) {
					all = append(all, f.Diagnostic)
				}
			}
		}
		result <- all
	}); err != nil {
		return nil // a file system hangs, which CheckHost reports if a script is on it
	}
	return <-result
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
		if keepalived.LacksInterpreter(readScript(s.Files, program)) {
			found = append(found, diag.ScriptLacksInterpreter(program))
		}
	}
	return found
}

// readScript returns the start of a regular file; "" if it cannot be read.
func readScript(files fs.FS, path string) string {
	name := strings.TrimPrefix(path, "/")
	if info, err := fs.Stat(files, name); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	f, err := files.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, keepalived.MaxScriptSize)) // the part before an error is enough
	return string(text)
}
