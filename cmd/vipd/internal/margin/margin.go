// Package margin compares a group's watchdog_timeout with the time that its file allows the service to end.
package margin

import (
	"context"
	"fmt"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/ocf"
)

// InFile returns a warning if the watchdog may reset a host whose service keeps to all its timeouts. It runs no agent,
// so an OCF item without timeouts counts with those for an agent that advises none.
func InFile(group *config.Config) error { return warning(group, ocf.Metadata{}.Timing) }

// WithAgents is [InFile] with the timeouts that the agents on a host advise.
func WithAgents(ctx context.Context, group *config.Config, agents ocf.Host) error {
	return warning(group, func(r *ocf.Resource) ocf.Timing {
		meta, _ := ocf.Inspect(ctx, agents, r) // the check of the host reports the problems
		return meta.Timing(r)
	})
}

func warning(c *config.Config, timing func(*ocf.Resource) ocf.Timing) error {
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
	text := fmt.Sprintf("%s: the service may take %s to finish a start and %s to stop, "+
		"and the watchdog resets this host %s after a lost lease",
		c.File, config.FormatDuration(start), config.FormatDuration(stop), config.FormatDuration(c.Watchdog.Timeout))
	return hint.New(text, "raise fencing.watchdog_timeout above the usual time of the slowest start "+
		"and the whole stop, and lower "+keys+" to fit into it")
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
