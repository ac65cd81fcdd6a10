package hostfacts

import (
	"context"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/keepalived"
	"github.com/vipd/vipd/internal/scriptrunner"
	"github.com/vipd/vipd/vip"
)

// Scripts finds the commands in the checks and hooks that worked only under keepalived.
func (h Machine) Scripts(context.Context) []hostreport.Problem {
	if h.inDaemon { // it waits in the background, so that reads that hang do not pile up
		return h.scanScripts()
	}
	result := make(chan []hostreport.Problem, 1)
	if err := new(scriptrunner.Guard).Do("", scriptrunner.InspectTimeout, func() { result <- h.scanScripts() }); err != nil {
		return nil // a file system hangs, which CheckHost reports if a script is on it
	}
	return <-result
}

// bindsAsHostAddress reports whether a VIP is bound as /32 or /128, whatever length a script expects.
func (h Machine) bindsAsHostAddress(a vip.Address) bool {
	return a.Prefix.IsSingleIP() || a.Prefix.Contains(h.Config.Node.Address.Addr()) || slices.ContainsFunc(h.subnetsOn(a.Interface), a.Prefix.Overlaps)
}

// scanScripts reads the scripts. One that stops keepalived meant to cause a failover. It may still do so by its exit
// status, so that is only a doubt.
func (h Machine) scanScripts() (found []hostreport.Problem) {
	host := keepalived.ScriptHost{Read: h.ReadScript, Balances: h.watchesKeepalived()}
	for _, a := range h.vips {
		if h.bindsAsHostAddress(a) {
			host.VIPs = append(host.VIPs, a.Prefix.Addr())
		}
	}
	for _, group := range h.Config.All() {
		for _, c := range commandsOf(group) {
			for _, f := range host.Scan(c.name, c.argv) {
				if f.Use == diag.StopsKeepalived || f.Use == diag.RestartsKeepalived {
					found = append(found, ofGroup(group, hostreport.Doubt, f.Diagnostic))
				} else {
					found = append(found, advice(f.Diagnostic))
				}
			}
		}
	}
	return found
}

// watchesKeepalived reports whether a check needs keepalived to run, as it does for LVS.
func (h Machine) watchesKeepalived() bool {
	for _, group := range h.Config.All() {
		for _, check := range group.Checks {
			switch check.Probe.(type) {
			case health.Process, health.PIDFile, health.Unit:
				if strings.Contains(check.Probe.String(), "keepalived") {
					return true
				}
			}
		}
	}
	return false
}

// command is a check or a hook, with its name in a finding.
type command struct {
	name string
	argv []string
}

func commandsOf(group *config.Config) (commands []command) {
	for _, check := range group.Checks {
		if probe, isScript := check.Probe.(health.Script); isScript {
			commands = append(commands, command{"the check " + check.Name, probe.Command})
		}
	}
	for _, hook := range group.Hooks.Scripts() {
		if !hook.IsAgent() {
			commands = append(commands, command{"hooks." + hook.Name, hook.Command})
		}
	}
	return commands
}

// ReadScript returns the start of a regular file; "" if it cannot be read.
func (h Machine) ReadScript(path string) string {
	name := strings.TrimPrefix(path, "/")
	if info, err := fs.Stat(h.Files, name); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	f, err := h.Files.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, keepalived.MaxScriptSize)) // the part before an error is enough
	return string(text)
}
