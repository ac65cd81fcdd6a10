package main

import (
	"context"
	"slices"
)

// program is a server of Debian with its rows.
type program struct {
	name       string
	unit       string // without ".service"
	port       uint16
	configure  string // a script that prepares a host, before the unit's first start
	connect    func(context.Context, endpoint) (client, error)
	conditions []condition

	// vipd manages the unit after `vipd init --service`, unless one of these is set.
	onAllHosts  bool // the unit runs everywhere, and vipd only checks it
	handWritten bool // the file is not from `vipd init`, and has the key liveness

	isPair bool // the site has two hosts, in the mode available
}

// programs returns the table. The programs with the most rows come first, so that the last ones end together.
func programs() []program {
	return []program{
		haproxy(), withLiveness(haproxy()),
		apache(), withLiveness(apache()),
		nginx(), withLiveness(nginx()),
		gunicorn(), withLiveness(gunicorn()),
		asPair(haproxy()), postgreSQL(), redis(), samba(), bind(), dnsmasq(), haproxyTCP(), ntpd(), chrony(),
	}
}

func withLiveness(p program) program {
	p.name += "-liveness"
	p.handWritten = true
	return p
}

// asPair keeps the rows that would notice what the hosts send to each other's port.
func asPair(p program) program {
	p.name += "-pair"
	p.isPair = true
	p.conditions = slices.DeleteFunc(p.conditions, func(c condition) bool { return c.limit == nil && !c.overflows })
	return p
}

// reloadIfActive returns a command that applies a unit's changed files on the hosts on which it runs.
func reloadIfActive(unit string) string { return "systemctl try-reload-or-restart " + unit }
