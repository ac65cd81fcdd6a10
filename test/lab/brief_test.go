//go:build integration

package lab

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// A long detect leaves a busy machine time to spare. The simulator tests faults of almost half of detect.
const (
	briefDetect  = 3 * time.Second
	briefLength  = briefDetect / 5      // longer than the interval of the heartbeats
	briefLongest = briefDetect * 4 / 10 // a fault that the machine has stretched beyond this proves nothing
)

// briefFault begins a fault on a host, and returns the function that ends it.
type briefFault struct {
	name  string
	begin func(p *twoVoters, h *Host) (end func())
}

var briefFaults = []briefFault{
	{"carrier loss", func(p *twoVoters, h *Host) func() { return p.pullCables(h) }},
	{"carrier loss on all hosts", func(p *twoVoters, _ *Host) func() { return p.pullCables(p.Hosts...) }},
	{"link down and up", func(p *twoVoters, h *Host) func() {
		p.must(h.IP("link set eth0 down"))
		return func() { p.must(h.IP("link set eth0 up", p.addAddress(h))) } // the kernel drops IPv6 addresses
	}},
	{"flushed addresses", func(p *twoVoters, h *Host) func() {
		p.must(h.IP("address flush dev eth0 scope global"))
		return func() { p.must(h.IP(p.addAddress(h))) }
	}},
	{"flushed neighbours, routes and rules", func(p *twoVoters, h *Host) func() {
		p.must(h.IP("neigh flush all", "route flush table all proto 118", "rule flush proto 118"))
		return func() {}
	}},
	// Not every kernel has bonding. A bond keeps its carrier, loses frames until it notices, and then reports a change.
	{"failover of a bond", func(p *twoVoters, h *Host) func() {
		p.must(h.Crash())
		return func() { p.must(h.Heal()); p.must(h.IP("link set eth0 alias bond")) }
	}},
	{"firewall reload", func(p *twoVoters, h *Host) func() {
		p.run(h, "nft", "flush ruleset; table inet closed { chain in { type filter hook input priority 0; policy drop; }; }")
		return func() { p.run(h, "nft", statefulFirewall) }
	}},
	{"conntrack flush", func(p *twoVoters, h *Host) func() {
		p.must(h.Within(func() error { return netlink.ConntrackTableFlush(netlink.ConntrackTable) }))
		return func() {}
	}},
	{"stalled disk", func(p *twoVoters, h *Host) func() {
		p.disks[h].Hang()
		written := make(chan struct{})
		go func() {
			defer close(written)
			_, _ = p.holder.Vipd(p.t.Context(), "token", "create")
		}()
		p.t.Cleanup(func() { <-written })
		return p.disks[h].Stop
	}},
	{"stalled journal", func(p *twoVoters, h *Host) func() {
		end := p.stall(p.journals[h])
		pipe, err := unix.Open(p.daemons[h].LogFile(), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		p.must(err)
		defer unix.Close(pipe)
		for err == nil {
			_, err = unix.Write(pipe, []byte(strings.Repeat(" ", 4096)))
		}
		p.must(p.daemons[h].Signal(unix.SIGHUP)) // it logs the reload
		return end
	}},
	{"stalled process", func(p *twoVoters, h *Host) func() { return p.stall(p.daemons[h]) }},
	{"restart of systemd-networkd", func(p *twoVoters, h *Host) func() {
		d, err := h.StartService(Service{Name: "networkd", Start: []string{"unshare", "--mount", "sh", "-c", fmt.Sprintf(networkd, p.prefix(h))}})
		p.must(err)
		p.settled = func() {
			p.await("networkd configures eth0", func() bool { return strings.Contains(d.Log(), "eth0: Configuring") })
		}
		return func() {}
	}},
}

const statefulFirewall = `flush ruleset; table inet firewall { chain in { type filter hook input priority 0; policy drop;
	ct state established,related accept; iif lo accept; meta l4proto { icmp, ipv6-icmp } accept; tcp dport { 80, 7600 } accept; }; }`

// networkd runs systemd-networkd with a /run of its own. It deletes the VIP, the routes and the rules as foreign.
const networkd = `mount -t tmpfs none /run && mount -o remount,bind,ro /sys && mkdir -p /run/systemd/network || exit
printf '[Match]\nName=eth0\n[Network]\nIPv6AcceptRA=no\n[Address]\nAddress=%s\nDuplicateAddressDetection=none\n' >/run/systemd/network/00-eth0.network
SYSTEMD_LOG_TARGET=console exec /lib/systemd/systemd-networkd`

func TestBriefFaultsCostNothing(t *testing.T) {
	t.Parallel()
	for _, family := range []string{"IPv4", "IPv6"} {
		for _, role := range []string{"holder", "standby"} {
			t.Run(family+"/"+role, func(t *testing.T) {
				t.Parallel()
				p := newTwoVoters(t, family == "IPv6")
				for _, f := range briefFaults {
					for attempt := 1; !p.survives(f, role == "holder"); attempt++ {
						if attempt == 5 {
							t.Fatalf("%s: the machine is too busy for a brief fault", f.name)
						}
						p.connect()
					}
				}
			})
		}
	}
}

// twoVoters is a cluster of two voters, so that the lease depends on the standby too, with one client.
type twoVoters struct {
	*Lab
	t                 *testing.T
	is6               bool
	daemons, journals map[*Host]*Daemon
	disks             map[*Host]*Disk
	holder            *Host
	client            net.Conn
	settled           func() // waits for a fault that takes effect later
}

func newTwoVoters(t *testing.T, is6 bool) *twoVoters {
	t.Helper()
	p := &twoVoters{
		Lab: newTestLab(t, Config{Hosts: 2, Floating: netip.MustParseAddr("10.11.12.200")}), t: t, is6: is6,
		daemons: map[*Host]*Daemon{}, journals: map[*Host]*Daemon{}, disks: map[*Host]*Disk{},
	}
	p.must(p.Client.IP("route del "+p.Floating.String(), p.addAddress(p.Client)))
	for _, h := range p.Hosts {
		p.start(h)
	}
	first := p.Hosts[0]
	_, err := first.orders(t.Context(), "init")
	p.must(err)
	token, err := first.orders(t.Context(), "token", "create")
	p.must(err)
	_, err = p.Hosts[1].orders(t.Context(), "join", netip.AddrPortFrom(p.prefix(first).Addr(), 7600).String(), "--token", strings.TrimSpace(token))
	p.must(err)
	p.connect()
	return p
}

// start starts vipd with an echo service, a firewall, and a disk and a journal that can stall.
func (p *twoVoters) start(h *Host) {
	// The kernel's pause between neighbour requests keeps its ratio to the default detect.
	slower := fmt.Sprintf("ntable change dev eth0 retrans %d name ", (2 * briefDetect).Milliseconds())
	p.must(h.IP(p.addAddress(h), slower+"arp_cache", slower+"ndisc_cache"))
	p.run(h, "nft", statefulFirewall)
	notify, err := h.InstallNotify()
	p.must(err)
	p.disks[h], err = h.InstallDisk("vipd", 8)
	p.must(err)
	p.must(unix.Mkfifo(filepath.Join(h.Dir, "vipd.log"), 0o600))
	p.journals[h] = started(p.t, h, func() (*Daemon, error) {
		return h.StartService(Service{Name: "journal", Start: []string{"sh", "-c", "exec cat <>vipd.log"}})
	})
	p.daemons[h], err = h.StartImported(vipdOf(p.t), fmt.Sprintf(`node:
  address: '%s'
detect: %v
allow_two_voters: true
vip: {interface: eth0, addresses: ['%s'], routes: [198.51.100.0/24 dev eth0], rules: [to 198.51.100.0/24 table 100]}
hooks: {notify: %s}
`, p.prefix(h).Addr(), briefDetect, p.vip(), notify))
	p.must(err)
	var service net.Listener
	p.must(h.Within(func() (err error) { service, err = net.Listen("tcp", ":80"); return err }))
	p.t.Cleanup(func() { _ = service.Close() })
	go func() {
		for conn, err := service.Accept(); err == nil; conn, err = service.Accept() {
			go func() { _, _ = io.Copy(conn, conn); _ = conn.Close() }()
		}
	}()
}

// connect waits until the hooks have run for a holder and a standby, and connects the client.
func (p *twoVoters) connect() {
	p.await("a holder and a standby", func() bool {
		p.holder = p.Host(allVote(p.t, p.Lab).Holder.Name)
		return !slices.ContainsFunc(p.Hosts, func(h *Host) bool {
			calls := notified(p.t, h)
			return len(calls) == 0 || calls[len(calls)-1].State != map[bool]string{true: "MASTER", false: "BACKUP"}[h == p.holder]
		})
	})
	var conn net.Conn
	p.must(p.Client.Within(func() (err error) {
		conn, err = net.DialTimeout("tcp", netip.AddrPortFrom(p.vip(), 80).String(), long)
		return err
	}))
	p.client = conn
	p.t.Cleanup(func() { _ = conn.Close() })
}

// survives causes a fault and checks that it has cost nothing. It returns false if the fault was not brief.
func (p *twoVoters) survives(f briefFault, onHolder bool) (brief bool) {
	h := p.holder
	if !onHolder {
		h = p.Others(h)[0]
	}
	before, began := p.costs(), time.Now()
	p.settled = func() {}
	end := f.begin(p, h)
	time.Sleep(briefLength)
	end()
	took := time.Since(began)
	p.settled()
	time.Sleep(briefDetect*85/100 - briefLength) // a lease from before the fault has ended, and so has the tolerance
	if after := p.costs(); after != before && took > briefLongest {
		p.t.Logf("%s took %v; repeating it", f.name, took)
		time.Sleep(2 * briefDetect) // until its consequences are over
		return false
	} else if after != before {
		p.t.Fatalf("%s for %v: before it %s, after it %s", f.name, took, before, after)
	}
	_ = p.client.SetDeadline(time.Now().Add(long))
	_, err := p.client.Write([]byte{1})
	if err == nil {
		_, err = p.client.Read(make([]byte, 1))
	}
	if err != nil {
		p.t.Fatalf("%s has broken the connection: %v", f.name, err)
	}
	awaitRouting(p.t, p.holder, "198.51.100.0/24 dev eth0", "lookup 100")
	return true
}

// costs counts what no brief fault may cause.
func (p *twoVoters) costs() (text string) {
	for _, h := range p.Hosts {
		text += fmt.Sprintf("[%s: %d hooks, %d lost leases, %d starts]",
			h, len(notified(p.t, h)), strings.Count(p.journals[h].Log(), "lease lost"), len(p.daemons[h].Starts()))
	}
	return text
}

func (p *twoVoters) pullCables(hosts ...*Host) (end func()) {
	for _, h := range hosts {
		p.must(h.PullCable())
	}
	return func() {
		for _, h := range hosts {
			p.must(h.PlugCable())
		}
	}
}

func (p *twoVoters) stall(d *Daemon) (end func()) {
	p.must(d.Signal(unix.SIGSTOP))
	return func() { p.must(d.Signal(unix.SIGCONT)) }
}

// prefix returns the address of a host in the family of the cluster.
func (p *twoVoters) prefix(h *Host) netip.Prefix {
	if p.is6 {
		return netip.MustParsePrefix(fmt.Sprintf("fd00::%d/64", h.Address.As4()[3]))
	}
	return netip.PrefixFrom(h.Address, 24)
}

func (p *twoVoters) vip() netip.Addr {
	if p.is6 {
		return netip.MustParseAddr("fd00::200")
	}
	return p.Floating
}

// addAddress returns the command of ip(8) that gives a host its address.
func (p *twoVoters) addAddress(h *Host) string {
	return fmt.Sprintf("address replace %s dev eth0%s", p.prefix(h), map[bool]string{true: " nodad"}[p.is6])
}

func (p *twoVoters) run(h *Host, args ...string) {
	p.t.Helper()
	_, err := h.Run(p.t.Context(), args...)
	p.must(err)
}

func (p *twoVoters) await(what string, done func() bool) {
	p.t.Helper()
	if err := WaitFor(long, func() (bool, error) { return done(), nil }); err != nil {
		p.t.Fatalf("waiting until %s: %v", what, err)
	}
}

func (p *twoVoters) must(err error) {
	p.t.Helper()
	must(p.t, err)
}
