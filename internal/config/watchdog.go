package config

import (
	"cmp"
	"path/filepath"
	"time"

	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/hint"
)

const defaultWatchdogTimeout = 10 * time.Second

// watchdog reads the two keys for it in fencing.
func (r *reader) watchdog(m mapping, c *Config) {
	device := m.get("watchdog")
	timeout := m.get("watchdog_timeout")
	if device.node == nil {
		r.requires(timeout, "watchdog")
		return
	}
	path, ok := r.text(device)
	if ok && badPath(path) != "" {
		r.refuse(device, "write, for example, watchdog: /dev/watchdog", "is not the absolute path of a device")
	}
	c.Watchdog = watchdog.Settings{
		Device:  filepath.Clean(path),
		Timeout: r.duration(timeout, defaultWatchdogTimeout, durationRange{2 * time.Second, 10 * time.Minute}),
	}
	r.places.fencing.watchdog = device
	if c.Watchdog.Timeout%time.Second != 0 {
		r.refuse(timeout, "write whole seconds", "is finer than a watchdog can count")
	} else if c.Grace >= c.Watchdog.Timeout {
		r.refuse(device, "lower grace, or raise fencing.watchdog_timeout", "would reset this host after %s, during its grace of %s",
			FormatDuration(c.Watchdog.Timeout), FormatDuration(c.Grace))
	}
	r.watchdogs = cmp.Or(r.watchdogs, c.Watchdog)
	if r.watchdogs != c.Watchdog { // a reset hits all groups
		r.refuse(device, "give all groups the same watchdog and watchdog_timeout", "differs from %s, with a timeout of %s, in another group",
			r.watchdogs.Device, FormatDuration(r.watchdogs.Timeout))
	}
}

// refuseWithoutAgent rejects the keys of fencing that only an agent uses.
func (r *reader) refuseWithoutAgent(m mapping) {
	for _, key := range []string{"params", paramsFile, "targets", "priority_delay"} {
		r.requires(m.get(key), "agent")
	}
	if v := m.get("timeout"); v.node != nil {
		r.refuse(value{path: v.path, at: v.key}, "for the watchdog, write watchdog_timeout", "is the timeout of a fence agent, and there is none")
	}
}

// checkWatchdog rejects a device that this host could not arm, or that would not do its job.
func (c *Config) checkWatchdog(r *reader) {
	if c.Watchdog.Device == "" {
		return
	}
	host := watchdog.System{Instance: cmp.Or(c.places.fencing.daemon, c.Socket)}
	if err := host.Check(c.Watchdog.Device); err != nil {
		r.refuse(c.places.fencing.watchdog, hint.Of(err), "%v", err)
	}
}

func watchdogField(text func(watchdog.Settings) string) field {
	return field{settings: func(path string, c *Config) []setting {
		if c.Watchdog == (watchdog.Settings{}) {
			return nil
		}
		return []setting{{key: path, text: text(c.Watchdog)}}
	}}
}
