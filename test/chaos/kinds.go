package main

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

// group is the part that a fault affects. The groups decide which faults can be combined.
type group int

const (
	network  group = iota // the network between hosts
	link                  // a host's own link
	process               // the process of the daemon
	disk                  // the disk of data_dir
	limit                 // the limits of the daemon's process
	input                 // the data that the daemon receives
	machine               // the processors, which all hosts share
	service               // the service on a host
	arp                   // the client's neighbour cache
	reboot                // a restart of the whole host
	stored                // the store of the witness
	sabotage              // addresses and filters, changed without vipd
)

// blow has what a kind of fault needs to begin.
type blow struct {
	host   *lab.Host  // the host that the fault hits
	other  *lab.Host  // another host
	random *rand.Rand // for further choices
}

// kind is a kind of fault.
type kind struct {
	name  string
	group group
	wide  bool // the fault hits the network or the machine, not one host
	long  bool // the fault also gets rounds of its own, see planLong
	// begin causes the fault. repair repairs it, and returns when the host is as before.
	begin func(r *rig, b blow) (repair func() error, detail string, err error)
}

// memoryPressure is the name of the only kind of fault that some machines can't have.
const memoryPressure = "memory pressure"

func kinds() []kind {
	return []kind{
		{name: "partition", group: network, wide: true, begin: partition},
		{name: "one-way partition", group: network, wide: true, begin: oneWay},
		{name: "bridge", group: network, wide: true, begin: bridge},
		{name: "flapping partition", group: network, wide: true, begin: flapping},
		{name: "loss", group: network, wide: true, begin: loss},
		{name: "delay", group: network, wide: true, begin: delay},
		{name: "narrow band", group: network, wide: true, begin: narrow},
		{name: "cut off", group: link, begin: pulled},
		{name: "link down", group: link, begin: linkDown},
		{name: "carrier lost", group: link, long: true, begin: carrierLost},
		{name: "service dies", group: service, long: true, begin: serviceDies},
		{name: "all services die", group: service, wide: true, long: true, begin: allServicesDie},
		{name: "service firewalled", group: process, long: true, begin: firewalled}, // a frozen host could not run nft
		{name: "poisoned ARP cache", group: arp, wide: true, long: true, begin: poisonedCache},
		{name: "missed announcements", group: arp, wide: true, long: true, begin: missedAnnouncements},
		{name: "all disks full", group: disk, wide: true, long: true, begin: allDisksFull},
		{name: "kill", group: process, begin: kill},
		{name: "freeze", group: process, begin: freeze},
		{name: "freeze host", group: process, begin: freezeHost},
		{name: "reboot", group: reboot, begin: rebooted},
		{name: "address removed", group: sabotage, begin: addressRemoved},
		{name: "address added", group: sabotage, begin: addressAdded},
		{name: "gate removed", group: sabotage, begin: gateRemoved},
		{name: "disk full", group: disk, begin: diskFull},
		{name: "disk slow", group: disk, begin: diskSlow},
		{name: "disk fails", group: disk, begin: diskFails},
		{name: "disk hangs", group: disk, begin: diskHangs},
		{name: "no files", group: limit, begin: noFiles},
		{name: "no memory", group: limit, begin: noMemory},
		{name: memoryPressure, group: limit, begin: evicted},
		{name: "no processor", group: machine, wide: true, begin: starved},
		{name: "garbage", group: input, begin: garbage},
		{name: "local garbage", group: input, begin: localGarbage},
		{name: "store away", group: stored, wide: true, begin: storeAway},
		{name: "store slow", group: stored, wide: true, begin: storeSlow},
	}
}

// excludes reports whether two faults can't be combined. Such faults share hosts (or affect the
// machine), and the end of one would end the other, or both together are more than vipd promises to
// bear. Only a running daemon notices that its gate was removed, and only a gate in force keeps an
// address silent that somebody has added. So sabotage hits only a host without other faults, except
// those of the network.
func excludes(a, b group) bool {
	if a > b {
		a, b = b, a
	}
	switch b {
	case sabotage, reboot:
		return a != network && (a != link || b == reboot)
	case link, process, disk, machine, service, arp:
		return a == b
	case network, limit, input, stored:
	}
	return false
}

func nothing() error { return nil }

// split divides the hosts at random into two groups. No group is empty.
func split(hosts []*lab.Host, random *rand.Rand) (left, right []*lab.Host) {
	shuffled := append([]*lab.Host(nil), hosts...)
	random.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	n := 1 + random.IntN(len(shuffled)-1)
	return shuffled[:n], shuffled[n:]
}

func both(left, right []*lab.Host) []lab.Path {
	return append(lab.Paths(left, right), lab.Paths(right, left)...)
}

func names(hosts []*lab.Host) string {
	var list []string
	for _, h := range hosts {
		list = append(list, h.Name)
	}
	return strings.Join(list, " ")
}

func partition(r *rig, b blow) (func() error, string, error) {
	left, right := split(r.Hosts, b.random)
	repair, err := r.Impair(both(left, right), lab.Impairment{Loss: 100})
	return repair, names(left) + " | " + names(right), err
}

func oneWay(r *rig, b blow) (func() error, string, error) {
	left, right := split(r.Hosts, b.random)
	repair, err := r.Impair(lab.Paths(left, right), lab.Impairment{Loss: 100})
	return repair, names(left) + " unheard by " + names(right), err
}

// bridge leaves one host in contact with two groups that do not hear each other.
func bridge(r *rig, b blow) (func() error, string, error) {
	left, right := split(r.Others(b.host), b.random)
	repair, err := r.Impair(both(left, right), lab.Impairment{Loss: 100})
	return repair, names(left) + " | " + names(right) + ", " + b.host.Name + " hears both", err
}

func flapping(r *rig, b blow) (func() error, string, error) {
	left, right := split(r.Hosts, b.random)
	period := time.Duration(50+b.random.IntN(500)) * time.Millisecond
	stop := make(chan struct{})
	var wg sync.WaitGroup
	var failed error
	wg.Go(func() { failed = flap(r, both(left, right), period, stop) })
	repair := func() error { close(stop); wg.Wait(); return failed }
	return repair, fmt.Sprintf("%s | %s, each %v", names(left), names(right), period), nil
}

// flap cuts the paths for a period and repairs them for a period, until stop. In the end the paths
// work.
func flap(r *rig, paths []lab.Path, period time.Duration, stop <-chan struct{}) error {
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for {
		repair, err := r.Impair(paths, lab.Impairment{Loss: 100})
		if err != nil {
			return err
		}
		ended := stopped(ticker, stop)
		if err := repair(); err != nil || ended || stopped(ticker, stop) {
			return err
		}
	}
}

// stopped waits for the next tick, and reports whether stop was closed instead.
func stopped(ticker *time.Ticker, stop <-chan struct{}) bool {
	select {
	case <-stop:
		return true
	case <-ticker.C:
		return false
	}
}

func loss(r *rig, b blow) (func() error, string, error) {
	percent := 5 + b.random.IntN(50)
	repair, err := r.Impair(both(r.Hosts, r.Hosts), lab.Impairment{Loss: percent})
	return repair, fmt.Sprintf("%d %%", percent), err
}

func delay(r *rig, b blow) (func() error, string, error) {
	how := lab.Impairment{
		Delay:  time.Duration(1+b.random.IntN(int(r.detect.Milliseconds()))) * time.Millisecond,
		Jitter: time.Duration(b.random.IntN(50)) * time.Millisecond,
	}
	repair, err := r.Impair(lab.Paths(r.Hosts, []*lab.Host{b.host}), how)
	return repair, fmt.Sprintf("to %s by %v + %v", b.host, how.Delay, how.Jitter), err
}

func narrow(r *rig, b blow) (func() error, string, error) {
	rate := 2000 + b.random.IntN(20000)
	repair, err := r.Impair(lab.Paths(r.Hosts, []*lab.Host{b.host}), lab.Impairment{Rate: rate})
	return repair, fmt.Sprintf("to %s, %d B/s", b.host, rate), err
}

func pulled(_ *rig, b blow) (func() error, string, error) { return b.host.Heal, "", b.host.Crash() }

func linkDown(_ *rig, b blow) (func() error, string, error) {
	return b.host.LinkUp, "", b.host.LinkDown()
}

// kill ends when the supervisor has started the daemon again.
func kill(r *rig, b blow) (func() error, string, error) {
	d := r.Daemons[b.host]
	before := len(d.Starts())
	_ = d.Signal(unix.SIGKILL) // the daemon may be down already
	return func() error { return startedAgain(d, before) }, "", nil
}

func freeze(r *rig, b blow) (func() error, string, error) {
	d := r.Daemons[b.host]
	_ = d.Signal(unix.SIGSTOP) // the daemon may be down
	return func() error { _ = d.Signal(unix.SIGCONT); return nil }, "", nil
}

func freezeHost(_ *rig, b blow) (func() error, string, error) {
	return func() error { return b.host.SignalAll(unix.SIGCONT) }, "", b.host.SignalAll(unix.SIGSTOP)
}

func rebooted(r *rig, b blow) (func() error, string, error) {
	r.rebooting.Lock()
	defer r.rebooting.Unlock()
	r.services.stop(b.host)
	if err := b.host.Reboot(); err != nil {
		return nothing, "", err
	}
	return nothing, "", r.services.start(b.host)
}

func addressRemoved(_ *rig, b blow) (func() error, string, error) {
	detail := "it was not there"
	if b.host.DeleteAddress("eth0") {
		detail = ""
	}
	return nothing, detail, nil
}

func addressAdded(_ *rig, b blow) (func() error, string, error) {
	on := []string{"eth0", "lo"}[b.random.IntN(2)]
	repair := func() error {
		b.host.DeleteAddress("lo") // vipd leaves that copy, which would answer when a later fault removes the gate
		return nil
	}
	return repair, "on " + on, b.host.AddAddress(on)
}

func side(b blow) string { return []string{"ingress", "egress"}[b.random.IntN(2)] }

func gateRemoved(_ *rig, b blow) (func() error, string, error) {
	at := side(b)
	return nothing, at, b.host.DetachGate(at)
}

func diskFull(r *rig, b blow) (func() error, string, error) {
	d := r.disks[b.host]
	return d.Empty, "", d.Fill()
}

func diskSlow(r *rig, b blow) (func() error, string, error) {
	each := time.Duration(1+b.random.IntN(300)) * time.Millisecond
	r.disks[b.host].Slow(each)
	return r.repairDisk(b.host), fmt.Sprintf("%v each", each), nil
}

func diskFails(r *rig, b blow) (func() error, string, error) {
	r.disks[b.host].Fail()
	return r.repairDisk(b.host), "", nil
}

func diskHangs(r *rig, b blow) (func() error, string, error) {
	r.disks[b.host].Hang()
	return r.repairDisk(b.host), "", nil
}

func noFiles(r *rig, b blow) (func() error, string, error) {
	repair, err := r.Daemons[b.host].ExhaustFiles()
	return repair, "", err
}

func noMemory(r *rig, b blow) (func() error, string, error) {
	repair, err := r.Daemons[b.host].ExhaustMemory()
	return repair, "", err
}

func evicted(r *rig, b blow) (func() error, string, error) {
	interval := time.Duration(1+b.random.IntN(4)) * 5 * time.Millisecond
	repair, err := r.Daemons[b.host].EvictCode(interval)
	return repair, fmt.Sprintf("its code leaves the memory every %v", interval), err
}

func starved(r *rig, b blow) (func() error, string, error) {
	loops := runtime.NumCPU() * (1 + b.random.IntN(4))
	repair, err := r.Starve(loops)
	return repair, fmt.Sprintf("%d busy loops", loops), err
}

func garbage(r *rig, b blow) (func() error, string, error) {
	from := b.other
	if b.random.IntN(2) == 0 {
		from = r.Client
	}
	port := []uint16{lab.PeerPort, lab.ProbePort}[b.random.IntN(2)]
	return from.SendGarbage(b.host, port).Stop, fmt.Sprintf("from %s, to port %d", from.Name, port), nil
}

func localGarbage(_ *rig, b blow) (func() error, string, error) {
	return b.host.SendGarbageLocally().Stop, "", nil
}

// storeAway keeps the store from one host, or from all.
func storeAway(r *rig, b blow) (func() error, string, error) {
	hosts := r.Hosts
	if b.random.IntN(2) == 0 {
		hosts = []*lab.Host{b.host}
	}
	r.store.Cut(hosts...)
	return func() error { r.store.Cut(); return nil }, "for " + names(hosts), nil
}

func storeSlow(r *rig, b blow) (func() error, string, error) {
	each := time.Duration(1+b.random.IntN(3000)) * time.Millisecond
	r.store.Delay(each)
	return func() error { r.store.Delay(storeDelay); return nil }, fmt.Sprintf("%v each", each), nil
}
