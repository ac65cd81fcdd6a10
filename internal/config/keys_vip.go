package config

import (
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/config/drift"
)

// This file has the keys about the VIPs: when they move, and how clients reach them.

func vipKeys() []key {
	return []key{
		{path: "vip", kind: "a mapping", example: "{interface: eth0, addresses: [198.51.100.126]}", scope: perGroup},
		{path: "vip.interface", kind: "an interface name", example: "eth0", hosts: ownValue()},
		{
			path: "vip.addresses", kind: "a list", example: "[198.51.100.126]", settings: addressSettings,
			hosts: sameValues(addressValues),
		},
		{path: "vip.addresses[]", kind: "a VIP", example: "198.51.100.126"},
		{path: "vip.addresses[].address", kind: "a VIP", example: "198.51.100.126", hosts: inParent()},
		{path: "vip.addresses[].interface", kind: "an interface name", example: "eth0", hosts: ownValue()},
		{path: "vip.addresses[].label", kind: "a label", example: "eth0:vip", hosts: ownValue()},
		{path: "vip.addresses[].scope", kind: "a scope", example: "global", hosts: sameValues(scopeValues)},
		{path: "vip.addresses[].track_carrier", kind: "true or false", example: "false", hosts: ownValue()},
		{
			path: "vip.announce", kind: "true or false", example: "true", hosts: sameValue(),
			field: shown(func(c *Config) string {
				return strconv.FormatBool(c.VIP.Announce || len(c.VIP.Addresses) == 0)
			}),
		},
		{
			path: "vip.announce_interval", kind: "a duration", example: "10s", hosts: sameValue(),
			field: shown(func(c *Config) string { return FormatDuration(announceInterval(c.VIP)) }),
		},
		{
			path: "vip.announce_rate", kind: "a whole number", example: "10", hosts: ownValue(),
			field: shown(func(c *Config) string { return strconv.Itoa(c.VIP.AnnounceRate) }),
		},
		{
			path: "vip.duplicate_check", kind: "true or false", example: "false", hosts: sameValue(),
			field: shown(func(c *Config) string { return strconv.FormatBool(!c.VIP.NoDuplicateCheck) }),
		},
		{path: "vip.track_carrier", kind: "true or false", example: "false", hosts: ownValue()},
		{
			path: "vip.forward", kind: "true or false", example: "true", hosts: ownValue(),
			field: shown(func(c *Config) string { return strconv.FormatBool(!c.VIP.NoForward) }),
		},
		{
			path: "vip.routes", kind: "a list", example: "[default via 192.0.2.1]",
			hosts: sameAs(func(c *Config) drift.Value { return routingValue(listText(c.VIP.Routing.Routes)) }),
			field: shown(func(c *Config) string { return listText(c.VIP.Routing.Routes) }),
		},
		{path: "vip.routes[]", kind: "a route", example: "default via 192.0.2.1"},
		{
			path: "vip.rules", kind: "a list", example: "[from 192.0.2.10 table 100]",
			hosts: sameAs(func(c *Config) drift.Value { return routingValue(listText(c.VIP.Routing.Rules)) }),
			field: shown(func(c *Config) string { return listText(c.VIP.Routing.Rules) }),
		},
		{path: "vip.rules[]", kind: "a rule", example: "from 192.0.2.10 table 100"},
		{
			path: "quiet", kind: "true or false", example: "true", scope: inherited, hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.VIP.Quiet }),
		},
		{
			path: "relay", kind: "true, false or direct", example: "true", hosts: sameValue(),
			scope:   perGroup,
			restart: restart + "; on one host at a time",
			field:   shown(func(c *Config) string { return relayMode(c.VIP.Relay) }),
		},
	}
}

func failoverKeys() []key {
	return []key{
		{
			path: "detect", kind: "a duration", example: "500ms", hosts: inCluster(),
			restart: "restore the old value, or run `vipd detect DURATION` first, which changes it on all hosts",
			field: durationField(func(c *Config) *time.Duration { return &c.Detect },
				500*time.Millisecond, durationRange{50 * time.Millisecond, time.Minute}),
		},
		{
			path: "all_unhealthy", kind: "hold or release", example: "hold", scope: inherited, hosts: sameValue(),
			field: choiceField(func(c *Config) *bool { return &c.ReleaseUnwell }, "hold", "release"),
		},
		{
			path: "preempt", kind: "true or false", example: "true", scope: inherited, hosts: ownValue(),
			field: boolField(func(c *Config) *bool { return &c.Preempt }),
		},
		{
			path: "preempt_delay", kind: "a duration", example: "30s", scope: inherited, hosts: ownValue(),
			field: durationField(func(c *Config) *time.Duration { return &c.PreemptDelay },
				30*time.Second, durationRange{0, time.Hour}),
		},
		{
			path: "spread", kind: "true or false", example: "true", scope: inherited, hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.Spread }),
		},
		{
			path: "grace", kind: "a duration", example: "5s", scope: inherited, hosts: sameValue(),
			field: durationField(func(c *Config) *time.Duration { return &c.Grace }, 0, durationRange{0, time.Minute}),
		},
		{
			path: "drain_time", kind: "a duration", example: "10s", scope: perGroup, hosts: sameValue(),
			field: durationField(func(c *Config) *time.Duration { return &c.DrainTime },
				0, durationRange{0, 10 * time.Minute}),
		},
		{
			path: "allow_two_voters", kind: "true or false", example: "true", hosts: ownValue(),
			field: boolField(func(c *Config) *bool { return &c.AllowTwoVoters }),
		},
	}
}

func cloudKeys() []key {
	return []key{
		{path: "cloud", kind: "a mapping", example: "{script: /etc/vipd/cloud.sh}", scope: perGroup},
		{
			path: "cloud.script", kind: "a command", example: "/etc/vipd/cloud.sh", hosts: sameAs(cloudScriptValue),
			field: cloudField(func(c Cloud) string { return commandText(c.Script.Command) }),
		},
		{path: "cloud.script[]", kind: "a word", example: "/etc/vipd/cloud.sh"},
		{
			path: "cloud.aws", kind: "a mapping", example: "{}", hosts: sameAs(awsValue),
			field: awsField(func(a aws) string { return choose(a.SecondaryIPs(), a.String(), "") }),
		},
		{
			path: "cloud.aws.route_tables", kind: "a list", example: "[rtb-0a1b2c3d]", hosts: sameValue(),
			field: awsField(func(a aws) string { return strings.Join(a.RouteTables, ", ") }),
		},
		{path: "cloud.aws.route_tables[]", kind: "the ID of a route table", example: "rtb-0a1b2c3d"},
		{
			path: "cloud.aws.elastic_ip", kind: "an allocation ID", example: "eipalloc-0a1b2c3d", hosts: sameValue(),
			field: awsField(func(a aws) string { return a.ElasticIP }),
		},
		{
			path: "cloud.aws.network_interface", kind: "the ID of a network interface", example: "eni-0a1b2c3d",
			hosts: ownValue(),
			field: awsField(func(a aws) string { return a.NetworkInterface }),
		},
		{
			path: "cloud.aws.region", kind: "a region", example: "eu-central-1", hosts: ownValue(),
			field: awsField(func(a aws) string { return a.Region }),
		},
		{
			path: "cloud.aws.endpoint", kind: "a URL", example: `"https://ec2.eu-central-1.amazonaws.com"`,
			hosts: ownValue(),
			field: awsField(func(a aws) string { return a.Endpoint }),
		},
		{
			path: "cloud.interval", kind: "a duration", example: "30s", hosts: sameValue(),
			field: cloudField(func(c Cloud) string { return FormatDuration(c.Interval) }),
		},
		{
			path: "cloud.timeout", kind: "a duration", example: "2m", hosts: sameValue(),
			field: cloudField(func(c Cloud) string { return FormatDuration(c.Timeout) }),
		},
	}
}

func probeKeys() []key {
	return []key{
		{path: "probe", kind: "a mapping", example: "{listen: 761}", scope: perGroup},
		{
			path: "probe.listen", kind: "a port, or an IP address and a port", example: "761",
			hosts: sameAs(probePortValue),
			field: shown(func(c *Config) string { return listenText(c.Probe.Listen) }),
		},
		{
			path: "probe.wait_for_hook", kind: "true or false", example: "true", hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.Probe.WaitForHook }),
		},
		{
			path: "probe.threshold", kind: "a whole number", example: "1", hosts: ownValue(),
			field: shown(func(*Config) string { return "" }), // has no effect
		},
		{
			path: "probe.only_holder", kind: "true or false", example: "true", hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.Probe.OnlyHolder }),
		},
	}
}
