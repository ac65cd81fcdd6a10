package keepalived

import (
	"slices"
	"strings"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hint"
)

// keepalived is silent about much that vipd's status warns of. The report announces those warnings, each once.

// FailingChecks begins the entry of Result.Todo about checks that may fail by design.
const FailingChecks = "the status warns while one of these checks fails on a host: "

// announceWarnings lists what the hosts would report about the files, which must be valid.
func (c *conversion) announceWarnings() {
	var checks []string
	for _, f := range c.Files {
		file, err := config.Vet("-", strings.NewReader(f.Text))
		if err != nil {
			continue
		}
		for _, group := range file.All() {
			for _, warning := range group.Warnings() {
				if text := printable(hint.Text(warning)); !slices.Contains(c.Todo, text) {
					c.Todo = append(c.Todo, text)
				}
			}
			for _, check := range group.Checks {
				if c.mayTestRole(check) {
					checks = append(checks, check.Name)
				}
			}
		}
	}
	slices.Sort(checks)
	if len(checks) > 0 {
		c.Todo = append(c.Todo, FailingChecks+strings.Join(slices.Compact(checks), ", ")+
			". If one is meant to pass on the active host only, add `exclusive: true` to it on all hosts")
	}
}

// mayTestRole reports whether a check may ask which host is the active one. Neither the file nor the results tell that
// from a service that has died on the standby, of which the status must warn.
func (c *conversion) mayTestRole(check health.Check) bool {
	switch probe := check.Probe.(type) {
	case health.Link, health.File: // the latter is for the stop file; a tracked file becomes a script
		return false
	case health.Process:
		if slices.ContainsFunc(c.hosts, func(h *host) bool { return h.balances() && h.processName() == probe.Name }) {
			return false
		}
	}
	return !check.Exclusive
}
