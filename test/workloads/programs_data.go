package main

import "fmt"

// The servers that keep data run on the holder only. Each host has its own copy, since no row reads what another wrote.
// None logs its periodic saves, which would fall into different rows on the two sites.

func postgreSQL() program {
	const (
		unit  = "postgresql@15-main"
		slots = 10
	)
	settings := fmt.Sprintf("listen_addresses = '*'\nmax_connections = %d\nlog_checkpoints = off", slots)
	return program{
		name: "postgresql", unit: unit, port: 5432, connect: connectPostgreSQL,
		configure: write("/etc/postgresql/15/main/conf.d/lab.conf", settings) +
			appendTo("/etc/postgresql/15/main/pg_hba.conf", "host all all 10.11.12.0/24 trust"),
		conditions: []condition{
			idle(), fullOfSessions(slots), slowBackend(slots), idleConnections(4, slots),
			reloads(unit, steady(true)), starved(unit, steady(true)),
		},
	}
}

// redis has no reload.
func redis() program {
	const (
		unit  = "redis-server"
		slots = 20
	)
	settings := fmt.Sprintf("bind *\nprotected-mode no\nsave ''\nmaxclients %d", slots)
	return program{
		name: "redis", unit: unit, port: 6379, connect: connectRedis,
		configure: appendTo("/etc/redis/redis.conf", settings),
		conditions: []condition{
			idle(), fullOfSessions(slots), slowBackend(slots), idleConnections(4, slots), starved(unit, steady(true)),
		},
	}
}

const sambaFile = `
[global]
server role = standalone server
map to guest = bad user
log file = /var/log/samba/log.smbd
load printers = no
max smbd processes = %d
[lab]
path = /srv/lab
guest ok = yes
`

func samba() program {
	const (
		unit  = "smbd"
		slots = 6
	)
	return program{
		name: "samba", unit: unit, port: 445, connect: connectSamba,
		configure: write("/etc/samba/smb.conf", fmt.Sprintf(sambaFile, slots)) + write("/srv/lab/greeting", greeting),
		conditions: []condition{
			idle(), fullOfSessions(slots), idleConnections(4, slots),
			reloads(unit, steady(true)), starved(unit, steady(true)),
		},
	}
}
