package config

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/watchdog"
)

// key describes one key that a file may contain. The accepted keys, the hints, the parsing of plain values,
// inheritance by groups and [Difference] all follow from this description.
type key struct {
	path    string // [] means any item of a list
	kind    string // the kind of the value, to complete "this is not …"
	example string
	scope   scope  // of a top-level key; nested keys have that of their section
	restart string // how to change the value, if a reload cannot
	field
}

// scope says where a top-level key may appear.
type scope int

const (
	perHost    scope = iota // at the top level only
	holderOnly              // the same, and not on a witness
	perGroup                // in each group; at the top level it is for the default group
	inherited               // in each group, with the top-level value as the default
)

// Hints for settings that a reload cannot apply.
const (
	restart  = "run `vipd restart`"
	changeIt = "restore the old value; \"Changing the configuration\" in docs/operations.md says how to change it"
)

// keys lists all valid keys.
func keys() []key {
	return []key{
		{path: "node", kind: "a mapping", example: "{address: 10.11.12.4}"},
		{path: "node.name", kind: "a name", example: "vm1", restart: restart, field: shown(func(c *Config) string { return c.Node.Name })},
		{
			path: "node.address", kind: "an IP address", example: "10.11.12.4", restart: changeIt,
			field: shown(func(c *Config) string { return listenText(c.Node.Address) }),
		},
		{path: "node.priority", kind: "a whole number", example: "100", field: shown(func(c *Config) string { return strconv.Itoa(c.Node.Priority) })},
		{
			path: "node.witness", kind: "true or false", example: "true", restart: restart,
			field: boolField(func(c *Config) *bool { return &c.Node.Witness }),
		},
		{path: "cluster", kind: "a mapping", example: "{expect: [10.11.12.4, 10.11.12.5, 10.11.12.6], secret_file: /etc/vipd/secret}"},
		{
			path: "cluster.expect", kind: "a list", example: "[10.11.12.4, 10.11.12.5, 10.11.12.6]",
			field: shown(func(c *Config) string { return listText(c.Formation.Expect) }),
		},
		{path: "cluster.expect[]", kind: "an IP address", example: "10.11.12.4"},
		{
			path: "cluster.secret_file", kind: "an absolute path", example: "/etc/vipd/secret",
			field: pathField(func(c *Config) *string { return &c.Formation.SecretFile }),
		},
		{path: "witness", kind: "a mapping", example: "{url: azure://example/vipd}"},
		{path: "witness.url", kind: "the URL of a store", example: "azure://example/vipd", field: shown(func(c *Config) string { return c.Witness.URL })},
		{
			path: "witness.credentials_file", kind: "an absolute path", example: "/etc/vipd/witness.key",
			field: shown(func(c *Config) string { return c.Witness.CredentialsFile }),
		},
		{path: "vip", kind: "a mapping", example: "{interface: eth0, addresses: [42.159.241.126]}", scope: perGroup},
		{path: "vip.interface", kind: "an interface name", example: "eth0"},
		{path: "vip.addresses", kind: "a list", example: "[42.159.241.126]", field: field{settings: addressSettings}},
		{path: "vip.addresses[]", kind: "a VIP", example: "42.159.241.126"},
		{path: "vip.addresses[].address", kind: "a VIP", example: "42.159.241.126"},
		{path: "vip.addresses[].interface", kind: "an interface name", example: "eth0"},
		{path: "vip.addresses[].label", kind: "a label", example: "eth0:vip"},
		{path: "vip.addresses[].scope", kind: "a scope", example: "global"},
		{path: "vip.addresses[].track_carrier", kind: "true or false", example: "false"},
		{
			path: "vip.announce", kind: "true or false", example: "true",
			field: shown(func(c *Config) string { return strconv.FormatBool(c.VIP.Announce || len(c.VIP.Addresses) == 0) }),
		},
		{
			path: "vip.announce_interval", kind: "a duration", example: "10s",
			field: shown(func(c *Config) string { return FormatDuration(announceInterval(c.VIP)) }),
		},
		{path: "vip.announce_rate", kind: "a whole number", example: "10", field: shown(func(c *Config) string { return strconv.Itoa(c.VIP.AnnounceRate) })},
		{path: "vip.duplicate_check", kind: "true or false", example: "false", field: shown(func(c *Config) string { return strconv.FormatBool(!c.VIP.NoDuplicateCheck) })},
		{path: "vip.track_carrier", kind: "true or false", example: "false"},
		{path: "vip.forward", kind: "true or false", example: "true", field: shown(func(c *Config) string { return strconv.FormatBool(!c.VIP.NoForward) })},
		{path: "vip.routes", kind: "a list", example: "[default via 192.0.2.1]", field: shown(func(c *Config) string { return listText(c.VIP.Routing.Routes) })},
		{path: "vip.routes[]", kind: "a route", example: "default via 192.0.2.1"},
		{path: "vip.rules", kind: "a list", example: "[from 192.0.2.10 table 100]", field: shown(func(c *Config) string { return listText(c.VIP.Routing.Rules) })},
		{path: "vip.rules[]", kind: "a rule", example: "from 192.0.2.10 table 100"},
		{path: "quiet", kind: "true or false", example: "true", scope: inherited, field: boolField(func(c *Config) *bool { return &c.VIP.Quiet })},
		{
			path: "relay", kind: "true, false or direct", example: "true", scope: perGroup, restart: restart + "; on one host at a time",
			field: shown(func(c *Config) string { return relayMode(c.VIP.Relay) }),
		},
		{
			path: "detect", kind: "a duration", example: "500ms", restart: "restore the old value, or run `vipd detect DURATION` first, which changes it on all hosts",
			field: durationField(func(c *Config) *time.Duration { return &c.Detect }, 500*time.Millisecond, durationRange{50 * time.Millisecond, time.Minute}),
		},
		{
			path: "all_unhealthy", kind: "hold or release", example: "hold", scope: inherited,
			field: choiceField(func(c *Config) *bool { return &c.ReleaseUnwell }, "hold", "release"),
		},
		{path: "preempt", kind: "true or false", example: "true", scope: inherited, field: boolField(func(c *Config) *bool { return &c.Preempt })},
		{
			path: "preempt_delay", kind: "a duration", example: "30s", scope: inherited,
			field: durationField(func(c *Config) *time.Duration { return &c.PreemptDelay }, 30*time.Second, durationRange{0, time.Hour}),
		},
		{path: "spread", kind: "true or false", example: "true", scope: inherited, field: boolField(func(c *Config) *bool { return &c.Spread })},
		{
			path: "grace", kind: "a duration", example: "5s", scope: inherited,
			field: durationField(func(c *Config) *time.Duration { return &c.Grace }, 0, durationRange{0, time.Minute}),
		},
		{
			path: "drain_time", kind: "a duration", example: "10s", scope: perGroup,
			field: durationField(func(c *Config) *time.Duration { return &c.DrainTime }, 0, durationRange{0, 10 * time.Minute}),
		},
		{path: "allow_two_voters", kind: "true or false", example: "true", field: boolField(func(c *Config) *bool { return &c.AllowTwoVoters })},
		{path: "services", kind: "a list", example: "[apache2.service]", scope: perGroup, field: field{settings: serviceSettings}},
		{path: "services[]", kind: "the name of a unit", example: "apache2.service"},
		{path: "services[].unit", kind: "the name of a unit", example: "apache2.service"},
		{path: "services[].ocf", kind: "the name of an agent", example: "heartbeat:Dummy"},
		{path: "services[].name", kind: "a name", example: "data"},
		{path: "services[].params", kind: paramsKind, example: "{device: /dev/sdb1, directory: /srv/data, fstype: ext4}"},
		{path: "services[].params_file", kind: "an absolute path", example: "/etc/vipd/mysql.key"},
		{path: "services[].interval", kind: "a duration", example: "10s"},
		{path: "services[].monitor_timeout", kind: "a duration", example: "40s"},
		{path: "services[].check_level", kind: "0, 10 or 20", example: "10"},
		{path: "services[].allow_unfenced", kind: "true or false", example: "true"},
		{path: "services[].start_timeout", kind: "a duration", example: "2m"},
		{path: "services[].stop_timeout", kind: "a duration", example: "2m"},
		{path: "services[].restart_timeout", kind: "a duration", example: "10s"},
		{path: "vip_after", kind: "the name of an item of services", example: "nfs-server.service", scope: perGroup, field: shown(func(c *Config) string { return c.VIPAfter })},
		{path: "checks", kind: "a list", example: "[{name: appsvc, script: /etc/vipd/check.sh}]", scope: perGroup, field: field{settings: checkSettings}},
		{path: "checks[]", kind: "a mapping", example: "{name: appsvc, script: /etc/vipd/check.sh}"},
		{path: "checks[].name", kind: "a name", example: "appsvc"},
		{path: "checks[].script", kind: "a command", example: "/etc/vipd/check.sh"},
		{path: "checks[].script[]", kind: "a word", example: "/etc/vipd/check.sh"},
		{path: "checks[].user", kind: "the name of a user", example: "nobody"},
		{path: "checks[].http", kind: "a mapping", example: `{url: "http://127.0.0.1/healthz"}`},
		{path: "checks[].http.url", kind: "a URL", example: `"http://127.0.0.1/healthz"`},
		{path: "checks[].http.expect", kind: "a status", example: "200-399"},
		{path: "checks[].http.expect[]", kind: "a status", example: "200"},
		{path: "checks[].http.body", kind: "a text", example: "ready"},
		{path: "checks[].http.host", kind: "the name of a host", example: "web.example.org"},
		{path: "checks[].http.tls", kind: "a mapping", example: "{ca: /etc/vipd/ca.pem}"},
		{path: "checks[].http.tls.ca", kind: "an absolute path", example: "/etc/vipd/ca.pem"},
		{path: "checks[].http.tls.server_name", kind: "the name of a host", example: "web.example.org"},
		{path: "checks[].http.tls.insecure", kind: "true or false", example: "true"},
		{path: "checks[].http.tls.certificate", kind: "an absolute path", example: "/etc/vipd/client.pem"},
		{path: "checks[].http.tls.key", kind: "an absolute path", example: "/etc/vipd/client.key"},
		{path: "checks[].tcp", kind: "an IP address and a port", example: "127.0.0.1:5432"},
		{path: "checks[].unit", kind: "the name of a unit", example: "apache2.service"},
		{path: "checks[].process", kind: "the name of a process", example: "httpd"},
		{path: "checks[].process.pidfile", kind: "an absolute path", example: "/run/httpd.pid"},
		{path: "checks[].link", kind: "an interface name", example: "eth0"},
		{path: "checks[].file", kind: "an absolute path", example: "/run/ready"},
		{path: "checks[].file.path", kind: "an absolute path", example: "/run/maintenance"},
		{path: "checks[].file.absent", kind: "true or false", example: "true"},
		{path: "checks[].when", kind: "always or holder", example: "holder"},
		{path: "checks[].start_period", kind: "a duration", example: "10s"},
		{path: "checks[].exclusive", kind: "true or false", example: "true"},
		{path: "checks[].weight", kind: "a whole number", example: "-20"},
		{path: "checks[].interval", kind: "a duration", example: "1s"},
		{path: "checks[].timeout", kind: "a duration", example: "1s"},
		{path: "checks[].fall", kind: "a whole number", example: "2"},
		{path: "checks[].rise", kind: "a whole number", example: "2"},
		{path: "hooks", kind: "a mapping", example: "{notify: /etc/vipd/notify.sh}", scope: perGroup},
		{path: "hooks.notify", kind: "a command", example: "/etc/vipd/notify.sh", field: shown(func(c *Config) string { return commandText(c.Hooks.Notify) })},
		{path: "hooks.notify[]", kind: "a word", example: "/etc/vipd/notify.sh"},
		{
			path: "hooks.master", kind: "a command", example: "/usr/bin/systemctl start apache2",
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["MASTER"]) }),
		},
		{path: "hooks.master[]", kind: "a word", example: "/usr/bin/systemctl"},
		{
			path: "hooks.backup", kind: "a command", example: "/usr/bin/systemctl stop apache2",
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["BACKUP"]) }),
		},
		{path: "hooks.backup[]", kind: "a word", example: "/usr/bin/systemctl"},
		{
			path: "hooks.fault", kind: "a command", example: "/usr/bin/systemctl stop apache2",
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["FAULT"]) }),
		},
		{path: "hooks.fault[]", kind: "a word", example: "/usr/bin/systemctl"},
		{
			path: "hooks.stop", kind: "a command", example: "/usr/bin/systemctl stop apache2",
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["STOP"]) }),
		},
		{path: "hooks.stop[]", kind: "a word", example: "/usr/bin/systemctl"},
		{path: "hooks.stop_last", kind: "true or false", example: "true", field: boolField(func(c *Config) *bool { return &c.StopLast })},
		{path: "hooks.ignore_failure", kind: "true or false", example: "true", field: boolField(func(c *Config) *bool { return &c.Hooks.IgnoreFailure })},
		{
			path: "hooks.prepare", kind: "a command", example: "/etc/vipd/prepare.sh",
			field: shown(func(c *Config) string { return commandText(c.Hooks.Prepare) }),
		},
		{path: "hooks.prepare[]", kind: "a word", example: "/etc/vipd/prepare.sh"},
		{path: "hooks.fence", kind: "a command", example: "/etc/vipd/fence.sh", field: shown(func(c *Config) string { return commandText(c.Hooks.Fence) })},
		{path: "hooks.fence[]", kind: "a word", example: "/etc/vipd/fence.sh"},
		{
			path: "hooks.fence_failure", kind: "wait or proceed", example: "wait",
			field: choiceField(func(c *Config) *bool { return &c.FenceProceeds }, "wait", "proceed"),
		},
		{path: "hooks.event", kind: "a command", example: "/etc/vipd/event.sh", field: shown(func(c *Config) string { return commandText(c.Hooks.Event) })},
		{path: "hooks.event[]", kind: "a word", example: "/etc/vipd/event.sh"},
		{
			path: "hooks.instance", kind: "a name", example: "VI_1",
			field: shown(func(c *Config) string {
				return choose(c.Hooks.Instance == cmp.Or(c.Group, c.Name), "", c.Hooks.Instance)
			}),
		},
		{path: "hooks.user", kind: "the name of a user", example: "nobody", field: shown(func(c *Config) string { return c.Hooks.User.Name })},
		{
			path: "hooks.timeout", kind: "a duration", example: "30s",
			field: shown(func(c *Config) string { return FormatDuration(cmp.Or(c.Hooks.Timeout, defaultHookTimeout)) }),
		},
		{path: "fencing", kind: "a mapping", example: "{agent: fence_ipmilan, targets: {vm1: {ip: 10.0.9.1}}}", scope: perGroup},
		{path: "fencing.watchdog", kind: "the path of a device", example: "/dev/watchdog", field: watchdogField(func(s watchdog.Settings) string { return s.Device })},
		{path: "fencing.watchdog_timeout", kind: "a duration", example: "10s", field: watchdogField(func(s watchdog.Settings) string { return FormatDuration(s.Timeout) })},
		{path: "fencing.agent", kind: "the name of an agent", example: "fence_ipmilan", field: fencingText(func(d *fence.Device) string { return d.Agent })},
		{path: "fencing.params", kind: paramsKind, example: "{username: vipd}", field: fencingField(fenceParamSettings)},
		{
			path: "fencing.params_file", kind: "an absolute path", example: "/etc/vipd/fence.key",
			field: fencingText(func(d *fence.Device) string { return d.Common.File }),
		},
		{path: "fencing.targets", kind: "a mapping of hosts", example: "{vm1: {ip: 10.0.9.1}}", field: fencingField(fenceTargetSettings)},
		{path: "fencing.timeout", kind: "a duration", example: "1m", field: fencingText(func(d *fence.Device) string { return FormatDuration(d.Timeout) })},
		{path: "cloud", kind: "a mapping", example: "{script: /etc/vipd/cloud.sh}", scope: perGroup},
		{path: "cloud.script", kind: "a command", example: "/etc/vipd/cloud.sh", field: cloudField(func(c Cloud) string { return commandText(c.Script.Command) })},
		{path: "cloud.script[]", kind: "a word", example: "/etc/vipd/cloud.sh"},
		{path: "cloud.aws", kind: "a mapping", example: "{}", field: awsField(func(a aws) string { return choose(a.SecondaryIPs(), a.String(), "") })},
		{path: "cloud.aws.route_tables", kind: "a list", example: "[rtb-0a1b2c3d]", field: awsField(func(a aws) string { return strings.Join(a.RouteTables, ", ") })},
		{path: "cloud.aws.route_tables[]", kind: "the ID of a route table", example: "rtb-0a1b2c3d"},
		{path: "cloud.aws.elastic_ip", kind: "an allocation ID", example: "eipalloc-0a1b2c3d", field: awsField(func(a aws) string { return a.ElasticIP })},
		{path: "cloud.aws.network_interface", kind: "the ID of a network interface", example: "eni-0a1b2c3d", field: awsField(func(a aws) string { return a.NetworkInterface })},
		{path: "cloud.aws.region", kind: "a region", example: "eu-central-1", field: awsField(func(a aws) string { return a.Region })},
		{path: "cloud.aws.endpoint", kind: "a URL", example: `"https://ec2.eu-central-1.amazonaws.com"`, field: awsField(func(a aws) string { return a.Endpoint })},
		{path: "cloud.interval", kind: "a duration", example: "30s", field: cloudField(func(c Cloud) string { return FormatDuration(c.Interval) })},
		{path: "cloud.timeout", kind: "a duration", example: "2m", field: cloudField(func(c Cloud) string { return FormatDuration(c.Timeout) })},
		{path: "sandbox_scripts", kind: "true or false", example: "true", scope: inherited, field: boolField(func(c *Config) *bool { return &c.SandboxScripts })},
		{path: "probe", kind: "a mapping", example: "{listen: 10.11.12.4:761}", scope: perGroup},
		{
			path: "probe.listen", kind: "an IP address and a port", example: "10.11.12.4:761",
			field: shown(func(c *Config) string { return listenText(c.Probe.Listen) }),
		},
		{path: "probe.wait_for_hook", kind: "true or false", example: "true", field: boolField(func(c *Config) *bool { return &c.Probe.WaitForHook })},
		{path: "probe.threshold", kind: "a whole number", example: "2", field: shown(func(c *Config) string { return strconv.Itoa(c.Probe.Threshold) })},
		{path: "probe.only_holder", kind: "true or false", example: "true", field: boolField(func(c *Config) *bool { return &c.Probe.OnlyHolder })},
		{path: "drill", kind: "a mapping", example: "{probe: 80}", scope: perGroup},
		{path: "drill.probe", kind: "a port or a URL", example: "80", field: shown(func(c *Config) string { return c.DrillProbe })},
		{path: "admin", kind: "a mapping", example: "{listen: 10.11.12.4:7610}"},
		{
			path: "admin.listen", kind: "an IP address and a port", example: "10.11.12.4:7610",
			field: shown(func(c *Config) string { return listenText(c.Admin.Listen) }),
		},
		{path: "admin.tls", kind: "a mapping", example: "{certificate: /etc/vipd/admin.pem, key: /etc/vipd/admin.key}"},
		{
			path: "admin.tls.certificate", kind: "an absolute path", example: "/etc/vipd/admin.pem",
			field: shown(func(c *Config) string { return c.Admin.TLS.Certificate }),
		},
		{path: "admin.tls.key", kind: "an absolute path", example: "/etc/vipd/admin.key", field: shown(func(c *Config) string { return c.Admin.TLS.Key })},
		{
			path: "admin.tls.client_ca", kind: "an absolute path", example: "/etc/vipd/monitoring.pem",
			field: shown(func(c *Config) string { return c.Admin.TLS.ClientCA }),
		},
		{path: "azure", kind: "a mapping", example: "{scheduled_events: true}"},
		{
			path: "azure.scheduled_events", kind: "true or false", example: "true", restart: restart,
			field: boolField(func(c *Config) *bool { return &c.ScheduledEvents }),
		},
		{path: "log", kind: "a mapping", example: "{level: info, format: text}"},
		{path: "log.level", kind: "a log level", example: "info", field: shown(func(c *Config) string { return c.Log.Level.String() })},
		{path: "log.format", kind: "text or json", example: "text", field: choiceField(func(c *Config) *bool { return &c.Log.JSON }, "text", "json")},
		{
			path: "data_dir", kind: "an absolute path", example: "/var/lib/vipd", restart: "stop vipd, move the directory, and start vipd",
			field: shown(func(c *Config) string { return c.DataDir }),
		},
		{
			path: "socket", kind: "an absolute path", example: "/run/vipd/vipd.sock", restart: "restore the old value; change it only while vipd is stopped",
			field: shown(func(c *Config) string { return c.Socket }),
		},
		{path: "groups", kind: "a mapping", example: "{web: {vip: {interface: eth0, addresses: [42.159.241.127]}}}", scope: holderOnly},
		{path: "groups.NAME", kind: "a mapping", example: "{vip: {interface: eth0, addresses: [42.159.241.127]}}"},
		{path: "groups.NAME.priority", kind: "a whole number", example: "100"},
	}
}
