package diag

import (
	"cmp"
	"fmt"
)

// The codes about where scripts run.
var (
	CodeScriptDenied = declare("script_denied",
		"the [sandbox](install.md#sandbox) or a permission has denied a script something")
	CodeScriptRunnerUnavailable = declare("script_runner_unavailable",
		"scripts cannot run outside the sandbox")
)

// Confinement is the reason why a script runs in the daemon's sandbox.
type Confinement int

// The reasons.
const (
	NoRunner     Confinement = iota // the daemon has no script runner, or cannot use it
	Configured                      // sandbox_scripts is set
	Unprivileged                    // the daemon does not run as root
)

// ScriptDenied says that the last run of a script in the sandbox printed a permission error, whatever its exit
// status. key names the script in the configuration file. state is that of a hook, or empty.
func ScriptDenied(key, state, message string, why Confinement) Diagnostic {
	d := Diagnostic{Code: CodeScriptDenied, Severity: Warning, Subject: key}
	if state != "" {
		key += " for " + state
	}
	d.Text = fmt.Sprintf("%s ran in vipd's sandbox and printed %q, so it may not have done its work", key, message)
	switch why {
	case NoRunner:
		d.Hint = "scripts run outside the sandbox only through the script runner of the shipped units; see \"Sandbox\" in /usr/share/doc/vipd/docs/install.md"
	case Configured:
		d.Hint = "remove sandbox_scripts from the configuration and run `vipd reload`, or change the script"
	case Unprivileged:
		d.Hint = "give vipd's user the access that the script needs, or run vipd as root; see \"Running without root\" in /usr/share/doc/vipd/docs/install.md"
	}
	return d
}

// ScriptRunnerUnavailable says that scripts run in the sandbox because the runner in that unit cannot be used.
// hint may be empty.
func ScriptRunnerUnavailable(unit, reason, hint string) Diagnostic {
	return Diagnostic{
		Code: CodeScriptRunnerUnavailable, Severity: Warning, Subject: unit + ".service",
		Text: fmt.Sprintf("scripts run in vipd's sandbox, where some commands fail, because %s.service cannot be used: %s", unit, reason),
		Hint: cmp.Or(hint, fmt.Sprintf("`journalctl -u %[1]s` says why; `systemctl restart %[1]s` moves no VIP", unit)),
	}
}
