//go:build integration

package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// arena is one system on one topology.
type arena struct {
	*Stage
	topology
	t               *testing.T
	holder, standby *Host
	disks           map[*Host]*Disk
	servers         map[*Host]*echoServer
	client          *echoClient
}

func (a *arena) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func newArena(t *testing.T, n topology, withDisks bool) *arena {
	l := newTestLab(t, Config{Hosts: 2})
	a := &arena{
		Stage: NewStage(l), topology: n, t: t, holder: l.Hosts[0], standby: l.Hosts[1],
		disks: map[*Host]*Disk{}, servers: map[*Host]*echoServer{},
	}
	if n.wire != nil {
		n.wire(a)
	}
	for _, h := range []*Host{a.Balancer, a.Client, a.holder, a.standby} {
		if n.is6 {
			a.must(h.IP("addr flush dev eth0 to 0.0.0.0/0"))
		}
		a.ifup(h)
	}
	for _, h := range l.Hosts {
		a.servers[h] = a.startServer(h)
		a.acceptTCP(h)
		if withDisks {
			disk, err := h.InstallDisk("disk", 16)
			a.must(err)
			a.disks[h] = disk
		}
	}
	a.client = a.startClient()
	if !n.cloud {
		a.repeat(a.connect)
	}
	return a
}

func (a *arena) installScripts(h *Host) (notify, check string) {
	notify, err := h.InstallNotify()
	a.must(err)
	check, err = h.InstallCheck()
	a.must(err)
	return notify, check
}

const versusVipd = `node: {name: %[1]s, address: "%[2]s"}
detect: %[3]v
data_dir: %[4]s/disk/vipd
socket: %[4]s/vipd.sock
witness: {url: "pair://available"}
vip: {interface: %[5]s, addresses: [%[6]s], announce: %[7]t}
hooks: {notify: %[8]s}
checks: [{name: service, script: %[9]s, interval: 1s, timeout: 30s}]
`

func (a *arena) nodeAddress(h *Host) string {
	if a.peerLink {
		return peerLinkAddress(h)
	}
	return a.addressOf(h).String()
}

func (a *arena) vipdAddresses() string {
	if a.secondLeg {
		return fmt.Sprintf("%q, {address: %s, interface: eth1}", a.vip(), secondVIP)
	}
	return fmt.Sprintf("%q", a.vip())
}

// keepalivedLink ends the line of the first VIP, and adds the second.
func (a *arena) keepalivedLink() string {
	if a.secondLeg {
		return "eth0\n  " + secondVIP + " dev eth1"
	}
	return a.vipLink()
}

func (a *arena) startVipd() {
	for _, h := range a.Hosts {
		notify, check := a.installScripts(h)
		text := fmt.Sprintf(versusVipd, h, a.nodeAddress(h), a.detect(), h.Dir, a.vipLink(), a.vipdAddresses(), !a.cloud, notify, check)
		a.Daemons[h] = started(a.t, h, func() (*Daemon, error) { return h.serve(VipdConfig{Binary: vipdOf(a.t)}, text) })
	}
	_, err := a.holder.orders(a.t.Context(), "init")
	a.must(err)
	token, err := a.holder.orders(a.t.Context(), "token", "create")
	a.must(err)
	_, err = a.standby.orders(a.t.Context(), "join", a.nodeAddress(a.holder), "--token", strings.TrimSpace(token))
	a.must(err)
	var s control.Status
	err = WaitFor(long, func() (_ bool, err error) {
		time.Sleep(a.detect())
		s, err = a.holder.Status(a.t.Context())
		return FailoverIsReady(s) && len(s.Warnings) == 0, err
	})
	if err != nil {
		a.t.Fatalf("waiting for a healthy pair: %v; %q, %+v", err, s.Warnings, s.Failover)
	}
}

const versusKeepalived = `global_defs {
 vrrp_version 3
 script_user root
}
vrrp_script service {
 script %[1]q
 interval 1
 timeout 30
}
vrrp_instance vipd {
 state BACKUP
 nopreempt
 interface eth0
 virtual_router_id 51
 priority %[2]d
 advert_int %.2[3]f
 unicast_src_ip %[4]s
 unicast_peer {
  %[5]s
 }
 virtual_ipaddress {
  %[6]s dev %[7]s
 }
 track_script {
  service
 }
 notify %[8]q
}
`

// startKeepalived starts the holder first, since nobody preempts.
func (a *arena) startKeepalived() {
	advertInt := KeepalivedAdvertInt(a.detect()).Seconds()
	for i, h := range a.Hosts {
		notify, check := a.installScripts(h)
		peer := a.Others(h)[0]
		text := fmt.Sprintf(versusKeepalived, check, 101-i, advertInt, a.addressOf(h), a.addressOf(peer), a.vip(), a.keepalivedLink(), notify)
		a.Daemons[h] = started(a.t, h, func() (*Daemon, error) { return h.runKeepalived(text) })
		a.awaitState(h, []string{"MASTER", "BACKUP"}[i])
	}
}

func (a *arena) awaitState(h *Host, want string) {
	a.must(WaitFor(long, func() (bool, error) {
		time.Sleep(a.detect() / 10)
		return a.state(h) == want, nil
	}))
}

// state returns what the notify script of a host was told last.
func (a *arena) state(h *Host) string {
	calls := notified(a.t, h)
	if len(calls) == 0 {
		return ""
	}
	return calls[len(calls)-1].State
}

func (a *arena) hasVIP(h *Host) bool {
	out, err := h.Run(a.t.Context(), "ip", "-o", "addr", "show", "to", a.vip().String())
	a.must(err)
	return out != ""
}

// outcome is what a fault has done.
type outcome struct {
	during, after experience
	bothBound     bool          // at the end of the fault, whether or not the client reached both
	hooks         int           // on the holder
	first         time.Duration // the outage of an earlier failure
}

// replaced returns a fault of the holder that ends once the standby has taken over. The two then swap their names.
func replaced(begin func(*arena) func()) func(*arena) func() {
	return func(a *arena) func() {
		repair := begin(a)
		a.awaitState(a.standby, "MASTER")
		a.holder, a.standby = a.standby, a.holder
		return repair
	}
}

func (a *arena) suffer(m mishap) (o outcome) {
	if m.peerOff {
		a.shutDown(a.standby)
	}
	repairFirst := func() {}
	if m.first != nil {
		time.Sleep(2 * a.detect())
		began := time.Now()
		repairFirst = m.first(a)
		time.Sleep(phase) // keepalived repeats its announcements after 5 s
		o.first = a.client.between(began, time.Now().Add(-a.client.late)).outage
	}
	time.Sleep(2 * a.detect())
	calls := len(notified(a.t, a.holder))
	began := time.Now()
	if before := a.client.between(began.Add(-a.detect()), began.Add(-a.detect()/2)); !before.served || a.state(a.holder) != "MASTER" {
		a.t.Fatalf("%s does not serve before the fault: %v", a.holder, before)
	}
	if m.quiet {
		a.client.quiet.Store(true)
		time.AfterFunc(quietTime, func() { a.client.quiet.Store(false) })
		a.monitor(a.holder)
		time.Sleep(4 * echoInterval) // the last requests are answered
	}
	repair := inOrder(m.begin(a), repairFirst)
	time.Sleep(time.Until(began.Add(m.lasts())))
	o.bothBound = a.hasVIP(a.holder) && a.hasVIP(a.standby)
	repaired := time.Now()
	repair()
	time.Sleep(time.Until(repaired.Add(phase + a.detect()/2)))
	o.during = a.client.between(began, repaired.Add(-echoInterval))
	o.during.served = a.client.between(began, repaired.Add(-a.client.late)).served // a later request may wait for the repair
	o.after = a.client.between(repaired, repaired.Add(phase))
	o.hooks = len(notified(a.t, a.holder)) - calls
	if out, _ := a.Balancer.Run(a.t.Context(), "ip", "addr", "show", "dadfailed"); strings.Contains(out, "dadfailed") {
		a.t.Errorf("the router has given up an address:\n%s", out)
	}
	return o
}

// history returns vipd's status, from a host that is on.
func (a *arena) history() control.Status {
	s, err := a.standby.Status(a.t.Context())
	if err != nil {
		s, err = a.holder.Status(a.t.Context())
	}
	a.must(err)
	if s.Availability == nil {
		a.t.Fatal("the status has no downtime")
	}
	return s
}

// compareHistory compares vipd's downtime with the client's. A check takes up to a second to fail, a silent host's period
// begins at the last contact, and the client has to learn of the new holder.
func (a *arena) compareHistory(m mishap, o outcome) {
	saw := o.first + o.during.outage + o.after.outage
	tolerance := time.Second + a.detect()
	if m.first != nil {
		tolerance *= 2
	}
	s := a.history()
	said := s.Availability.ServiceDown.Duration()
	a.t.Logf("the history has %s, and the client saw %s", said, saw)
	most := saw + tolerance
	if m.quiet {
		most += quietTime
	}
	if slices.ContainsFunc(s.Downtime, func(d control.Downtime) bool { return d.Measured == "about" }) {
		most += time.Minute // both daemons were down; see docs/monitoring.md
	}
	if said < saw-tolerance || said > most {
		a.t.Errorf("the history has %s of downtime, and the client saw %s: %+v", said, saw, s.Downtime)
	}
}
