//go:build integration

package lab

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// mishap is a fault that both systems go through.
type mishap struct {
	name     string
	begin    func(*arena) (repair func())
	harmless bool                // it concerns neither the holder nor its clients, who must not notice it
	peerOff  bool                // the standby was shut down before
	disks    bool                // the hosts need disks that can fail
	applies  func(topology) bool // nil means on all
	quiet    bool                // at first no client asks, and only a monitor pings the VIP
	// first is an earlier failure, which lasts until the repair.
	first func(*arena) (repair func())
}

// lasts returns the time until the repair.
func (m mishap) lasts() time.Duration {
	if m.quiet || m.first != nil {
		return phase + quietTime
	}
	return phase
}

// mishaps returns the faults of the table.
func mishaps() []mishap {
	var all []mishap
	for _, f := range []struct {
		name  string
		begin func(*arena, *Host) func()
		disks bool
	}{
		{name: "crash", begin: (*arena).crash},
		{name: "shutdown", begin: (*arena).shutDown},
		{name: "stall", begin: (*arena).stall},
		{name: "cable", begin: (*arena).pullCable},
		{name: "dead port", begin: (*arena).killPort},
		{name: "ifdown", begin: (*arena).takeDown},
		{name: "firewall", begin: (*arena).closeFirewall},
		{name: "drops all", begin: (*arena).dropAll},
		{name: "late port", begin: (*arena).bootBehindLatePort},
		{name: "hung disk", begin: func(a *arena, h *Host) func() { return a.breakDisk(h, (*Disk).Hang) }, disks: true},
		{name: "read-only disk", begin: func(a *arena, h *Host) func() { return a.breakDisk(h, (*Disk).Fail) }, disks: true},
	} {
		all = append(all,
			mishap{name: "holder " + f.name, begin: func(a *arena) func() { return f.begin(a, a.holder) }, disks: f.disks},
			mishap{name: "standby " + f.name, begin: func(a *arena) func() { return f.begin(a, a.standby) }, disks: f.disks, harmless: true},
		)
	}
	hasRouter := func(n topology) bool { return !n.cloud }
	isProbed := hasRouter // in a cloud, a holder that drops all IP never lets go
	crash := func(a *arena) func() { return a.crash(a.holder) }
	dropAll := func(a *arena) func() { return a.dropAll(a.holder) }
	return append(all,
		mishap{name: "both firewalls", begin: (*arena).closeFirewalls, harmless: true},
		mishap{name: "only the service is open", begin: (*arena).openOnlyService, harmless: true},
		mishap{name: "router", begin: (*arena).rebootRouter, harmless: true, applies: hasRouter},
		mishap{name: "router, peer off", begin: (*arena).rebootRouter, harmless: true, applies: hasRouter, peerOff: true},
		mishap{name: "switch", begin: (*arena).rebootSwitch},
		mishap{name: "switch, peer off", begin: (*arena).rebootSwitch, peerOff: true},
		mishap{name: "peer link", begin: (*arena).cutPeerLink, harmless: true, applies: func(n topology) bool { return n.peerLink }},
		mishap{name: "holder crash, standby read-only", begin: (*arena).crashBesideFailedDisk, disks: true},
		mishap{name: "quiet, only the service is open", begin: (*arena).openOnlyService, quiet: true, harmless: true},
		mishap{name: "quiet, holder drops all", begin: dropAll, quiet: true},
		mishap{name: "quiet, holder crash", begin: crash, quiet: true},
		mishap{name: "both firewalls, then holder crash", first: (*arena).closeFirewalls, begin: crash},
		mishap{name: "reboot, then successor crash", first: replaced((*arena).reboot), begin: crash},
		mishap{name: "drops all, then successor reboots", first: replaced(dropAll), begin: (*arena).reboot, applies: isProbed},
		mishap{name: "drops all, then successor is unhealthy", first: replaced(dropAll), begin: (*arena).failBriefly, applies: isProbed},
	)
}

func inOrder(repairs ...func()) func() {
	return func() {
		for _, repair := range repairs {
			repair()
		}
	}
}

func (a *arena) crash(h *Host) func() {
	plugIn := a.killPort(h)
	return inOrder(plugIn, a.cutPower(h))
}

// cutPower takes the carrier from a crossover cable too. The caller has cut the host off.
func (a *arena) cutPower(h *Host) (boot func()) {
	a.Daemons[h].Kill()
	a.must(h.SignalAll(unix.SIGKILL))
	a.must(h.IP("addr flush to "+a.vip().String(), "addr flush to "+secondVIP))
	if a.peerLink {
		a.must(h.IP("link set eth1 down"))
	}
	return func() {
		if a.peerLink {
			a.must(h.IP("link set eth1 up"))
		}
		a.ifup(h)
		a.must(a.Daemons[h].Restart())
	}
}

// briefly is for how long a host is away in a reboot or a restart of its service.
const briefly = 3 * time.Second

// reboot leaves nothing to repair.
func (a *arena) reboot() func() {
	boot := a.crash(a.holder)
	time.Sleep(briefly)
	boot()
	return func() {}
}

// failBriefly restarts the holder's service, and leaves nothing to repair.
func (a *arena) failBriefly() func() {
	a.servers[a.holder].broken.Store(true)
	a.must(a.holder.Sicken())
	time.Sleep(briefly)
	a.servers[a.holder].broken.Store(false)
	a.must(a.holder.Cure())
	return func() {}
}

// bootBehindLatePort reboots a host whose switch port forwards only after the repair, as with spanning tree.
func (a *arena) bootBehindLatePort(h *Host) func() {
	forward := a.killPort(h)
	boot := a.cutPower(h)
	boot()
	return forward
}

func (a *arena) shutDown(h *Host) func() {
	a.must(a.Daemons[h].Stop())
	return func() { a.must(a.Daemons[h].Restart()) }
}

func (a *arena) stall(h *Host) func() {
	a.must(h.SignalAll(unix.SIGSTOP))
	return func() { a.must(h.SignalAll(unix.SIGCONT)) }
}

func (a *arena) pullCable(h *Host) func() {
	a.must(h.PullCable())
	return func() { a.must(h.PlugCable()) }
}

// killPort leaves the carrier, and in a cloud the answers to ARP.
func (a *arena) killPort(h *Host) func() {
	frames := ""
	if a.cloud {
		frames = " ether type != arp"
	}
	return a.drop(a.wires.ns, "bridge dead", "forward", fmt.Sprintf("iifname %q%s", h, frames), fmt.Sprintf("oifname %q%s", h, frames))
}

func (a *arena) takeDown(h *Host) func() {
	a.ifdown(h)
	return func() { a.ifup(h) }
}

func (a *arena) closeFirewall(h *Host) func() {
	return a.drop(h.ns, "inet firewall", "input", fmt.Sprint("tcp dport ", PeerPort), "meta l4proto 112")
}

func (a *arena) closeFirewalls() func() {
	return inOrder(a.closeFirewall(a.holder), a.closeFirewall(a.standby))
}

// dropAll leaves ARP, which is not IP.
func (a *arena) dropAll(h *Host) func() {
	return inOrder(a.drop(h.ns, "inet inbound", "input", "iifname != lo"), a.drop(h.ns, "inet outbound", "output", "oifname != lo"))
}

// openOnlyService closes ping and all ports on both hosts, except that of the service. Neighbour discovery passes.
func (a *arena) openOnlyService() func() {
	closeAll := func(h *Host) func() {
		return a.drop(h.ns, "inet firewall", "input", fmt.Sprint("tcp dport != ", echoPort), "meta l4proto { icmp, 112 }", "icmpv6 type echo-request")
	}
	return inOrder(closeAll(a.holder), closeAll(a.standby))
}

// breakDisk also stops the service, as its check notices.
func (a *arena) breakDisk(h *Host, how func(*Disk)) func() {
	how(a.disks[h])
	a.servers[h].broken.Store(true)
	a.must(h.Sicken())
	return func() {
		a.disks[h].Stop()
		a.servers[h].broken.Store(false)
		a.must(h.Cure())
	}
}

// crashBesideFailedDisk has a standby whose service needs no disk.
func (a *arena) crashBesideFailedDisk() func() {
	a.disks[a.standby].Fail()
	return inOrder(a.disks[a.standby].Stop, a.crash(a.holder))
}

func (a *arena) rebootRouter() func() {
	a.ifdown(a.Balancer)
	return func() { a.ifup(a.Balancer) }
}

func (a *arena) rebootSwitch() func() {
	set := func(state string) {
		for _, h := range []*Host{a.Balancer, a.holder, a.standby} {
			a.must(h.setPort(state))
		}
	}
	set("down")
	return func() { set("up") }
}

func (a *arena) cutPeerLink() func() {
	return inOrder(a.drop(a.holder.ns, "inet cut", "input", "iifname eth1"), a.drop(a.standby.ns, "inet cut", "input", "iifname eth1"))
}
