package main

import (
	"fmt"
	"time"
)

// condition is a state in which a program works as its operator intends.
type condition struct {
	name      string
	load      load
	meanwhile string // a script that runs on the holder during the load
	limit     *limit

	overloads bool // the server may be unable to answer one more client at once, and the status may say so
	overflows bool // some clients must be refused or kept waiting
	starves   bool // it keeps a core busy
}

// limit is a rate limit or ban. Both scripts run on all hosts.
type limit struct{ impose, lift string }

// sparse is one request at the start and one at the end. It stays below every limit.
var sparse = load{clients: 1, requests: 2, pause: 15 * time.Second}

// steady is a light load, with a new connection for each request or one for each client.
func steady(lasting bool) load {
	return load{clients: 4, requests: 50, pause: 200 * time.Millisecond, lasting: lasting}
}

func idle() condition { return condition{name: "idle", load: sparse} }

// fullOfRequests has twice as many slow requests as the server has slots.
func fullOfRequests(slots int) condition {
	l := load{clients: 2 * slots, requests: 1, slow: true}
	return condition{name: "full", load: l, overloads: true, overflows: true}
}

// fullOfSessions has twice as many clients as the server has slots. Each keeps its slot for ten seconds.
func fullOfSessions(slots int) condition {
	l := load{clients: 2 * slots, requests: 11, pause: time.Second, lasting: true}
	return condition{name: "full-of-sessions", load: l, overloads: true, overflows: true}
}

// slowBackend has slow requests, which take only a server's last slot if it has no other.
func slowBackend(slots int) condition {
	l := load{clients: min(slots, 4), requests: 2, slow: true}
	return condition{name: "slow-backend", load: l, overloads: l.clients == slots}
}

// idleConnections keeps some of the slots, or all, taken by clients that are silent for over a minute.
func idleConnections(clients, slots int) condition {
	l := load{clients: clients, requests: 2, pause: 70 * time.Second, lasting: true}
	return condition{name: "idle-connections", load: l, overloads: clients == slots}
}

// reloads reloads a unit three times under load.
func reloads(unit string, l load) condition {
	script := "for _ in 1 2 3; do sleep 2.5; systemctl reload " + unit + "; done"
	return condition{name: "reload", load: l, meanwhile: script}
}

// starveScript confines all processes of a host to one core, and runs eight busy loops there for ten seconds. The
// unit gets the lowest priority meanwhile, and with it a five-hundredth of that core. The kernel may schedule each
// session as a group, so the loops get their own sessions, and the unit's sessions that priority too.
const starveScript = `
cores=$(awk '/^Cpus_allowed_list/ { print $2 }' /proc/self/status)
threads=/sys/fs/cgroup$(systemctl show --value --property ControlGroup %s)/cgroup.threads
schedule() { # a process may end before its turn
	for pid in $(ps -e -o pid=); do taskset --all-tasks --cpu-list --pid "$1" "$pid" || test ! -e "/proc/$pid/exe"; done
	for thread in $(cat "$threads"); do
		renice --priority "$2" "$thread" || test ! -e "/proc/$thread/exe"
		echo "$2" >"/proc/$thread/autogroup" || test ! -e "/proc/$thread/autogroup"
	done
}
sleep 2 # for the clients to arrive
schedule "${cores##*[-,]}" 19 >/dev/null
for _ in $(seq 8); do setsid --wait timeout 10 sh -c 'while :; do :; done' & done
wait
schedule "$cores" 0 >/dev/null
`

// starved leaves the holder, and most of all the unit, short of CPU time.
func starved(unit string, l load) condition {
	script := fmt.Sprintf(starveScript, unit)
	return condition{name: "starved", load: l, meanwhile: script, overloads: true, starves: true}
}

// limited is an idle server that defends itself against hasty or faulty clients.
func limited(name, impose, lift string) condition {
	return condition{name: name, load: sparse, limit: &limit{impose: impose, lift: lift}}
}

// banRules drop the packets of an address that has opened more than six connections in a minute.
const banRules = `nft -f - <<'END'
table ip ban {
	set rates { type ipv4_addr; flags dynamic; timeout 1m; }
	set banned { type ipv4_addr; flags dynamic; timeout 10m; }
	chain input {
		type filter hook input priority 0
		tcp dport %[1]d tcp flags syn update @rates { ip saddr limit rate over 6/minute burst 6 packets } \
			add @banned { ip saddr }
		tcp dport %[1]d ip saddr @banned drop
	}
}
END`

func firewallBan(port uint16) condition {
	return limited("firewall-ban", fmt.Sprintf(banRules, port), "nft delete table ip ban")
}

// strictRules drop all TCP from an address that has sent more than five SYNs to a port in a minute. That also cuts the
// link between two hosts, so the status shows a ban of one. The last rule may close the port for some.
const strictRules = `nft -f - <<'END'
table ip ban {
	set rates { type ipv4_addr; flags dynamic; timeout 1m; }
	set banned { type ipv4_addr; flags dynamic; timeout 10m; }
	chain input {
		type filter hook input priority 0
		tcp dport %d tcp flags syn update @rates { ip saddr limit rate over 5/minute burst 5 packets } \
			add @banned { ip saddr }
		meta l4proto tcp ip saddr @banned drop
		%s
	}
}
END`

// strictly is a condition under strictRules. It lasts for several of the intervals at which the hosts test the port.
func strictly(name string, port uint16, lastRule string) condition {
	c := limited(name, fmt.Sprintf(strictRules, port, lastRule), "nft delete table ip ban")
	c.load.pause = 80 * time.Second
	return c
}

// hostBan bans a host that tests an open port too often.
func hostBan(port uint16) condition { return strictly("host-ban", port, "") }

// clientsOnly closes the port for all but the client, and bans a host that keeps trying it.
func clientsOnly(port uint16) condition {
	rule := fmt.Sprintf("tcp dport %d ip saddr != { %s, 127.0.0.1 } drop", port, clientAddress)
	return strictly("clients-only", port, rule)
}
