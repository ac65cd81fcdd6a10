package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// RestartLayout describes what a group has on its holder: VIPs, routes, rules and units. A process can continue a group only
// with the same layout, so the text must not change between releases. It is empty on a witness.
func RestartLayout(c *Config) string {
	if c.Node.Witness {
		return ""
	}
	var items []string
	for _, a := range c.VIP.Addresses {
		items = append(items, fmt.Sprintf("vip %s %s %s %s", a.Prefix, a.Interface, a.Label, a.Scope))
	}
	for _, r := range c.VIP.Routing.Routes {
		items = append(items, "route "+r.String())
	}
	for _, r := range c.VIP.Routing.Rules {
		items = append(items, "rule "+r.String())
	}
	for _, s := range c.Services {
		items = append(items, s.Identity()...)
	}
	slices.Sort(items)
	return strings.Join(append(items, "."), "\n")
}

// WithRestartKeys returns a copy of file with the values of now for the keys that only a new process can change.
func WithRestartKeys(file, now *Config) *Config {
	file = file.WithDetect(now.Detect) // a copy
	for _, part := range file.All() {
		part.Node.Name = now.Node.Name
		part.ScheduledEvents = now.ScheduledEvents
		if before := now.In(part.Group); !before.Node.Witness {
			part.VIP.Relay = before.VIP.Relay
		}
	}
	return file
}

// WithDetect returns a copy of c and its groups with another detect.
func (c *Config) WithDetect(detect time.Duration) *Config {
	next := *c
	next.Detect = detect
	next.Groups = nil
	if c.VIP.Relay != nil {
		next.VIP.Relay = new(*c.VIP.Relay)
		next.VIP.Relay.Valid = detect
	}
	for _, g := range c.Groups {
		next.Groups = append(next.Groups, g.WithDetect(detect))
	}
	return &next
}
