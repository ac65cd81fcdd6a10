//go:build integration && stores

package lab

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/keepalived"
	"github.com/vipd/vipd/test/manual"
	"github.com/vipd/vipd/test/testkit"
)

// gateways are two NAT gateways with conntrackd, between the client's LAN and a provider.
type gateways struct {
	*guided
	pair     []*Host
	provider *Host
	streams  []*stream
}

// stream is one TCP connection that must last for the whole test.
type stream struct {
	name     string
	received atomic.Int64
	failure  atomic.Pointer[error]
}

// newGateways follows the recipe until the cluster is to be formed. The provider has the switches of eth1 and eth2.
func newGateways(t *testing.T, hosts int) *gateways {
	r := newRecipeIn(t, Config{Hosts: hosts, Floating: netip.MustParseAddr("10.11.12.1")}, "conntrackd", nil)
	g := &gateways{pair: r.Hosts[:2], provider: r.Balancer}
	g.guided = r.follow("Keep connections with conntrackd", map[string]string{"eth1": "uplink", "eth2": "sync"})
	g.must(g.provider.IP("address add 203.0.113.1/24 dev uplink"))
	g.must(g.Client.IP("route del 10.11.12.1/32", "route add default via 10.11.12.1"))

	g.onEach(g.pair, g.code("apt install"))
	for i, h := range g.pair {
		g.shell(h, fmt.Sprintf(addSyncLink, i+1))
		g.shell(h, "grep '"+g.code("Address Ignore")+"' "+conntrackdFile) // it lists both hosts already
	}
	g.shell(g.pair[1], "sed -i 's/100.1$/100.2/; t; s/100.2$/100.1/' "+conntrackdFile)
	g.onEach(g.pair, g.code("systemctl enable"), g.code("systemctl restart"))
	g.enableGateways(g.pair, g.section(natHeading))
	return g
}

const conntrackdFile = "/etc/conntrackd/conntrackd.conf"

const addSyncLink = `printf 'auto eth2\niface eth2 inet static\naddress 192.168.100.%d/30\n' >>/etc/network/interfaces
ifup eth2`

// enableGateways does steps 2 and 3 of the section on the NAT gateway.
func (g *guided) enableGateways(hosts []*Host, steps *manual.Section) {
	g.t.Helper()
	for _, line := range []string{"auto eth1", "iface eth1"} {
		g.onEach(hosts, "echo '"+g.codeIn(steps, line)+"' >>/etc/network/interfaces")
	}
	g.onEach(hosts, g.codeIn(steps, "systemctl enable"), g.codeIn(steps, "systemctl restart"))
}

// startDownloads opens a download from the provider, and one from the forwarded port.
func (g *gateways) startDownloads() {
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

// keep calls fault with the holder, and follows the connections to the other gateway.
func (g *gateways) keep(what string, fault func(holder *Host)) (old, next *Host) {
	g.t.Helper()
	g.allOK()
	g.flow("a healthy cluster")
	old = awaitVIP(g.t, g.pair, g.Floating)
	next = g.Others(old)[0]
	g.shell(next, "conntrackd -F") // as its PurgeTimeout does a minute after it has held
	g.eventually(next, fmt.Sprintf("test $(%s | grep -c ESTABLISHED) -ge %d", g.code("conntrackd -e"), len(g.streams)))
	fault(old)
	awaitVIP(g.t, []*Host{next}, g.Floating)
	g.flow(what)
	return old, next
}

func (g *gateways) keepThroughMovesAndACrash() {
	g.t.Helper()
	_, next := g.keep("a switchover", g.switchOver)
	g.wantLeader(next)
	g.keep("a switchover back", g.switchOver)
	g.explainAndStart(g.keep("a crash", g.cutPower))
	old, _ := g.keep("a stop of vipd", g.typing("systemctl stop vipd"))
	g.shell(old, "systemctl start vipd")
}

func TestRecipeConntrackd(t *testing.T) {
	g := newGateways(t, 2)
	g.formCluster()
	g.startDownloads()
	standby := g.Others(awaitVIP(t, g.pair, g.Floating))[0]
	g.shell(standby, "systemctl stop conntrackd")
	g.awaitWarning("conntrackd")
	g.shell(standby, "systemctl start conntrackd")
	g.keepThroughMovesAndACrash()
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
	virtual_routes {
		default via 203.0.113.1 dev eth1 table 100
	}
	virtual_rules {
		iif eth0 table 100 priority 1000
		from 203.0.113.10 table 100 priority 1001
	}
}
`

// With a witness, a holder can lose its lease while the clients still reach it.
func TestRecipeConntrackdImported(t *testing.T) {
	g := newGateways(t, 3)
	var sources []keepalived.Host
	for _, h := range g.pair {
		file, err := h.WriteFile("keepalived.conf", fmt.Sprintf(gatewayUnderKeepalived, h.Address), 0o644)
		g.must(err)
		conf, err := keepalived.Open(file)
		g.must(err)
		sources = append(sources, keepalived.Host{Config: conf})
	}
	onGateway := func(pattern string) ([]keepalived.Input, error) {
		return keepalived.Files(g.systems[g.pair[0]].changed(pattern))
	}
	made, err := keepalived.Import(sources, keepalived.Options{Witness: g.Hosts[2].Address.String(), Read: onGateway})
	if err != nil || needsReview(made) {
		t.Fatalf("Import = %+v, %v", made, err)
	}
	for i, h := range g.Hosts {
		g.shell(h, "cat >/etc/vipd/vipd.yaml <<'END'\n"+made.Files[i].Text+"END")
	}
	g.formCluster()
	g.startDownloads()
	old, _ := g.keep("a partition", func(holder *Host) { g.must(holder.CutPeers(Both)) })
	g.must(old.Heal())
	g.keepThroughMovesAndACrash()
}
