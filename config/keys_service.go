package config

import (
	"cmp"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/watchdog"
)

// This file has the keys about the service: how it is run, checked and fenced.

func serviceKeys() []key {
	return []key{
		{
			path: "services", kind: "a list", example: "[apache2.service]", scope: perGroup,
			field: field{settings: serviceSettings},
		},
		{path: "services[]", kind: "the name of a unit", example: "apache2.service"},
		{path: "services[].unit", kind: "the name of a unit", example: "apache2.service"},
		{path: "services[].ocf", kind: "the name of an agent", example: "heartbeat:Dummy"},
		{path: "services[].name", kind: "a name", example: "data"},
		{
			path: "services[].params", kind: paramsKind,
			example: "{device: /dev/sdb1, directory: /srv/data, fstype: ext4}",
		},
		{path: "services[].params_file", kind: "an absolute path", example: "/etc/vipd/mysql.key"},
		{path: "services[].interval", kind: "a duration", example: "10s"},
		{path: "services[].monitor_timeout", kind: "a duration", example: "40s"},
		{path: "services[].check_level", kind: "0, 10 or 20", example: "10"},
		{path: "services[].allow_unfenced", kind: "true or false", example: "true"},
		{path: "services[].start_timeout", kind: "a duration", example: "2m"},
		{path: "services[].stop_timeout", kind: "a duration", example: "2m"},
		{path: "services[].restart_timeout", kind: "a duration", example: "10s"},
		{path: "services[].liveness", kind: "an IP address and a port", example: "80"},
		{
			path: "vip_after", kind: "the name of an item of services", example: "nfs-server.service", scope: perGroup,
			field: shown(func(c *Config) string { return c.VIPAfter }),
		},
	}
}

func checkKeys() []key {
	return []key{
		{
			path: "checks", kind: "a list", example: "[{name: appsvc, script: /etc/vipd/check.sh}]", scope: perGroup,
			field: field{settings: checkSettings},
		},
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
	}
}

func hookKeys() []key {
	return []key{
		{path: "hooks", kind: "a mapping", example: "{notify: /etc/vipd/notify.sh}", scope: perGroup},
		{
			path: "hooks.notify", kind: "a command", example: "/etc/vipd/notify.sh",
			field: shown(func(c *Config) string { return commandText(c.Hooks.Notify) }),
		},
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
		{
			path: "hooks.stop_last", kind: "true or false", example: "true",
			field: boolField(func(c *Config) *bool { return &c.StopLast }),
		},
		{
			path: "hooks.ignore_failure", kind: "true or false", example: "true",
			field: boolField(func(c *Config) *bool { return &c.Hooks.IgnoreFailure }),
		},
		{
			path: "hooks.prepare", kind: "a command", example: "/etc/vipd/prepare.sh",
			field: shown(func(c *Config) string { return commandText(c.Hooks.Prepare) }),
		},
		{path: "hooks.prepare[]", kind: "a word", example: "/etc/vipd/prepare.sh"},
		{
			path: "hooks.fence", kind: "a command", example: "/etc/vipd/fence.sh",
			field: shown(func(c *Config) string { return commandText(c.Hooks.Fence) }),
		},
		{path: "hooks.fence[]", kind: "a word", example: "/etc/vipd/fence.sh"},
		{
			path: "hooks.fence_failure", kind: "wait or proceed", example: "wait",
			field: choiceField(func(c *Config) *bool { return &c.FenceProceeds }, "wait", "proceed"),
		},
		{
			path: "hooks.event", kind: "a command", example: "/etc/vipd/event.sh",
			field: shown(func(c *Config) string { return commandText(c.Hooks.Event) }),
		},
		{path: "hooks.event[]", kind: "a word", example: "/etc/vipd/event.sh"},
		{
			path: "hooks.instance", kind: "a name", example: "VI_1",
			field: shown(func(c *Config) string {
				return choose(c.Hooks.Instance == cmp.Or(c.Group, c.Name), "", c.Hooks.Instance)
			}),
		},
		{
			path: "hooks.user", kind: "the name of a user", example: "nobody",
			field: shown(func(c *Config) string { return c.Hooks.User.Name }),
		},
		{
			path: "hooks.timeout", kind: "a duration", example: "30s",
			field: shown(func(c *Config) string { return FormatDuration(cmp.Or(c.Hooks.Timeout, defaultHookTimeout)) }),
		},
	}
}

func fencingKeys() []key {
	return []key{
		{
			path: "fencing", kind: "a mapping", example: "{agent: fence_ipmilan, targets: {vm1: {ip: 10.0.9.1}}}",
			scope: perGroup,
		},
		{
			path: "fencing.watchdog", kind: "the path of a device", example: "/dev/watchdog",
			field: watchdogField(func(s watchdog.Settings) string { return s.Device }),
		},
		{
			path: "fencing.watchdog_timeout", kind: "a duration", example: "10s",
			field: watchdogField(func(s watchdog.Settings) string { return FormatDuration(s.Timeout) }),
		},
		{
			path: "fencing.agent", kind: "the name of an agent", example: "fence_ipmilan",
			field: fencingText(func(d *fence.Device) string { return d.Agent }),
		},
		{
			path: "fencing.params", kind: paramsKind, example: "{username: vipd}",
			field: fencingField(fenceParamSettings),
		},
		{
			path: "fencing.params_file", kind: "an absolute path", example: "/etc/vipd/fence.key",
			field: fencingText(func(d *fence.Device) string { return d.Common.File }),
		},
		{
			path: "fencing.targets", kind: "a mapping of hosts", example: "{vm1: {ip: 10.0.9.1}}",
			field: fencingField(fenceTargetSettings),
		},
		{
			path: "fencing.timeout", kind: "a duration", example: "1m",
			field: fencingText(fenceTimeoutText),
		},
		{
			path: "fencing.priority_delay", kind: "a duration", example: "10s",
			field: fencingText(priorityDelayText),
		},
	}
}

func sandboxKeys() []key {
	return []key{
		{
			path: "sandbox_scripts", kind: "true or false", example: "true", scope: inherited,
			field: boolField(func(c *Config) *bool { return &c.SandboxScripts }),
		},
	}
}

func drillKeys() []key {
	return []key{
		{path: "drill", kind: "a mapping", example: "{probe: 80}", scope: perGroup},
		{
			path: "drill.probe", kind: "a port or a URL", example: "80",
			field: shown(func(c *Config) string { return c.DrillProbe }),
		},
	}
}
