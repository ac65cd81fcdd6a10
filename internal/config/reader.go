package config

import (
	"fmt"
	"net/netip"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/vip/route"
)

// reader walks a file's YAML tree and collects all problems. After a problem
// its methods return a harmless value, so that the walk can continue. The
// values are valid only if there are no problems.
type reader struct {
	source
	problems  []Problem
	added     map[Problem]bool // by addOnce
	prevents  Prevents         // copied to each new problem
	group     string           // copied to each new problem
	places    places
	ownIP     netip.Addr // of node.address, which is read first
	taken     taken
	routes    []located[route.Route] // of all groups so far
	rules     []located[route.Rule]
	elastic   []elasticIP
	watchdogs watchdog.Settings // of the first group that has one

	described *descriptions // shared by the fence agents of all groups
}

// taken records the addresses and ports used so far in the file, across all
// groups.
type taken struct {
	vips          map[netip.Addr]position // the VIPs
	hostAddresses map[netip.Addr]string   // host addresses, with the key that names each
	ports         map[uint16]string       // listen ports, with the key and purpose of each
	units         map[string]string       // the units of services, with the key of each
}

// addHostAddress records ip as a host address. The first key that names it is kept.
func (t taken) addHostAddress(ip netip.Addr, key string) {
	if _, known := t.hostAddresses[ip]; !known {
		t.hostAddresses[ip] = key
	}
}

// value is the value of one key or list item in the file.
type value struct {
	path string     // for example "checks[0].name"; empty for the file itself
	node *yaml.Node // nil if the key is not in the file
	at   position   // of the value, else of its key, else of the key of the mapping
	key  position   // of the key or of the list item
}

// refuse reports a problem with a value. The message begins with the path of the value.
func (r *reader) refuse(v value, hint, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	if v.path != "" {
		message = v.path + ": " + message
	}
	p := r.problem(v.at, hint, message)
	p.Prevents = r.prevents
	p.Group = r.group
	r.problems = append(r.problems, p)
}

// addOnce reports a problem, unless an earlier call has.
func (r *reader) addOnce(p Problem) {
	if r.added == nil {
		r.added = make(map[Problem]bool)
	}
	if !r.added[p] {
		r.problems = append(r.problems, p)
		r.added[p] = true
	}
}

// refuseAt reports a problem at a position in the file.
func (r *reader) refuseAt(at position, hint, format string, args ...any) {
	r.refuse(value{at: at}, hint, format, args...)
}

// wrongKind reports a value of the wrong type.
func (r *reader) wrongKind(v value) {
	k := keyAt(v.path)
	what := describe(v.node)
	if v.path == "" {
		what = "the file: " + what
	}
	r.refuse(v, "write, for example, "+k.assignment(), "%s is not %s", what, k.kind)
}

func describe(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	default:
		return quote(n.Value)
	}
}

// given reports whether v has a value, and rejects a key without one.
func (r *reader) given(v value) bool {
	switch {
	case v.node == nil:
		return false
	case v.node.Kind == yaml.ScalarNode && v.node.Tag == "!!null":
		k := keyAt(v.path)
		r.refuse(v, "write, for example, "+k.assignment(), "has no value")
		return false
	}
	return true
}

// required returns the value of a required key, and reports a problem if it is
// missing.
func (r *reader) required(m mapping, name string) value {
	v := m.get(name)
	if v.node != nil || m.broken {
		return v
	}
	missing := keyAt(v.path)
	if m.node == nil {
		missing = keyAt(m.path)
	}
	r.refuse(v, "add, for example, "+missing.assignment(), "is missing")
	return v
}

// mapping is a value with keys.
type mapping struct {
	value
	values map[string]value
	broken bool // the value is not a mapping; already reported
}

// get returns the value of a key. If the key is not in the file, the node of the value is nil.
func (m mapping) get(name string) value {
	if v, ok := m.values[name]; ok {
		return v
	}
	return value{path: join(m.path, name), at: m.key, key: m.key}
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// mapping reads the keys of a mapping, rejecting unknown and duplicate keys.
func (r *reader) mapping(v value) mapping {
	m := mapping{value: v, values: make(map[string]value)}
	switch {
	case v.node == nil:
		return m
	case !r.given(v):
		m.broken = true
		return m
	case v.node.Kind != yaml.MappingNode:
		r.wrongKind(v)
		m.broken = true
		return m
	}
	for i := 0; i+1 < len(v.node.Content); i += 2 {
		r.entry(m, v.node.Content[i], v.node.Content[i+1])
	}
	return m
}

func (r *reader) entry(m mapping, k, n *yaml.Node) {
	at := value{path: m.path, at: place(k)}
	if k.Kind != yaml.ScalarNode {
		r.refuse(at, "the keys here are words, for example "+namesIn(m.path)[0], "%s is not a key", describe(k))
		return
	}
	if m.path != "groups" && !slices.Contains(namesIn(m.path), k.Value) {
		r.refuse(at, unknownKeyHint(m.path, k.Value), "unknown key %s", quote(k.Value))
		return
	}
	v := value{path: join(m.path, k.Value), node: n, at: place(n), key: place(k)}
	if n.Tag == "!!null" {
		v.at = v.key // the parser's position for a missing value is useless
	}
	if first, duplicate := m.values[k.Value]; duplicate {
		r.refuse(value{path: v.path, at: v.key}, "keep one of them", "is a duplicate; the first is in line %d", first.key.line)
		return
	}
	m.values[k.Value] = v
}

// list returns the items of a list.
func (r *reader) list(v value) []value {
	if !r.given(v) {
		return nil
	}
	if v.node.Kind != yaml.SequenceNode {
		r.wrongKind(v)
		return nil
	}
	items := make([]value, 0, len(v.node.Content))
	for i, n := range v.node.Content {
		items = append(items, value{path: fmt.Sprintf("%s[%d]", v.path, i), node: n, at: place(n), key: place(n)})
	}
	return items
}
