package config

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/vipd/vipd/vip"
)

// maxGroups is the maximum number of groups in one file.
const maxGroups = 32

// All returns c and the groups of its file.
func (c *Config) All() []*Config { return append([]*Config{c}, c.Groups...) }

// Floating returns the VIPs of all groups.
func (c *Config) Floating() (all []vip.Address) {
	for _, group := range c.All() {
		all = append(all, group.VIP.Addresses...)
	}
	return all
}

// groups reads the groups of a file.
type groups struct {
	*reader
	top *Config // the top level
}

// read reads all groups. All other keys must have been read before.
func (r groups) read(v value) {
	m := r.mapping(v)
	if m.node == nil || m.broken {
		return
	}
	if len(m.values) == 0 || len(m.values) > maxGroups {
		r.refuse(v, "write 1 to 32 groups; addresses that may always move together are one group", "there are %d groups", len(m.values))
		return
	}
	for pair := range slices.Chunk(m.node.Content, 2) {
		name := pair[0].Value
		if group, ok := m.values[name]; ok && place(pair[0]) == group.key && r.validName(group, name) {
			r.top.Groups = append(r.top.Groups, r.group(group, name))
		}
	}
}

// validName reports whether name is a valid group name. It becomes part of file
// paths, and of key paths in messages.
func (r groups) validName(v value, name string) bool {
	at := value{path: "groups", at: v.key}
	switch {
	case !isName(name) || strings.Contains(name, "."):
		r.refuse(at, "write 1 to 63 letters, digits, '_' or '-', the first a letter, digit or '_'", "%s is not the name of a group", quote(name))
	case name == r.top.Name:
		r.refuse(at, "write another name", "%s is the name of the default group, which is named after the file", quote(name))
	default:
		return true
	}
	return false
}

// group reads one group.
func (r groups) group(v value, name string) *Config {
	c := r.top.common(name)
	m := r.mapping(v)
	if m.broken {
		return c
	}
	file := r.places
	r.places = places{}
	c.Node.Priority = r.number(m.get("priority"), c.Node.Priority, intRange{minPriority, maxPriority})
	readPolicy(r.reader, m, c)
	readService(r.reader, m, c)
	r.places.fencing.daemon = r.top.Socket
	if relay := c.VIP.Relay; relay != nil {
		relay.Valid = c.Detect
		relay.Memory = c.Socket + ".relay"
		relay.Owner = r.top.VIP.Instance
	}
	if len(c.Socket) > maxSocketPath {
		r.refuse(value{path: v.path, at: v.key}, "write a shorter name, or a shorter path for socket",
			"the path of its socket, %s, is %d bytes long, and may have %d", quote(c.Socket), len(c.Socket), maxSocketPath)
	}
	c.source = r.source
	c.places = r.places
	r.places = file
	return c
}

// In returns the configuration of a group, or c for "", the default group. If
// the file does not define the group, this host is a witness in it.
func (c *Config) In(group string) *Config {
	if group == "" {
		return c
	}
	i := slices.IndexFunc(c.Groups, func(g *Config) bool { return g.Group == group })
	if i >= 0 {
		return c.Groups[i]
	}
	g := c.common(group)
	g.Node.Witness = true
	return g
}

// common returns a group's Config with only the settings inherited from the top
// level.
func (c *Config) common(group string) *Config {
	g := &Config{
		File: c.File, Name: c.Name, Group: group, Node: c.Node, Detect: c.Detect,
		Formation: c.Formation, Witness: c.Witness, AllowTwoVoters: c.AllowTwoVoters, Admin: c.Admin, ScheduledEvents: c.ScheduledEvents, Log: c.Log,
		DataDir: filepath.Join(c.DataDir, "groups", group), Socket: GroupSocket(c.Socket, group),
	}
	g.VIP.Instance = g.Socket
	g.mayDiffer = c.mayDiffer
	for _, k := range keysIn(inherited) {
		k.copy(g, c)
	}
	return g
}

// GroupSocket returns a group's control socket, given the daemon's. It cannot
// collide with another instance's, because instance names never contain "+".
func GroupSocket(socket, group string) string {
	extension := filepath.Ext(socket)
	return strings.TrimSuffix(socket, extension) + "+" + group + extension
}
