package config

import (
	"slices"
	"strings"
)

// key is one key that a file may contain.
type key struct {
	path    string // [] means any item of a list
	kind    string // the kind of the value, to complete "this is not …"
	example string
}

// keys lists all keys. All other keys are refused.
func keys() []key {
	return []key{
		{"node", "a mapping", "{address: 10.11.12.4}"},
		{"node.name", "a name", "vm1"},
		{"node.address", "an IP address", "10.11.12.4"},
		{"node.priority", "a whole number", "100"},
		{"node.witness", "true or false", "true"},
		{"cluster", "a mapping", "{expect: [10.11.12.4, 10.11.12.5, 10.11.12.6], secret_file: /etc/vipd/secret}"},
		{"cluster.expect", "a list", "[10.11.12.4, 10.11.12.5, 10.11.12.6]"},
		{"cluster.expect[]", "an IP address", "10.11.12.4"},
		{"cluster.secret_file", "an absolute path", "/etc/vipd/secret"},
		{"witness", "a mapping", "{url: azure://example/vipd}"},
		{"witness.url", "the URL of a store", "azure://example/vipd"},
		{"witness.credentials_file", "an absolute path", "/etc/vipd/witness.key"},
		{"vip", "a mapping", "{interface: eth0, addresses: [42.159.241.126]}"},
		{"vip.interface", "the name of a link", "eth0"},
		{"vip.addresses", "a list", "[42.159.241.126]"},
		{"vip.addresses[]", "a floating address", "42.159.241.126"},
		{"vip.addresses[].address", "a floating address", "42.159.241.126"},
		{"vip.addresses[].interface", "the name of a link", "eth0"},
		{"vip.addresses[].label", "a label", "eth0:vip"},
		{"vip.addresses[].scope", "a scope", "global"},
		{"vip.addresses[].track_carrier", "true or false", "false"},
		{"vip.announce", "true or false", "true"},
		{"vip.announce_interval", "a duration", "10s"},
		{"vip.track_carrier", "true or false", "false"},
		{"vip.forward", "true or false", "true"},
		{"quiet", "true or false", "true"},
		{"relay", "true, false or direct", "true"},
		{"detect", "a duration", "500ms"},
		{"all_unhealthy", "hold or release", "hold"},
		{"preempt", "true or false", "true"},
		{"preempt_delay", "a duration", "30s"},
		{"grace", "a duration", "5s"},
		{"drain_time", "a duration", "10s"},
		{"allow_two_voters", "true or false", "true"},
		{"checks", "a list", "[{name: appsvc, script: /etc/vipd/check.sh}]"},
		{"checks[]", "a mapping", "{name: appsvc, script: /etc/vipd/check.sh}"},
		{"checks[].name", "a name", "appsvc"},
		{"checks[].script", "a command", "/etc/vipd/check.sh"},
		{"checks[].script[]", "a word", "/etc/vipd/check.sh"},
		{"checks[].user", "the name of a user", "nobody"},
		{"checks[].http", "a mapping", `{url: "http://127.0.0.1/healthz"}`},
		{"checks[].http.url", "a URL", `"http://127.0.0.1/healthz"`},
		{"checks[].http.expect", "a status", "200-399"},
		{"checks[].http.expect[]", "a status", "200"},
		{"checks[].http.body", "a text", "ready"},
		{"checks[].http.host", "the name of a host", "web.example.org"},
		{"checks[].http.tls", "a mapping", "{ca: /etc/vipd/ca.pem}"},
		{"checks[].http.tls.ca", "an absolute path", "/etc/vipd/ca.pem"},
		{"checks[].http.tls.server_name", "the name of a host", "web.example.org"},
		{"checks[].http.tls.insecure", "true or false", "true"},
		{"checks[].tcp", "an IP address and a port", "127.0.0.1:5432"},
		{"checks[].unit", "the name of a unit", "apache2.service"},
		{"checks[].process", "the name of a process", "httpd"},
		{"checks[].process.pidfile", "an absolute path", "/run/httpd.pid"},
		{"checks[].link", "the name of a link", "eth0"},
		{"checks[].file", "an absolute path", "/run/ready"},
		{"checks[].file.path", "an absolute path", "/run/maintenance"},
		{"checks[].file.absent", "true or false", "true"},
		{"checks[].when", "always or holder", "holder"},
		{"checks[].start_period", "a duration", "10s"},
		{"checks[].weight", "a whole number", "-20"},
		{"checks[].interval", "a duration", "1s"},
		{"checks[].timeout", "a duration", "1s"},
		{"checks[].fall", "a whole number", "2"},
		{"checks[].rise", "a whole number", "2"},
		{"hooks", "a mapping", "{notify: /etc/vipd/notify.sh}"},
		{"hooks.notify", "a command", "/etc/vipd/notify.sh"},
		{"hooks.notify[]", "a word", "/etc/vipd/notify.sh"},
		{"hooks.master", "a command", "/usr/bin/systemctl start apache2"},
		{"hooks.master[]", "a word", "/usr/bin/systemctl"},
		{"hooks.backup", "a command", "/usr/bin/systemctl stop apache2"},
		{"hooks.backup[]", "a word", "/usr/bin/systemctl"},
		{"hooks.fault", "a command", "/usr/bin/systemctl stop apache2"},
		{"hooks.fault[]", "a word", "/usr/bin/systemctl"},
		{"hooks.stop", "a command", "/usr/bin/systemctl stop apache2"},
		{"hooks.stop[]", "a word", "/usr/bin/systemctl"},
		{"hooks.stop_last", "true or false", "true"},
		{"hooks.prepare", "a command", "/etc/vipd/prepare.sh"},
		{"hooks.prepare[]", "a word", "/etc/vipd/prepare.sh"},
		{"hooks.fence", "a command", "/etc/vipd/fence.sh"},
		{"hooks.fence[]", "a word", "/etc/vipd/fence.sh"},
		{"hooks.fence_failure", "wait or proceed", "wait"},
		{"hooks.event", "a command", "/etc/vipd/event.sh"},
		{"hooks.event[]", "a word", "/etc/vipd/event.sh"},
		{"hooks.user", "the name of a user", "nobody"},
		{"hooks.timeout", "a duration", "30s"},
		{"probe", "a mapping", "{listen: 10.11.12.4:761}"},
		{"probe.listen", "an IP address and a port", "10.11.12.4:761"},
		{"probe.wait_for_hook", "true or false", "true"},
		{"probe.threshold", "a whole number", "2"},
		{"probe.only_holder", "true or false", "true"},
		{"drill", "a mapping", "{probe: 80}"},
		{"drill.probe", "a port or a URL", "80"},
		{"admin", "a mapping", "{listen: 10.11.12.4:7610}"},
		{"admin.listen", "an IP address and a port", "10.11.12.4:7610"},
		{"admin.tls", "a mapping", "{certificate: /etc/vipd/admin.pem, key: /etc/vipd/admin.key}"},
		{"admin.tls.certificate", "an absolute path", "/etc/vipd/admin.pem"},
		{"admin.tls.key", "an absolute path", "/etc/vipd/admin.key"},
		{"admin.tls.client_ca", "an absolute path", "/etc/vipd/monitoring.pem"},
		{"azure", "a mapping", "{scheduled_events: true}"},
		{"azure.scheduled_events", "true or false", "true"},
		{"log", "a mapping", "{level: info, format: text}"},
		{"log.level", "a level of the log", "info"},
		{"log.format", "text or json", "text"},
		{"data_dir", "an absolute path", "/var/lib/vipd"},
		{"socket", "an absolute path", "/run/vipd/vipd.sock"},
		{"groups", "a mapping", "{web: {vip: {interface: eth0, addresses: [42.159.241.127]}}}"},
		{"groups.NAME", "a mapping", "{vip: {interface: eth0, addresses: [42.159.241.127]}}"},
		{"groups.NAME.priority", "a whole number", "100"},
	}
}

// keyAt returns the key for a path in the form of messages, where list items have numbers and groups
// have names.
func keyAt(path string) key {
	path = anyItem(path)
	i := slices.IndexFunc(keys(), func(k key) bool { return k.path == path })
	if i < 0 {
		return key{path: path, kind: "a mapping", example: "node: {address: 10.11.12.4}"} // the file itself
	}
	return keys()[i]
}

// anyItem turns checks[2].name into checks[].name, and groups.web.checks[2].name too: most keys of a
// group are those of the outermost level.
func anyItem(path string) string {
	if group, ok := strings.CutPrefix(path, "groups."); ok {
		_, own, inside := strings.Cut(group, ".")
		switch {
		case !inside:
			return "groups.NAME"
		case own == "priority":
			return "groups.NAME.priority"
		}
		path = own
	}
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, path)
}

// split returns the path of the mapping and the last word of the path. The last word of a list item
// ends in [].
func (k key) split() (parent, name string) {
	i := strings.LastIndexByte(k.path, '.')
	if i < 0 {
		return "", k.path
	}
	return k.path[:i], k.path[i+1:]
}

// assignment returns the key with its example in the form for a file.
func (k key) assignment() string {
	_, name := k.split()
	switch {
	case name == "": // the file itself
		return k.example
	case strings.HasSuffix(name, "[]"):
		return "- " + k.example
	case name == "NAME":
		name = "web"
	}
	return name + ": " + k.example
}

// namesIn lists the keys of one mapping.
func namesIn(path string) []string {
	var names []string
	if path = anyItem(path); path == "groups.NAME" {
		names = keysOfGroup()
	}
	for _, k := range keys() {
		if parent, name := k.split(); parent == path && !strings.HasSuffix(name, "[]") {
			names = append(names, name)
		}
	}
	return names
}

// mappingsWith lists the mappings in which a key of that name belongs.
func mappingsWith(name string) []string {
	var paths []string
	for _, k := range keys() {
		if parent, n := k.split(); n == name {
			paths = append(paths, parent)
		}
	}
	return paths
}
