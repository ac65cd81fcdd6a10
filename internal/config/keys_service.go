package config

import (
	"cmp"
	"strconv"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/services/ocf"
)

// This file has the keys about the service: how it is run, checked and fenced.

func serviceKeys() []key {
	return []key{
		{
			path: "services", kind: "a list", example: "[apache2.service]", scope: perGroup,
			hosts:    sameValues(serviceNames),
			settings: serviceSettings,
		},
		{path: "services[]", kind: "the name of a unit", example: "apache2.service"},
		{path: "services[].unit", kind: "the name of a unit", example: "apache2.service", hosts: inParent()},
		{
			path: "services[].ocf", kind: "the name of an agent", example: "heartbeat:Dummy",
			hosts: sameInResource((*ocf.Resource).Agent),
		},
		{path: "services[].name", kind: "a name", example: "data", hosts: inParent()},
		{
			path: "services[].params", kind: paramsKind, hosts: sameValues(paramValues),
			example: "{device: /dev/sdb1, directory: /srv/data, fstype: ext4}",
		},
		{
			path: "services[].params_file", kind: "an absolute path", example: "/etc/vipd/mysql.key",
			hosts: sameInService(paramsFileValue),
		},
		{
			path: "services[].interval", kind: "a duration", example: "10s",
			hosts: sameInResource(func(r *ocf.Resource) string { return agentTimeText(r.Timing.Interval) }),
		},
		{
			path: "services[].monitor_timeout", kind: "a duration", example: "40s",
			hosts: sameInResource(func(r *ocf.Resource) string { return agentTimeText(r.Timing.Monitor) }),
		},
		{
			path: "services[].check_level", kind: "0, 10 or 20", example: "10",
			hosts: sameInResource(func(r *ocf.Resource) string { return strconv.Itoa(r.CheckLevel) }),
		},
		{
			path: "services[].allow_unfenced", kind: "true or false", example: "true",
			hosts: sameInService(unfencedValue),
		},
		{path: "services[].start_timeout", kind: "a duration", example: "2m", hosts: sameInService(startTimeoutValue)},
		{path: "services[].stop_timeout", kind: "a duration", example: "2m", hosts: sameInService(stopTimeoutValue)},
		{
			path: "services[].restart_timeout", kind: "a duration", example: "10s",
			hosts: sameInService(restartTimeoutValue),
		},
		{
			path: "services[].liveness", kind: "an IP address and a port", example: "80",
			hosts: sameInService(livenessValue),
		},
		{
			path: "vip_after", kind: "the name of an item of services", example: "nfs-server.service", scope: perGroup,
			hosts: sameValue(),
			field: shown(func(c *Config) string { return c.VIPAfter }),
		},
	}
}

func checkKeys() []key {
	return []key{
		{
			path: "checks", kind: "a list", example: "[{name: appsvc, script: /etc/vipd/check.sh}]", scope: perGroup,
			hosts:    sameValues(checkNames),
			settings: checkSettings,
		},
		{path: "checks[]", kind: "a mapping", example: "{name: appsvc, script: /etc/vipd/check.sh}"},
		{path: "checks[].name", kind: "a name", example: "appsvc", hosts: inParent()},
		{
			path: "checks[].script", kind: "a command", example: "/etc/vipd/check.sh",
			hosts: sameInProbe(func(p health.Script) drift.Value { return commandValue(p.Command) }),
		},
		{path: "checks[].script[]", kind: "a word", example: "/etc/vipd/check.sh"},
		{
			path: "checks[].user", kind: "the name of a user", example: "nobody",
			hosts: sameInProbe(func(p health.Script) drift.Value { return textValue(p.User.Name) }),
		},
	}
}

func httpCheckKeys() []key {
	return []key{
		{path: "checks[].http", kind: "a mapping", example: `{url: "http://127.0.0.1/healthz"}`},
		{
			path: "checks[].http.url", kind: "a URL", example: `"http://127.0.0.1/healthz"`,
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return urlValue(p.URL) }),
		},
		{
			path: "checks[].http.expect", kind: "a status", example: "200-399",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return textValue(listText(p.Expect)) }),
		},
		{path: "checks[].http.expect[]", kind: "a status", example: "200"},
		{
			path: "checks[].http.body", kind: "a text", example: "ready",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return textValue(p.Body) }),
		},
		{
			path: "checks[].http.host", kind: "the name of a host", example: "web.example.org",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return textValue(p.Host) }),
		},
		{path: "checks[].http.tls", kind: "a mapping", example: "{ca: /etc/vipd/ca.pem}"},
		{
			path: "checks[].http.tls.ca", kind: "an absolute path", example: "/etc/vipd/ca.pem",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return anyValue(p.TLS.CA) }),
		},
		{
			path: "checks[].http.tls.server_name", kind: "the name of a host", example: "web.example.org",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return textValue(p.TLS.ServerName) }),
		},
		{
			path: "checks[].http.tls.insecure", kind: "true or false", example: "true",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return flagValue(p.TLS.Insecure) }),
		},
		{
			path: "checks[].http.tls.certificate", kind: "an absolute path", example: "/etc/vipd/client.pem",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return anyValue(p.TLS.Certificate) }),
		},
		{
			path: "checks[].http.tls.key", kind: "an absolute path", example: "/etc/vipd/client.key",
			hosts: sameInProbe(func(p health.HTTP) drift.Value { return anyValue(p.TLS.Key) }),
		},
	}
}

func otherProbeKeys() []key {
	return []key{
		{
			path: "checks[].tcp", kind: "an IP address and a port", example: "127.0.0.1:5432",
			hosts: sameInProbe(func(p health.TCP) drift.Value { return targetValue(p.Address.String()) }),
		},
		{
			path: "checks[].unit", kind: "the name of a unit", example: "apache2.service",
			hosts: sameInProbe(func(p health.Unit) drift.Value { return textValue(p.Name) }),
		},
		{
			path: "checks[].process", kind: "the name of a process", example: "httpd",
			hosts: sameInProbe(func(p health.Process) drift.Value { return textValue(p.Name) }),
		},
		{
			path: "checks[].process.pidfile", kind: "an absolute path", example: "/run/httpd.pid",
			hosts: sameInProbe(func(p health.PIDFile) drift.Value { return textValue(p.Path) }),
		},
		{
			path: "checks[].link", kind: "an interface name", example: "eth0",
			hosts: sameInProbe(func(p health.Link) drift.Value { return anyValue(p.Name) }),
		},
		{
			path: "checks[].file", kind: "an absolute path", example: "/run/ready",
			hosts: sameInProbe(func(p health.File) drift.Value { return textValue(p.Path) }),
		},
		{path: "checks[].file.path", kind: "an absolute path", example: "/run/maintenance", hosts: inParent()},
		{
			path: "checks[].file.absent", kind: "true or false", example: "true",
			hosts: sameInProbe(func(p health.File) drift.Value { return flagValue(p.Absent) }),
		},
	}
}

// checkResultKeys say when a check runs, and what its results count for.
func checkResultKeys() []key {
	return []key{
		{
			path: "checks[].when", kind: "always or holder", example: "holder",
			hosts: sameCheckText(func(c health.Check) string { return choose(c.Holder, "holder", "always") }),
		},
		{
			path: "checks[].start_period", kind: "a duration", example: "10s",
			hosts: sameCheckText(func(c health.Check) string {
				return choose(c.Holder, FormatDuration(c.StartPeriod), "")
			}),
		},
		{
			path: "checks[].exclusive", kind: "true or false", example: "true",
			hosts: sameCheckText(func(c health.Check) string { return strconv.FormatBool(c.Exclusive) }),
		},
		{
			path: "checks[].weight", kind: "a whole number", example: "-20",
			hosts: sameCheckText(func(c health.Check) string { return strconv.Itoa(c.Weight) }),
		},
		{
			path: "checks[].interval", kind: "a duration", example: "1s",
			hosts: sameCheckText(func(c health.Check) string { return FormatDuration(c.Interval) }),
		},
		{
			path: "checks[].timeout", kind: "a duration", example: "1s",
			hosts: sameCheckText(func(c health.Check) string { return FormatDuration(c.Timeout) }),
		},
		{
			path: "checks[].fall", kind: "a whole number", example: "2",
			hosts: sameCheckText(func(c health.Check) string { return strconv.Itoa(c.Fall) }),
		},
		{
			path: "checks[].rise", kind: "a whole number", example: "2",
			hosts: sameCheckText(func(c health.Check) string { return strconv.Itoa(c.Rise) }),
		},
	}
}

func notifyKeys() []key {
	return []key{
		{path: "hooks", kind: "a mapping", example: "{notify: /etc/vipd/notify.sh}", scope: perGroup},
		{
			path: "hooks.notify", kind: "a command", example: "/etc/vipd/notify.sh",
			hosts: sameCommand(func(c *Config) []string { return c.Hooks.Notify }),
			field: shown(func(c *Config) string { return commandText(c.Hooks.Notify) }),
		},
		{path: "hooks.notify[]", kind: "a word", example: "/etc/vipd/notify.sh"},
		{
			path: "hooks.master", kind: "a command", example: "/usr/bin/systemctl start apache2",
			hosts: sameStateHook("MASTER"),
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["MASTER"]) }),
		},
		{path: "hooks.master[]", kind: "a word", example: "/usr/bin/systemctl"},
		{
			path: "hooks.backup", kind: "a command", example: "/usr/bin/systemctl stop apache2",
			hosts: sameStateHook("BACKUP"),
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["BACKUP"]) }),
		},
		{path: "hooks.backup[]", kind: "a word", example: "/usr/bin/systemctl"},
		{
			path: "hooks.fault", kind: "a command", example: "/usr/bin/systemctl stop apache2",
			hosts: sameStateHook("FAULT"),
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["FAULT"]) }),
		},
		{path: "hooks.fault[]", kind: "a word", example: "/usr/bin/systemctl"},
		{
			path: "hooks.stop", kind: "a command", example: "/usr/bin/systemctl stop apache2",
			hosts: sameStateHook("STOP"),
			field: shown(func(c *Config) string { return commandText(c.Hooks.States["STOP"]) }),
		},
		{path: "hooks.stop[]", kind: "a word", example: "/usr/bin/systemctl"},
		{
			path: "hooks.stop_last", kind: "true or false", example: "true", hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.StopLast }),
		},
		{
			path: "hooks.ignore_failure", kind: "true or false", example: "true", hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.Hooks.IgnoreFailure }),
		},
		{
			path: "hooks.detach", kind: "true or false", example: "true", hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.Hooks.Detach }),
		},
	}
}

func otherHookKeys() []key {
	return []key{
		{
			path: "hooks.prepare", kind: "a command", example: "/etc/vipd/prepare.sh",
			hosts: sameCommand(func(c *Config) []string { return c.Hooks.Prepare }),
			field: shown(func(c *Config) string { return commandText(c.Hooks.Prepare) }),
		},
		{path: "hooks.prepare[]", kind: "a word", example: "/etc/vipd/prepare.sh"},
		{
			path: "hooks.fence", kind: "a command", example: "/etc/vipd/fence.sh",
			hosts: sameAs(fenceHookValue).unless(hasFenceAgent),
			field: shown(func(c *Config) string { return commandText(c.Hooks.Fence) }),
		},
		{path: "hooks.fence[]", kind: "a word", example: "/etc/vipd/fence.sh"},
		{
			path: "hooks.fence_failure", kind: "wait or proceed", example: "wait", hosts: sameValue(),
			field: choiceField(func(c *Config) *bool { return &c.FenceProceeds }, "wait", "proceed"),
		},
		{
			path: "hooks.event", kind: "a command", example: "/etc/vipd/event.sh",
			hosts: sameCommand(func(c *Config) []string { return c.Hooks.Event }),
			field: shown(func(c *Config) string { return commandText(c.Hooks.Event) }),
		},
		{path: "hooks.event[]", kind: "a word", example: "/etc/vipd/event.sh"},
		{
			path: "hooks.instance", kind: "a name", example: "VI_1", hosts: sameValue(),
			field: shown(func(c *Config) string {
				return choose(c.Hooks.Instance == cmp.Or(c.Group, c.Name), "", c.Hooks.Instance)
			}),
		},
		{
			path: "hooks.user", kind: "the name of a user", example: "nobody", hosts: sameValue(),
			field: shown(func(c *Config) string { return c.Hooks.User.Name }),
		},
		{
			path: "hooks.timeout", kind: "a duration", example: "30s", hosts: sameAs(hookTimeoutValue),
			field: shown(hookTimeoutText),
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
			hosts: sameAs(func(c *Config) drift.Value { return anyValue(c.Watchdog.Device) }),
			field: watchdogField(func(s watchdog.Settings) string { return s.Device }),
		},
		{
			path: "fencing.watchdog_timeout", kind: "a duration", example: "10s", hosts: sameValue(),
			field: watchdogField(func(s watchdog.Settings) string { return FormatDuration(s.Timeout) }),
		},
		{
			path: "fencing.agent", kind: "the name of an agent", example: "fence_ipmilan",
			hosts: sameAs(fenceAgentValue).unless(hasFenceHook),
			field: fencingText(func(d *fence.Device) string { return d.Agent }),
		},
		{
			path: "fencing.params", kind: paramsKind, example: "{username: vipd}", hosts: ownValue(),
			field: fencingField(fenceParamSettings),
		},
		{
			path: "fencing.params_file", kind: "an absolute path", example: "/etc/vipd/fence.key", hosts: ownValue(),
			field: fencingText(func(d *fence.Device) string { return d.Common.File }),
		},
		{
			path: "fencing.targets", kind: "a mapping of hosts", example: "{vm1: {ip: 10.0.9.1}}", hosts: ownValue(),
			field: fencingField(fenceTargetSettings),
		},
		{
			path: "fencing.timeout", kind: "a duration", example: "1m", hosts: ownValue(),
			field: fencingText(fenceTimeoutText),
		},
		{
			path: "fencing.priority_delay", kind: "a duration", example: "10s", hosts: ownValue(),
			field: fencingText(priorityDelayText),
		},
	}
}

func sandboxKeys() []key {
	return []key{
		{
			path: "sandbox_scripts", kind: "true or false", example: "true", scope: inherited, hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.SandboxScripts }),
		},
		{
			path: "script_umask", kind: "an octal mask", example: `"0077"`, scope: inherited, hosts: ownValue(),
			field: plainField(func(c *Config) *string { return &c.ScriptUmask }, (*reader).umask, func(mask string) string { return mask }),
		},
	}
}

func drillKeys() []key {
	return []key{
		{path: "drill", kind: "a mapping", example: "{probe: 80}", scope: perGroup},
		{
			path: "drill.probe", kind: "a port or a URL", example: "80", hosts: sameAs(drillValue),
			field: shown(func(c *Config) string { return c.DrillProbe }),
		},
	}
}
