package main

import "fmt"

// Name and time servers run on all hosts, so each must notice by itself that the VIP has arrived. None has an upstream
// server.

// nameServer returns a program with the rows of a name server that has some slots for TCP clients.
func nameServer(name, unit string, slots int) program {
	return program{name: name, unit: unit, port: 53, connect: connectDNS, onAllHosts: true, conditions: []condition{
		idle(), fullOfSessions(slots), idleConnections(4, slots),
		reloads(unit, steady(false)), starved(unit, steady(false)),
	}}
}

// bindFile has the longest idle timeout that BIND allows, two minutes.
const bindFile = `
options {
	directory "/var/cache/bind";
	recursion no;
	notify no;
	dnssec-validation no;
	tcp-clients %d;
	tcp-listen-queue 128;
	tcp-idle-timeout 1200;
};
zone "lab.test" { type primary; file "/etc/bind/db.lab"; };
`

const bindZone = `
$TTL 60
@ SOA www root 1 1h 1h 1h 1h
@ NS www
` + recordName + `. A ` + recordAddress

func bind() program {
	const slots = 20
	p := nameServer("bind", "named", slots)
	p.configure = write("/etc/bind/named.conf", fmt.Sprintf(bindFile, slots)) + write("/etc/bind/db.lab", bindZone)
	return p
}

const dnsmasqFile = `
no-resolv
bind-dynamic
interface=eth0
host-record=` + recordName + `,` + recordAddress

func dnsmasq() program {
	const slots = 20 // compiled in
	p := nameServer("dnsmasq", "dnsmasq", slots)
	p.configure = write("/etc/dnsmasq.d/lab.conf", dnsmasqFile)
	return p
}

// ntpdFile serves the host's clock, and leaves it alone. All clients have one address, so their rate has no limit.
const ntpdFile = `
tos orphan 10 orphanwait 0
disable ntp
disable kernel
unrestrict default limited
`

// ntpdUnit keeps ntpd from changing its user, for which it would ask for the right to set the clock.
const ntpdUnit = `
[Service]
ExecStart=
ExecStart=/usr/sbin/ntpd --pidfile /run/ntpd.pid --configfile /etc/ntpsec/ntp.conf
`

// ntpd has no reload.
func ntpd() program {
	const unit = "ntpsec"
	return program{
		name: "ntpd", unit: unit, port: 123, connect: connectNTP, onAllHosts: true,
		configure: write("/etc/ntpsec/ntp.conf", ntpdFile) +
			write("/etc/systemd/system/ntpsec.service.d/lab.conf", ntpdUnit),
		conditions: []condition{idle(), starved(unit, steady(false))},
	}
}

// chrony has no reload either. With -x it leaves the clock alone.
func chrony() program {
	const unit = "chrony"
	return program{
		name: "chrony", unit: unit, port: 123, connect: connectNTP, onAllHosts: true,
		configure: write("/etc/chrony/chrony.conf", "local stratum 10\nallow 10.11.12.0/24") +
			write("/etc/default/chrony", `DAEMON_OPTS="-x"`),
		conditions: []condition{idle(), starved(unit, steady(false))},
	}
}
