package config

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/scriptrunner"
)

const (
	defaultFenceTimeout = time.Minute  // an IPMI agent gives up after 20 s per command
	fenceAgents         = "/usr/sbin/" // where distributions install them
	paramsFile          = "params_file"
)

// Fences reports whether a new holder of the group needs proof that a previous holder has stopped the service.
func (c *Config) Fences() bool {
	return len(c.Hooks.Fence) > 0 || c.Hooks.Agent != nil || c.Watchdog.Device != ""
}

// fencingPlaces records the positions of what CheckHost examines in the key fencing.
type fencingPlaces struct {
	agent, targets value
	watchdog       value
	daemon         string                                                          // the socket of the daemon, in a named group
	settings       map[string]settingsPlaces                                       // by target; "" for the common ones
	setLimit       func(time.Duration)                                             // see [fence.Device.AgentLimit]
	describe       func(*fence.Device, scriptrunner.Route) (fence.Metadata, error) // a function, so that no comparison reads its cache
}

type settingsPlaces struct {
	target, file value
	params       []value // of the names
}

// fencing reads the watchdog, and the fence agent with its parameters.
func (r *reader) fencing(v value, c *Config) {
	m := r.mapping(v)
	if v.node == nil || m.broken {
		return
	}
	defer r.watchdog(m, c)
	if m.get("agent").node == nil && m.get("watchdog").node != nil {
		r.refuseWithoutAgent(m)
		return
	}
	if r.described == nil {
		r.described = new(descriptions)
	}
	at := fencingPlaces{agent: r.required(m, "agent"), targets: r.required(m, "targets"), settings: make(map[string]settingsPlaces), describe: r.described.of}
	var limit atomic.Int64
	at.setLimit = func(d time.Duration) { limit.Store(int64(d)) }
	d := &fence.Device{
		Agent: r.fenceAgent(at.agent), Targets: make(map[string]fence.Settings),
		Timeout:          r.duration(m.get("timeout"), defaultFenceTimeout, durationRange{time.Second, time.Hour}),
		IsDefaultTimeout: m.get("timeout").node == nil,
		PriorityDelay:    r.duration(m.get("priority_delay"), 0, durationRange{time.Second, time.Hour}),
		AgentLimit:       func() time.Duration { return time.Duration(limit.Load()) },
	}
	d.Common, at.settings[""] = r.fenceSettings(r.fenceEntries(m.get("params"), "{username: vipd}"), m.get(paramsFile))
	targets := r.fenceEntries(at.targets, "{vm1: {ip: 10.0.9.1}}")
	if n := at.targets.node; n != nil && n.Kind == yaml.MappingNode && len(n.Content) == 0 {
		r.refuse(at.targets, "write, for example, "+keyAt(at.targets.path).assignment(), "is empty")
	}
	machines := make(map[string]string)
	for _, t := range targets {
		r.fenceTarget(t, d, at, machines)
	}
	at.targets.at = at.targets.key
	c.Hooks.Agent = d
	r.places.fencing = at
}

// fenceAgent returns the path of an agent that is given by its name or its path.
func (r *reader) fenceAgent(v value) string {
	text, ok := r.text(v)
	switch {
	case !ok:
	case isName(text):
		return fenceAgents + text
	case badPath(text) != "" || strings.ContainsAny(text, " \t\n"):
		r.refuse(v, "write a name such as fence_ipmilan, or an absolute path; parameters go into params", "is not the name or the path of a program")
	}
	return filepath.Clean(text)
}

// fenceTarget adds one host's target to d. machines has the first host with each identity so far.
func (r *reader) fenceTarget(t fenceEntry, d *fence.Device, at fencingPlaces, machines map[string]string) {
	key := value{path: t.path, at: t.key}
	before := len(r.problems)
	if !isName(t.name) {
		r.refuse(key, "write the member's name, as in node.name", "is not the name of a host")
		return
	}
	entries := r.fenceEntries(t.value, "{ip: 10.0.9.1}")
	var file value
	if i := slices.IndexFunc(entries, func(e fenceEntry) bool { return e.name == paramsFile }); i >= 0 {
		file = entries[i].value
		entries = slices.Delete(entries, i, i+1)
	}
	s, places := r.fenceSettings(entries, file)
	identity := fence.Identity(s.Params)
	if identity == "" && len(r.problems) == before {
		r.refuse(key, "add what selects it, such as ip or plug", "does not say which machine this is")
	}
	if other, taken := machines[identity]; taken {
		r.refuse(key, "give each host its own ip or plug", "is the same machine as %s, so fencing one would switch off the other", other)
	} else if identity != "" {
		machines[identity] = t.name
	}
	places.target = key
	d.Targets[t.name] = s
	at.settings[t.name] = places
}

// fenceSettings reads parameters and the path of a file with more. No message has a value in it.
func (r *reader) fenceSettings(entries []fenceEntry, file value) (s fence.Settings, at settingsPlaces) {
	set := make(map[string]bool)
	for _, e := range entries {
		p := fence.Param{Name: e.name, Value: e.node.Value}
		key := value{path: e.path, at: e.key}
		switch err := cmp.Or(fence.CheckName(p.Name), p.CheckValue()); {
		case err != nil:
			r.refuse(key, hint.Of(err), "%v", err)
		case e.node.Kind != yaml.ScalarNode || e.node.Tag == "!!null":
			r.refuse(key, "write a text or a number after it; a flag takes 1 or 0", "needs one value")
		case set[p.Canonical()]:
			r.refuse(key, "keep one of them", "is set already, under another name")
		default:
			set[p.Canonical()] = true
			s.Params = append(s.Params, p)
			at.params = append(at.params, key)
		}
	}
	slices.SortFunc(at.params, func(a, b value) int { return cmp.Compare(a.path, b.path) })
	slices.SortFunc(s.Params, func(a, b fence.Param) int { return cmp.Compare(a.Name, b.Name) })
	at.file = file
	s.File = r.paramsPath(file)
	return s, at
}

// paramsPath reads a key params_file. No message repeats its value, which may be a secret by mistake.
func (r *reader) paramsPath(v value) string {
	if v.node == nil {
		return ""
	}
	if badPath(v.node.Value) != "" {
		r.refuse(v, "write, for example, params_file: /etc/vipd/fence.key", "is not the absolute path of a file")
	}
	return filepath.Clean(v.node.Value)
}

// fenceEntry is an entry of a mapping whose keys the operator chooses.
type fenceEntry struct {
	name string
	value
}

// fenceEntries returns the entries of such a mapping.
func (r *reader) fenceEntries(v value, example string) (entries []fenceEntry) {
	if v.node == nil {
		return nil
	}
	if v.node.Kind != yaml.MappingNode {
		r.refuse(value{path: v.path, at: v.key}, "write, for example, "+example, "is not a mapping")
		return nil
	}
	seen := make(map[string]bool)
	for pair := range slices.Chunk(v.node.Content, 2) {
		e := fenceEntry{pair[0].Value, value{path: v.path, node: pair[1], at: place(pair[1]), key: place(pair[0])}}
		if isName(e.name) && pair[1].Tag != "!!null" { // otherwise it may be password=SECRET, or the rest of one after a comma
			e.path = join(v.path, e.name)
		}
		if seen[e.name] {
			r.refuse(value{path: e.path, at: e.key}, "keep one of them", "is a duplicate")
			continue
		}
		entries = append(entries, e)
		seen[e.name] = true
	}
	return entries
}

// fencingField is the field of a key in fencing.
func fencingField(settings func(path string, d *fence.Device) []setting) field {
	return field{settings: func(path string, c *Config) []setting {
		if c.Hooks.Agent == nil {
			return nil
		}
		return settings(path, c.Hooks.Agent)
	}}
}

func fencingText(text func(*fence.Device) string) field {
	return fencingField(func(path string, d *fence.Device) []setting { return []setting{{key: path, text: text(d)}} })
}

func fenceParamSettings(path string, d *fence.Device) []setting {
	return []setting{fenceSetting(path, fence.Settings{Params: d.Common.Params})}
}

func fenceTargetSettings(path string, d *fence.Device) (all []setting) {
	for _, host := range slices.Sorted(maps.Keys(d.Targets)) {
		all = append(all, fenceSetting(path+"["+host+"]", d.Targets[host]))
	}
	return all
}

// fenceSetting shows only the public values.
func fenceSetting(key string, s fence.Settings) setting {
	var words, secrets []string
	for _, p := range s.Params {
		if !fence.IsPublic(p.Name) {
			secrets = append(secrets, p.Value)
			p.Value = fence.Hidden
		}
		words = append(words, p.Name+"="+p.Value)
	}
	if s.File != "" {
		words = append(words, fmt.Sprintf("%s=%s", paramsFile, s.File))
	}
	return setting{key: key, text: commandText(words), secret: commandText(secrets)}
}

func fenceTimeoutText(d *fence.Device) string {
	if d.IsDefaultTimeout {
		return "" // it depends on the agent
	}
	return FormatDuration(d.Timeout)
}

func priorityDelayText(d *fence.Device) string {
	if d.PriorityDelay == 0 {
		return ""
	}
	return FormatDuration(d.PriorityDelay)
}
