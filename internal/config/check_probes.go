package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// probeOfCheck reads a check's probe. It also returns the value that CheckHost
// examines.
func (r *reader) probeOfCheck(m mapping) (probe health.Probe, hostValue value) {
	kind := r.kind(m)
	v := m.get(kind)
	name := m.get("user")
	user := program.User{Name: r.user(name)}
	if kind != "script" && kind != "" && name.node != nil {
		r.refuse(name, "remove it: vipd runs this check itself, without starting a program", "has no effect without script")
	}
	switch kind {
	case "script":
		return health.Script{Command: r.command(v), User: user}, firstWord(v)
	case "http":
		return r.http(v)
	case "tcp":
		return health.TCP{Address: r.target(v, "tcp", 5432)}, v
	case "unit":
		return health.Unit{Name: r.unit(v)}, v
	case "process":
		return r.process(v), v
	case "link":
		return health.Link{Name: r.link(v)}, v
	case "file":
		return r.fileProbe(v), v
	}
	return nil, v
}

// kind returns the kind of a check. Each check must have exactly one kind.
func (r *reader) kind(m mapping) string {
	kinds := []string{"script", "http", "tcp", "unit", "process", "link", "file"}
	given := slices.DeleteFunc(slices.Clone(kinds), func(kind string) bool { return m.get(kind).node == nil })
	slices.SortFunc(given, func(a, b string) int {
		first := m.get(a).key
		second := m.get(b).key
		return cmp.Or(cmp.Compare(first.line, second.line), cmp.Compare(first.column, second.column))
	})
	switch {
	case len(given) > 0:
		for _, kind := range given[1:] {
			r.refuse(value{path: m.path, at: m.get(kind).key}, "give each a check of its own", "%s and %s cannot be in the same check", given[0], kind)
		}
		return given[0]
	case !m.broken:
		r.refuse(m.value, fmt.Sprintf("add one of %s; for example %s", strings.Join(kinds, ", "), keyAt(join(m.path, kinds[0])).assignment()),
			"does not say what to check")
	}
	return ""
}

// target reads IP:PORT, or only PORT for a service on this host. The hint shows key with an example port.
func (r *reader) target(v value, key string, example int) netip.AddrPort {
	hint := fmt.Sprintf("write, for example, %[1]s: 127.0.0.1:%[2]d, or %[1]s: %[2]d for a port of 127.0.0.1", key, example)
	text, ok := r.text(v)
	if !ok {
		return netip.AddrPort{}
	}
	if port, ok := parsePort(text); ok {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
	}
	target, err := netip.ParseAddrPort(text)
	ip := target.Addr()
	switch {
	case err != nil, target.Port() == 0:
		r.refuse(v, hint, "%s is not an IP address and a port", quote(text))
	case ip.IsUnspecified(), ip.IsMulticast(), isBroadcast(ip):
		r.refuse(v, hint, "%s is not the address of one host", ip)
	}
	return netip.AddrPortFrom(ip.Unmap(), target.Port())
}

// unit reads the full name of a unit (systemd.unit(5)).
func (r *reader) unit(v value) string {
	text, ok := r.text(v)
	if !ok {
		return ""
	}
	kinds := unitTypes()
	name, kind, _ := strings.CutLast(text, ".")
	switch {
	case strings.ContainsFunc(text, notInUnit), len(text) > maxUnitName, text == "":
		r.refuse(v, "systemctl list-units shows the names of this host's units", "%s is not the name of a unit", quote(text))
	case !slices.Contains(kinds, kind):
		whole := text + ".service"
		if near, ok := hint.Nearest(kind, kinds); ok {
			whole = name + "." + near
		}
		r.refuse(v, "write the whole name, for example unit: "+whole, "%s lacks the unit type suffix", quote(text))
	case name == "", strings.HasSuffix(name, "@"):
		r.refuse(v, "write the name of a unit that can run, for example unit: postgresql@main.service", "%s is not the name of one unit", quote(text))
	}
	return text
}

const maxUnitName = 255 // UNIT_NAME_MAX

func unitTypes() []string {
	return []string{"service", "socket", "target", "mount", "automount", "swap", "timer", "path", "slice", "scope", "device"}
}

func notInUnit(c rune) bool {
	letter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
	digit := c >= '0' && c <= '9'
	return !letter && !digit && !strings.ContainsRune(`:-_.\@`, c)
}

// process reads the name of a process, or the path of its PID file.
func (r *reader) process(v value) health.Probe {
	if v.node.Kind == yaml.MappingNode {
		return health.PIDFile{Path: r.path(r.required(r.mapping(v), "pidfile"), "")}
	}
	text, ok := r.text(v)
	if !ok {
		return nil
	}
	if text == "" || strings.ContainsAny(text, "/\x00") {
		r.refuse(v, processHint(text), "%s is not the name of a process", quote(text))
	}
	return health.Process{Name: text}
}

// processHint says what to write instead of a path or a command line.
func processHint(text string) string {
	switch name := scriptrunner.ProcessName(text); {
	case name == "", strings.ContainsRune(text, 0):
		return "write the name as pgrep -x takes it, for example process: httpd"
	case len(strings.Fields(text)) > 1:
		return "write the name alone: process: " + name + "; if the arguments matter, use a script with pgrep -f"
	default:
		return "write the name alone, without the directory: process: " + name
	}
}

// fileProbe reads the path of a file that must exist or must be absent.
func (r *reader) fileProbe(v value) health.File {
	if v.node.Kind != yaml.MappingNode {
		return health.File{Path: r.path(v, "")}
	}
	m := r.mapping(v)
	return health.File{Path: r.path(r.required(m, "path"), ""), Absent: r.boolean(m.get("absent"), false)}
}
