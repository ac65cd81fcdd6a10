package doctor

import (
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/systemd"
)

// settings returns the warnings that a running daemon has about its file too.
func settings(group *config.Config) (found []diag.Diagnostic) {
	for _, warning := range group.Warnings() {
		d, coded := diag.Of(warning)
		if !coded {
			d = diag.Uncoded(hint.Text(warning))
		}
		found = append(found, d)
	}
	return found
}

// unprivileged is the first port that any user may listen on (ip_unprivileged_port_start in ip-sysctl).
const unprivileged = 1024

func probePort(group *config.Config) []diag.Diagnostic {
	port := group.Probe.Listen.Port()
	if port < unprivileged {
		return nil
	}
	return []diag.Diagnostic{diag.ProbePortUnprivileged(group.File, port, unprivileged)}
}

func stopTimeout(group *config.Config) []diag.Diagnostic {
	longest := longestStop(group)
	if longest <= systemd.ShippedStopTimeout {
		return nil
	}
	allowed := config.FormatDuration(systemd.ShippedStopTimeout)
	return []diag.Diagnostic{diag.StopTimeoutShort(group.File, config.FormatDuration(longest), allowed)}
}

// longestStop returns the worst-case duration of a graceful stop: the drain time or the wait for the load balancer, a
// hook that is already running, the successor's prepare hook, and the hooks that stop the service. A change of state
// runs the script of that state and then notify, and the running hook may be the fence agent.
func longestStop(c *config.Config) time.Duration {
	var notify, prepare time.Duration
	if len(c.Hooks.Notify) > 0 {
		notify = c.Hooks.Timeout
	}
	if len(c.Hooks.Prepare) > 0 {
		prepare = c.Hooks.Timeout
	}
	running := notify
	if len(c.Hooks.States) > 0 {
		running += c.Hooks.Timeout
	}
	stop := notify
	if len(c.Hooks.States["BACKUP"])+len(c.Hooks.States["FAULT"])+len(c.Hooks.States["STOP"]) > 0 {
		stop += c.Hooks.Timeout
	}
	for _, s := range c.Hooks.Scripts() {
		if s.Name == "fence" {
			running = max(running, c.Hooks.TimeoutOf(s))
		}
	}
	return c.DrainTime + c.LongestProbeWait() + running + prepare + stop
}
