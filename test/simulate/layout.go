package simulate

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip"
)

// layout lists the VIPs of each group in a configuration file; "" is the default group. No group is empty. A
// layout is never modified: an edit returns a new one, or the same if the edit is not possible.
type layout map[string][]string

// What an operator chooses from.
var (
	groupNames = []string{"", "web", "db", "www", "mail"}
	vipPool    = []string{"42.159.241.126", "42.159.241.127", "42.159.241.128", "42.159.241.129", "42.159.241.130"}
)

// maxGroups limits the groups in a file, since each costs CPU time.
const maxGroups = 3

// addOperatedGroups adds a world for each group that the operator may create, and writes the first files.
func (w *world) addOperatedGroups(c *random) {
	w.vips = newVIPTable()
	for _, name := range groupNames[1:] {
		preempt := c.in(3)
		for _, h := range w.addGroup(name).hosts {
			h.settings.Preempt = preempt
		}
	}
	if w.profile.Singleton {
		for _, name := range singletonNames {
			w.addGroup(name)
		}
	}
	if w.profile.Spread {
		w.spreadAll()
	}
	w.plan = layout{}.addGroup(c).addAddress(c).edit(c)
	stopTime := c.between(10*time.Millisecond, hookTimeout/2)
	for _, h := range w.hosts {
		h.layout.Store(new(w.plan))
		for _, part := range h.parts() {
			part.stopTime = stopTime
		}
	}
}

// applyTo replaces the groups in c, the file of h.
func (l layout) applyTo(c *config.Config, h *host) {
	if c.VIP.Addresses = addresses(l[""]); len(l[""]) == 0 {
		c.Hooks, c.Checks, c.Services, c.VIPAfter, c.Cloud = hooks.Config{}, nil, nil, "", nil // the parser allows none without VIPs
	}
	c.VIP.Routing = routesFor(c.VIP.Addresses)
	for _, g := range h.groups {
		if vips := l[g.settings.Group]; len(vips) > 0 {
			part := g.file()
			if part.NoAddress = vips[0] == noAddress; part.NoAddress {
				vips = nil
			}
			part.VIP.Addresses = addresses(vips)
			part.VIP.Routing = routesFor(part.VIP.Addresses)
			c.Groups = append(c.Groups, part)
		}
	}
	if h.world.profile.Roaming {
		part := c.In(l.roamsTo())
		part.Services = append(part.Services, h.world.roamingItem())
	}
}

func addresses(ips []string) (all []vip.Address) {
	for _, ip := range ips {
		all = append(all, vip.Address{Prefix: netip.MustParsePrefix(ip + "/32"), Interface: "eth0"})
	}
	return all
}

// String returns the groups with the last byte of each VIP.
func (l layout) String() string {
	var parts []string
	for _, name := range l.groups() {
		parts = append(parts, fmt.Sprintf("%s%v", cmp.Or(name, "default"), l[name]))
	}
	return strings.ReplaceAll(strings.Join(parts, " "), "42.159.241", "")
}

func (l layout) groups() []string { return slices.Sorted(maps.Keys(l)) }

func (l layout) has(group string) bool { return len(l[group]) > 0 }

func (l layout) unusedNames() []string { return slices.DeleteFunc(slices.Clone(groupNames), l.has) }

func (l layout) unusedVIPs() []string {
	used := slices.Concat(slices.Collect(maps.Values(l))...)
	return slices.DeleteFunc(slices.Clone(vipPool), func(a string) bool { return slices.Contains(used, a) })
}

// with returns l with some VIPs in a group, and in no other.
func (l layout) with(group string, vips ...string) layout {
	next := l.without(vips...)
	next[group] = slices.Concat(next[group], vips)
	return next
}

// without returns l without some VIPs, and without the groups that are then empty.
func (l layout) without(vips ...string) layout {
	next := make(layout)
	for name, own := range l {
		if rest := slices.DeleteFunc(slices.Clone(own), func(a string) bool { return slices.Contains(vips, a) }); len(rest) > 0 {
			next[name] = rest
		}
	}
	return next
}

func pick[T any](c *random, list []T) T { return list[c.below(len(list))] }

// edit makes a random edit.
func (l layout) edit(c *random) layout {
	return pick(c, []func(*random) layout{
		l.addGroup, l.addGroup, l.removeGroup, l.renameGroup, l.moveAddress, l.moveAddress, l.addAddress, l.removeAddress,
	})(c)
}

func (l layout) addGroup(c *random) layout {
	if len(l) == maxGroups || len(l.unusedVIPs()) == 0 {
		return l
	}
	return l.with(pick(c, l.unusedNames()), pick(c, l.unusedVIPs()))
}

func (l layout) removeGroup(c *random) layout {
	if len(l) == 1 {
		return l
	}
	return l.without(l[pick(c, l.groups())]...)
}

func (l layout) renameGroup(c *random) layout {
	return l.with(pick(c, l.unusedNames()), l[pick(c, l.groups())]...)
}

// moveAddress moves a VIP to another group. That may split a group, or merge two.
func (l layout) moveAddress(c *random) layout {
	from := pick(c, l.groups())
	targets := slices.DeleteFunc(l.groups(), func(name string) bool { return name == from })
	if len(l) < maxGroups {
		targets = append(targets, pick(c, l.unusedNames()))
	}
	return l.with(pick(c, targets), pick(c, l[from]))
}

func (l layout) addAddress(c *random) layout {
	if len(l.unusedVIPs()) == 0 {
		return l
	}
	return l.with(pick(c, l.groups()), pick(c, l.unusedVIPs()))
}

func (l layout) removeAddress(c *random) layout {
	if vips := l[pick(c, l.groups())]; len(vips) > 1 {
		return l.without(pick(c, vips))
	}
	return l
}
