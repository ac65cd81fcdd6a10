//go:build integration && stores

package lab

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/test/testkit"
	"github.com/vipd/vipd/keepalived"
)

// gateways are two NAT gateways with conntrackd, between the client's LAN and a provider.
type gateways struct {
	*recipe
	pair     []*Host
	provider *Host
	synced   map[*Host]*Daemon // conntrackd
	streams  []*stream
}

// stream is one TCP connection that must last for the whole test.
type stream struct {
	name     string
	received atomic.Int64
	failure  atomic.Pointer[error]
}

const conntrackdScript = "/usr/share/doc/conntrackd/examples/sync/primary-backup.sh"

func newGateways(t *testing.T, hosts int) *gateways {
	size := Config{Hosts: hosts, Floating: netip.MustParseAddr("10.11.12.1"), Gateway: true}
	r := newRecipeIn(t, size, "conntrackd", map[string]string{"conntrackd": "conntrackd", "sysctl": "procps"})
	g := &gateways{recipe: r, pair: r.Hosts[:2], provider: r.Balancer, synced: map[*Host]*Daemon{}}
	r.must(g.provider.IP("link add uplink up type bridge", "link add sync up type bridge", "address add 203.0.113.1/24 dev uplink"))
	r.must(r.Client.IP("route del 10.11.12.1/32", "route add 203.0.113.0/24 via 10.11.12.1"))
	for _, h := range g.pair {
		g.setUp(h)
	}
	return g
}

// inDirectory moves the paths of conntrackd into the host's directory.
func inDirectory(h *Host, text string) string {
	dir := h.Dir + "/"
	return strings.NewReplacer("/etc/conntrackd/", dir, "/var/lock/", dir, "/var/run/", dir).Replace(text)
}

// setUp does what a gateway's boot does before vipd starts. The provider has the switches of eth1 and eth2.
func (g *gateways) setUp(h *Host) {
	own, peer := "192.168.100.1", "192.168.100.2"
	if h != g.pair[0] {
		own, peer = peer, own
	}
	for link, bridge := range map[string]string{"eth1": "uplink", "eth2": "sync"} {
		g.must(g.provider.IP(fmt.Sprintf("link add %s-%s up master %s type veth peer name %[2]s netns %[4]s", h, link, bridge, h.ns.name)))
	}
	g.must(h.IP("link set eth1 up", "link set eth2 up", "address add "+own+"/30 dev eth2"))
	g.run(h, "nft", "-f", g.copyExample(h, "nftables.conf"))
	g.run(h, "sysctl", "-p", g.copyExample(h, "sysctl.conf"))
	_, err := h.WriteFile("primary-backup.sh", inDirectory(h, testkit.Read(g.t, conntrackdScript)), 0o755)
	g.must(err)
	const bothHosts = "10.11.12.4/31" // stays as it is
	text := g.example(h, "conntrackd.conf", bothHosts, bothHosts,
		"address 192.168.100.1", "address "+own, "Address 192.168.100.2", "Address "+peer)
	file, err := h.WriteFile("conntrackd.conf", inDirectory(h, text), 0o644)
	g.must(err)
	g.run(h, "rm", "-f", "conntrack.lock", "conntrackd.ctl")
	g.synced[h] = g.start(h, "conntrackd", "conntrackd", "-C", file)
	testkit.Eventually(g.t, "conntrackd listens", func() bool { return testkit.Exists(h.Dir + "/conntrackd.ctl") })
}

// startVipd starts the hosts with these files, and opens a download from the provider and one from the forwarded port.
func (g *gateways) startVipd(files []string) {
	for i, h := range g.Hosts {
		g.starts(g.t, h, func() (*Daemon, error) { return h.StartImported(vipdOf(g.t), inDirectory(h, files[i])) })
	}
	g.must(g.FormCluster(g.t.Context()))
	g.allOK()
	g.download("the download", g.provider, ":80", g.Client, "203.0.113.1:80")
	g.download("the forwarded port", g.Client, ":443", g.provider, "203.0.113.10:443")
}

// download opens a connection on which the server sends a kilobyte every 2 ms.
func (g *gateways) download(name string, server *Host, listen string, client *Host, address string) {
	var listener net.Listener
	var receiver net.Conn
	g.must(server.Within(func() (err error) { listener, err = net.Listen("tcp4", listen); return err }))
	defer listener.Close()
	g.must(client.Within(func() (err error) { receiver, err = net.DialTimeout("tcp4", address, long); return err }))
	sender, err := listener.Accept()
	g.must(err)
	s := &stream{name: name}
	g.streams = append(g.streams, s)
	var running sync.WaitGroup
	g.t.Cleanup(func() {
		sender.Close()
		receiver.Close()
		running.Wait()
	})
	repeat := func(step func() error) {
		var err error
		for err == nil {
			err = step()
		}
		s.failure.CompareAndSwap(nil, &err)
	}
	running.Go(func() {
		repeat(func() error {
			time.Sleep(2 * time.Millisecond)
			_, err := sender.Write(make([]byte, 1<<10))
			return err
		})
	})
	running.Go(func() {
		repeat(func() error {
			n, err := receiver.Read(make([]byte, 1<<16))
			s.received.Add(int64(n))
			return err
		})
	})
}

// flow waits until each connection has carried more data, for long enough that a late reset would have come.
func (g *gateways) flow(after string) {
	g.t.Helper()
	began := time.Now()
	for _, s := range g.streams {
		before := s.received.Load()
		testkit.Eventually(g.t, s.name+" goes on after "+after, func() bool {
			if err := s.failure.Load(); err != nil {
				g.t.Fatalf("%s has ended after %s: %v", s.name, after, *err)
			}
			return time.Since(began) > 2*time.Second && s.received.Load() > before+(1<<19)
		})
	}
}

// survive calls fault with the holder, and follows the connections to the other gateway. It returns the old holder.
func (g *gateways) survive(what string, fault func(holder *Host)) *Host {
	g.t.Helper()
	g.allOK()
	g.flow("a healthy cluster")
	old := awaitVIP(g.t, g.pair, g.Floating)
	next := g.Others(old)[0]
	g.run(next, "conntrackd", "-C", "conntrackd.conf", "-F") // as its PurgeTimeout does a minute after it has held
	testkit.Eventually(g.t, next.Name+" has copies of the connections", func() bool {
		return strings.Count(g.run(next, "conntrackd", "-C", "conntrackd.conf", "-e"), "ESTABLISHED") >= len(g.streams)
	})
	fault(old)
	awaitVIP(g.t, []*Host{next}, g.Floating)
	g.flow(what)
	return old
}

func (g *gateways) cutPower(h *Host) {
	g.must(g.provider.IP("link set "+h.Name+"-eth2 nomaster", "link set "+h.Name+"-eth1 nomaster"))
	g.crash(h)
	h.losePower()
}

func (g *gateways) powerOn(h *Host) {
	g.must(g.provider.IP("link del "+h.Name+"-eth1", "link del "+h.Name+"-eth2"))
	g.must(h.Reboot())
	g.must(h.Heal())
	g.setUp(h)
	g.must(g.daemons[h].Restart())
}

func (g *gateways) surviveMovesAndACrash() {
	g.t.Helper()
	g.survive("a switchover", g.transfer)
	g.survive("a switchover back", g.transfer)
	g.powerOn(g.survive("a crash", g.cutPower))
	old := g.survive("a stop of vipd", func(holder *Host) { g.must(g.daemons[holder].Stop()) })
	g.must(g.daemons[old].Restart())
}

func TestRecipeConntrackd(t *testing.T) {
	g := newGateways(t, 2)
	var files []string
	for _, h := range g.pair {
		// These hosts have no systemd. conntrackd removes its socket when it stops.
		file := g.example(h, "vipd.yaml", "unit: conntrackd.service", "file: /var/run/conntrackd.ctl")
		files = append(files, file+"detect: 2s\n")
	}
	g.startVipd(files)
	g.wantQuiet()
	holder := awaitVIP(t, g.pair, g.Floating)
	standby := g.Others(holder)[0]
	g.must(g.synced[standby].Stop())
	g.wantWarning("conntrackd")
	g.must(g.synced[standby].Restart())
	g.surviveMovesAndACrash()
}

const gatewayUnderKeepalived = `vrrp_sync_group gateway {
	group {
		lan
		uplink
	}
	notify_master "/etc/conntrackd/primary-backup.sh primary"
	notify_backup "/etc/conntrackd/primary-backup.sh backup"
	notify_fault "/etc/conntrackd/primary-backup.sh fault"
}
vrrp_instance lan {
	interface eth0
	virtual_router_id 1
	nopreempt
	unicast_src_ip %s
	virtual_ipaddress {
		10.11.12.1
	}
}
vrrp_instance uplink {
	interface eth1
	virtual_router_id 2
	nopreempt
	virtual_ipaddress {
		203.0.113.10/24
	}
}
`

// With a witness, a holder can lose its lease while the clients still reach it.
func TestRecipeConntrackdImported(t *testing.T) {
	g := newGateways(t, 3)
	var sources []keepalived.Host
	for _, h := range g.pair {
		file, err := h.WriteFile("keepalived.conf", inDirectory(h, fmt.Sprintf(gatewayUnderKeepalived, h.Address)), 0o644)
		g.must(err)
		conf, err := keepalived.Open(file)
		g.must(err)
		sources = append(sources, keepalived.Host{Config: conf})
	}
	made, err := keepalived.Import(sources, keepalived.Options{Witness: g.Hosts[2].Address.String(), Read: keepalived.Files})
	if err != nil || needsReview(made) {
		t.Fatalf("Import = %+v, %v", made, err)
	}
	g.startVipd([]string{made.Files[0].Text, made.Files[1].Text, made.Files[2].Text})
	old := g.survive("a partition", func(holder *Host) { g.must(holder.CutPeers(Both)) })
	g.must(old.Heal())
	g.surviveMovesAndACrash()
}
