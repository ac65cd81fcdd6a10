package keepalived

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// firstPort is the port of the first cluster on a host. Each further cluster has the next port.
const firstPort = 7600

// maxPriority is the highest priority of a host in vipd.
const maxPriority = 254

// group is the instances that move together. It becomes a group in vipd.yaml, or a cluster of its own.
type group struct {
	name    string    // of the group, or of the file of its cluster
	members []*member // for each host; nil if the host has none of the instances
	detect  time.Duration
}

// member is the part of a group on one host.
type member struct {
	host      *host
	instances []*instance // at least one; the first decides the priority
	trackers  []tracker
	rank      int      // the priority in vipd
	winsTie   bool     // rank is above that of its equals only for its state MASTER, so it must not preempt
	addresses []string // the VIPs that were written
}

// groupsOf joins the instances of a vrrp_sync_group, and instances that behave alike on every host.
func groupsOf(hosts []*host) []*group {
	var ids []string
	on := make(map[string][]*instance) // by id: the instance on each host, or nil
	for h, host := range hosts {
		for _, in := range host.instances {
			if on[in.id] == nil {
				ids = append(ids, in.id)
				on[in.id] = make([]*instance, len(hosts))
			}
			on[in.id][h] = in
		}
	}
	sets := make(disjointSets)
	for _, id := range ids {
		behaviour := ""
		synced := false
		for h, in := range on[id] {
			behaviour += "\n" + in.behaviour()
			if in != nil && in.sync != nil {
				sets.join(id, fmt.Sprintf("\nsync %d %s", h, in.sync.value()))
				synced = true
			}
		}
		if !synced {
			sets.join(id, behaviour)
		}
	}
	var groups []*group
	known := make(map[string]*group)
	for _, id := range ids {
		g := known[sets.find(id)]
		if g == nil {
			g = &group{members: make([]*member, len(hosts))}
			groups = append(groups, g)
			known[sets.find(id)] = g
		}
		for h, in := range on[id] {
			if in != nil {
				g.members[h] = cmp.Or(g.members[h], &member{host: hosts[h]})
				g.members[h].instances = append(g.members[h].instances, in)
			}
		}
	}
	used := names{"vipd": 1} // the name of the top level
	for _, g := range groups {
		g.name = "vipd"
		if len(groups) > 1 {
			g.name = used.unique(strings.ReplaceAll(g.first().name(), ".", "_"))
		}
		for _, m := range g.present() {
			m.trackers = distinct(m.instances)
		}
		g.assignRanks()
		g.detect = g.timeout()
	}
	return groups
}

// disjointSets is a union-find structure: it maps an element to its parent, and a root to nothing.
type disjointSets map[string]string

func (d disjointSets) find(element string) string {
	for d[element] != "" {
		element = d[element]
	}
	return element
}

func (d disjointSets) join(a, b string) {
	a = d.find(a)
	b = d.find(b)
	if a != b {
		d[a] = b
	}
}

// present returns the members that exist.
func (g *group) present() []*member {
	return slices.DeleteFunc(slices.Clone(g.members), func(m *member) bool { return m == nil })
}

// first returns an instance of the group.
func (g *group) first() *instance { return g.present()[0].instances[0] }

// tracks reports whether any host has a tracker that matches.
func (g *group) tracks(match func(tracker) bool) bool {
	return slices.ContainsFunc(g.present(), func(m *member) bool { return slices.ContainsFunc(m.trackers, match) })
}

func isWeighted(t tracker) bool { return t.weight != 0 }

// timeout returns how long a holder may be silent. All hosts must agree on it.
func (g *group) timeout() time.Duration {
	var longest time.Duration
	for _, m := range g.present() {
		for _, in := range m.instances {
			longest = max(longest, in.timeout())
		}
	}
	return min(max(longest, 50*time.Millisecond), time.Minute)
}

// compareAddresses marks a host whose VIPs differ from those of the first host.
func (g *group) compareAddresses() {
	members := g.present()
	for _, m := range members[1:] {
		if !slices.Equal(slices.Sorted(slices.Values(m.addresses)), slices.Sorted(slices.Values(members[0].addresses))) {
			m.instances[0].changed("its addresses or prefix lengths differ from those on %s, "+
				"and vipd moves a VIP only between hosts with the same list",
				members[0].host.name).review()
		}
	}
}

// owners returns what can have notify scripts: the instances, and then their sync groups.
func (m *member) owners() []*statement {
	var instances, syncs []*statement
	for _, in := range m.instances {
		instances = append(instances, in.statement)
		if in.sync != nil && !slices.Contains(syncs, in.sync) {
			syncs = append(syncs, in.sync)
		}
	}
	return append(instances, syncs...)
}

// names counts how often each name was requested.
type names map[string]int

// unique returns a valid name that it has not returned before, as close to text as possible.
func (n names) unique(text string) string {
	name := validName(text)
	for n[name]++; n[name] > 1; n[name]++ {
		next := fmt.Sprintf("%.50s-%d", name, n[name])
		if n[next] == 0 {
			name = next
		}
	}
	return name
}

// validName returns text with '_' for each character that a name in vipd cannot have.
func validName(text string) string {
	name := strings.Map(func(c rune) rune {
		letter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
		digit := c >= '0' && c <= '9'
		if letter || digit || strings.ContainsRune("_.-", c) {
			return c
		}
		return '_'
	}, text)
	if name == "" || name[0] == '.' || name[0] == '-' {
		name = "_" + name
	}
	return name[:min(len(name), 63)]
}
