package doctor

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf"
)

func watchdogs(ctx context.Context, s Subject) (found []diag.Diagnostic) {
	for _, group := range s.Config.All() {
		if s.Has == hostAccess {
			found = append(found, shortWatchdog(group, advisedBy(ctx, s.Config.AgentHost(group.Group)))...)
		} else {
			found = append(found, shortWatchdog(group, ocf.Metadata{}.Timing)...) // as for an agent that advises no timeouts
		}
	}
	return found
}

// advisedBy returns the timeouts of a resource, with those that its agent advises in place of missing ones.
func advisedBy(ctx context.Context, agents ocf.Runner) func(*ocf.Resource) ocf.Timing {
	return func(r *ocf.Resource) ocf.Timing {
		meta, _ := ocf.Inspect(ctx, agents, r) // the check of the host reports the problems
		return meta.Timing(r)
	}
}

// shortWatchdog warns if the watchdog may reset a host whose service keeps to all its timeouts.
func shortWatchdog(c *config.Config, timing func(*ocf.Resource) ocf.Timing) []diag.Diagnostic {
	if c.Watchdog.Device == "" {
		return nil
	}
	start, stop := longest(c, timing)
	if start+stop < c.Watchdog.Timeout {
		return nil
	}
	keys := "start_timeout, stop_timeout and hooks.timeout"
	for _, item := range c.Services {
		if item.Timing(ocf.Metadata{}.Timing).Monitor > 0 {
			keys = "start_timeout, stop_timeout, monitor_timeout and hooks.timeout"
		}
	}
	span := config.FormatDuration
	return []diag.Diagnostic{diag.WatchdogShort(c.File, span(start), span(stop), span(c.Watchdog.Timeout), keys)}
}

// longest returns the limits of the one start that a stop may have to wait for, and of that stop. The monitor verifies
// each start and stop of an OCF item.
func longest(c *config.Config, timing func(*ocf.Resource) ocf.Timing) (start, stop time.Duration) {
	if len(c.Hooks.Notify) > 0 {
		start += c.Hooks.Timeout
	}
	if len(c.Hooks.States) > 0 {
		start += c.Hooks.Timeout
	}
	stop = c.Grace + start
	for _, item := range c.Services {
		t := item.Timing(timing)
		start = max(start, t.Start+t.Monitor)
		stop = stop + t.Stop + t.Monitor
	}
	return start, stop
}
