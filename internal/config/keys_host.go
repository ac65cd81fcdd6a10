package config

import (
	"strconv"
	"strings"
)

// This file has the keys about the host and its cluster.

func nodeKeys() []key {
	return []key{
		{path: "node", kind: "a mapping", example: "{address: 10.11.12.4}"},
		{
			path: "node.name", kind: "a name", example: "vm1", restart: restart, hosts: ownValue(),
			field: shown(func(c *Config) string { return c.Node.Name }),
		},
		{
			path: "node.address", kind: "an IP address", example: "10.11.12.4", restart: changeIt, hosts: ownValue(),
			field: shown(func(c *Config) string { return listenText(c.Node.Address) }),
		},
		{
			path: "node.priority", kind: "a whole number", example: "100", hosts: ownValue(),
			field: shown(func(c *Config) string { return strconv.Itoa(c.Node.Priority) }),
		},
		{
			path: "node.witness", kind: "true or false", example: "true", restart: restart, hosts: ownValue(),
			field: boolField(func(c *Config) *bool { return &c.Node.Witness }),
		},
	}
}

func clusterKeys() []key {
	return []key{
		{
			path: "cluster", kind: "a mapping",
			example: "{expect: [10.11.12.4, 10.11.12.5, 10.11.12.6], secret_file: /etc/vipd/secret}",
		},
		{
			path: "cluster.expect", kind: "a list", example: "[10.11.12.4, 10.11.12.5, 10.11.12.6]", hosts: ownValue(),
			field: shown(func(c *Config) string { return listText(c.Formation.Expect) }),
		},
		{path: "cluster.expect[]", kind: "an IP address", example: "10.11.12.4"},
		{
			path: "cluster.secret_file", kind: "an absolute path", example: "/etc/vipd/secret", hosts: ownValue(),
			field: pathField(func(c *Config) *string { return &c.Formation.SecretFile }),
		},
	}
}

func comparisonKeys() []key {
	return []key{
		{
			path: "may_differ", kind: "a list", example: "[hooks.notify]", hosts: ownValue(),
			field: shown(func(c *Config) string { return strings.Join(c.mayDiffer, ", ") }),
		},
		{path: "may_differ[]", kind: "the name of a key", example: "hooks.notify"},
	}
}

func witnessKeys() []key {
	return []key{
		{path: "witness", kind: "a mapping", example: "{url: azure://example/vipd}"},
		{
			path: "witness.url", kind: "the URL of a store", example: "azure://example/vipd", hosts: inCluster(),
			field: shown(func(c *Config) string { return c.Witness.URL }),
		},
		{
			path: "witness.credentials_file", kind: "an absolute path", example: "/etc/vipd/witness.key",
			hosts: ownValue(),
			field: shown(func(c *Config) string { return c.Witness.CredentialsFile }),
		},
	}
}

func adminKeys() []key {
	return []key{
		{path: "admin", kind: "a mapping", example: "{listen: 7610}"},
		{
			path: "admin.listen", kind: "a port, or an IP address and a port", example: "7610", hosts: ownValue(),
			field: shown(func(c *Config) string { return listenText(c.Admin.Listen) }),
		},
		{path: "admin.tls", kind: "a mapping", example: "{certificate: /etc/vipd/admin.pem, key: /etc/vipd/admin.key}"},
		{
			path: "admin.tls.certificate", kind: "an absolute path", example: "/etc/vipd/admin.pem", hosts: ownValue(),
			field: shown(func(c *Config) string { return c.Admin.TLS.Certificate }),
		},
		{
			path: "admin.tls.key", kind: "an absolute path", example: "/etc/vipd/admin.key", hosts: ownValue(),
			field: shown(func(c *Config) string { return c.Admin.TLS.Key }),
		},
		{
			path: "admin.tls.client_ca", kind: "an absolute path", example: "/etc/vipd/monitoring.pem",
			hosts: ownValue(),
			field: shown(func(c *Config) string { return c.Admin.TLS.ClientCA }),
		},
	}
}

func azureKeys() []key {
	return []key{
		{path: "azure", kind: "a mapping", example: "{scheduled_events: true}"},
		{
			path: "azure.scheduled_events", kind: "true or false", example: "true", restart: restart,
			hosts: sameValue(),
			field: boolField(func(c *Config) *bool { return &c.ScheduledEvents }),
		},
	}
}

func logKeys() []key {
	return []key{
		{path: "log", kind: "a mapping", example: "{level: info, format: text}"},
		{
			path: "log.level", kind: "a log level", example: "info", hosts: ownValue(),
			field: shown(func(c *Config) string { return c.Log.Level.String() }),
		},
		{
			path: "log.format", kind: "text or json", example: "text", hosts: ownValue(),
			field: choiceField(func(c *Config) *bool { return &c.Log.JSON }, "text", "json"),
		},
	}
}

func pathKeys() []key {
	return []key{
		{
			path: "data_dir", kind: "an absolute path", example: "/var/lib/vipd", hosts: ownValue(),
			restart: "stop vipd, move the directory, and start vipd",
			field:   shown(func(c *Config) string { return c.DataDir }),
		},
		{
			path: "socket", kind: "an absolute path", example: "/run/vipd/vipd.sock", hosts: ownValue(),
			restart: "restore the old value; change it only while vipd is stopped",
			field:   shown(func(c *Config) string { return c.Socket }),
		},
	}
}

func groupKeys() []key {
	return []key{
		{
			path: "groups", kind: "a mapping", example: "{web: {vip: {interface: eth0, addresses: [198.51.100.127]}}}",
			scope: holderOnly,
		},
		{path: "groups.NAME", kind: "a mapping", example: "{vip: {interface: eth0, addresses: [198.51.100.127]}}"},
		{path: "groups.NAME.priority", kind: "a whole number", example: "100", hosts: ownValue()},
	}
}
