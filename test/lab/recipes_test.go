//go:build integration && stores

package lab

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRecipeNginx(t *testing.T) {
	g := newRecipe(t, "nginx", "10.11.12.20", map[string]string{"curl": "curl"}).follow("nginx on the VIP", nil)
	g.openOnlyListedPorts("")
	first := g.Hosts[0]
	g.onEach(g.Hosts, g.code("apt install"))
	printed := g.shell(first, g.code("vipd init"))
	for _, h := range g.Others(first) {
		g.shell(h, regexp.MustCompile(`vipd join .*`).FindString(printed))
	}
	g.must(g.SkipBalancer())
	g.startHTTPClient("10.11.12.20", "")
	g.request = g.code("curl")

	holder := g.settle()
	g.wantQuiet()
	if sockets := g.shell(holder, "ss -Hltn sport :80"); !strings.Contains(sockets, "10.11.12.20:80") {
		t.Errorf("nginx does not listen on the VIP:\n%s", sockets)
	}
	standby := g.Others(holder)[0]
	g.shell(standby, "! systemctl is-active nginx && ! nginx -t")
	g.shell(standby, "sysctl net.ipv4.ip_nonlocal_bind=1; nginx -t; sysctl net.ipv4.ip_nonlocal_bind=0")
	for _, line := range []string{"systemctl reload nginx", "systemctl restart nginx"} {
		if g.shell(holder, line); g.settle() != holder {
			t.Errorf("%s has moved the VIP", line)
		}
	}

	if _, next := g.survivesSwitchover(); g.ask() != next.Name {
		t.Errorf("%s does not print the name of the holder, %s", g.request, next)
	}
	old, _ := g.survives("nginx killed", g.typing(g.code("systemctl kill")))
	g.awaitWarning("nginx")
	g.shell(old, g.code("vipd resume"))
	g.survivesPowerCut()
	g.noticesClosedPort("tcp dport 80")
	const broken = "/etc/nginx/conf.d/broken.conf"
	g.noticesDeadService("echo lisen 80 >"+broken+"; systemctl kill --signal=KILL nginx || true", "rm "+broken+"; vipd resume")
}

func TestRecipeHAProxy(t *testing.T) {
	g := newRecipe(t, "haproxy", "10.11.12.20", map[string]string{"curl": "curl"}).follow("HAProxy on all hosts", nil)
	g.openOnlyListedPorts("")
	servers := g.Balancer
	g.must(servers.IP("address add 10.11.12.31/24 dev eth0", "address add 10.11.12.32/24 dev eth0"))
	g.serveHTTP(servers, ":8080")
	g.onEach(g.Hosts, g.code("apt install"), g.code("systemctl restart"))
	g.formCluster()
	g.must(g.SkipBalancer())
	g.startHTTPClient("10.11.12.20", "")
	g.request = g.code("curl")

	g.survivesSwitchover()
	g.survivesStop("haproxy")
	g.survivesPowerCut()
	g.noticesClosedPort("tcp dport 80")
	g.noticesDeadService("systemctl stop haproxy", "systemctl start haproxy")
}

func TestRecipePatroni(t *testing.T) {
	programs := map[string]string{"psql": "postgresql-client", "pg_isready": "postgresql-client"}
	g := newRecipe(t, "patroni", "10.11.12.20", programs).follow("PostgreSQL under Patroni", nil)
	g.openOnlyListedPorts("")
	g.boot(g.Balancer)
	g.shell(g.Balancer, g.code("apt install etcd"))
	g.onEach(g.Hosts, g.code("apt install postgresql"))
	g.personalize("/etc/patroni/config.yml")
	g.onEach(g.Hosts, g.code("systemctl enable"))
	awaitReplicas := func() {
		// Three members run, and none lags.
		const running = ` | grep -cE '(Leader|Replica) +\| (running|streaming) +\| +[0-9]+ \| +0? \|' | grep -x 3`
		g.eventually(g.Hosts[0], g.code("config.yml list")+running)
	}
	awaitReplicas()
	g.formCluster()
	g.must(g.SkipBalancer())
	clients, _ := filepath.Glob("/usr/lib/postgresql/*/bin/psql") // Debian's wrapper is too slow for ten runs a second
	psql := slices.Max(append(clients, "/usr/bin/psql"))
	g.startClient(100*time.Millisecond, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err := g.Client.Run(ctx, psql, "-X", "host=10.11.12.20 user=postgres password=change-me sslmode=disable",
			"-c", "create table if not exists writes (at timestamptz); insert into writes values (now())")
		return err
	})
	g.request = g.code("pg_isready")

	primary := g.settle()
	replica := g.Others(primary)[0]
	g.shell(replica, "systemctl stop patroni")
	g.awaitWarning("postgresql")
	g.shell(replica, "systemctl start patroni")
	awaitReplicas()
	if printed, err := g.enter(primary, g.code("vipd transfer")); err == nil {
		t.Fatalf("vipd transfer has found a successor:\n%s", printed)
	}
	const answers = `printf '\n\n\ny\n' | ` // this primary, any candidate, now, and yes
	_, primary = g.survives("patronictl switchover", g.typing(answers+g.code("config.yml switchover")))
	g.wantLeader(primary)
	g.eventually(primary, g.code("config.yml list")+" | grep '"+primary.Name+" .* Leader'")
	awaitReplicas()

	g.shell(primary, "systemctl stop vipd")
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if h := withVIP(t, g.Hosts, g.Floating); h != nil {
			t.Fatalf("%s has the VIP while vipd is stopped on the primary", h)
		}
	}
	g.shell(primary, "systemctl start vipd")

	g.survivesPowerCut()
	awaitReplicas()
	g.noticesClosedPort("tcp dport 5432")
	g.noticesDeadService("systemctl stop patroni", "systemctl start patroni")
}

const natHeading = "NAT gateway"

const killVipd = "systemctl kill --kill-who=main --signal=KILL vipd"

func TestRecipeNATGateway(t *testing.T) {
	r := newRecipe(t, "nat-gateway", "10.11.12.1", map[string]string{"ping": "iputils-ping"})
	g := r.follow(natHeading, map[string]string{"eth1": "uplink"})
	provider := g.Balancer
	g.must(provider.IP("address add 203.0.113.1/24 dev uplink", "address add 198.51.100.1/32 dev lo"))
	g.serveHTTP(provider, "198.51.100.1:80")
	g.onEach(g.Hosts, g.code("apt install"))
	g.enableGateways(g.Hosts, g.steps)
	g.formCluster()
	g.must(g.Client.IP("route del 10.11.12.1/32", "route add default via 10.11.12.1"))
	g.startHTTPClient("198.51.100.1", "203.0.113.10")
	g.request = g.code("ping") + " -c 1 198.51.100.1"

	old, _ := g.survivesSwitchover()
	awaitRouting(t, old)
	old, _ = g.survives("vipd killed", g.typing(killVipd))
	awaitRouting(t, old)
	pullUplink := func(holder *Host) { g.must(provider.IP("link set " + holder.Name + "-eth1 down")) }
	old, _ = g.survives("uplink lost", pullUplink)
	g.awaitWarning("eth1")
	g.must(provider.IP("link set " + old.Name + "-eth1 up"))
	old, _ = g.survivesPowerCut()
	g.survives("vipd transfer to the rebooted host", g.typing("vipd transfer "+old.Name))
	g.eventually(old, "vipd status | grep 'no TCP port of the service is known'")
	g.noticesClosedPort("icmp type echo-request") // a gateway has neither a port nor a program to kill
}

func TestRecipeBGP(t *testing.T) {
	g := newRecipe(t, "bgp", "198.51.100.10", map[string]string{"curl": "curl"}).follow("A routed VIP over BGP", nil)
	g.openOnlyListedPorts("TCP 80")
	router := g.Balancer
	g.boot(router)
	g.shell(router, `apt install bird2 ./vipd_*.deb
install -m 644 /usr/share/doc/vipd/examples/bgp/router.conf /etc/bird/bird.conf
sysctl net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.eth0.send_redirects=0
systemctl restart bird`)
	g.onEach(g.Hosts, g.code("apt install"))
	g.personalize("/etc/bird/bird.conf")
	g.onEach(g.Hosts, g.code("systemctl restart"))
	for _, h := range g.Hosts {
		g.serveHTTP(h, ":80")
		g.eventually(h, g.code("birdc")+" | grep "+g.code("Established"))
	}
	g.formCluster()
	g.startHTTPClient("198.51.100.10", "")
	g.request = "curl http://198.51.100.10/"

	// While it has two routes, the router prefers the lowest router ID. So a fault of vm1 is the worst case.
	worst := g.Hosts[0]
	fromWorst := func(step func() (old, next *Host)) {
		t.Helper()
		if holder := g.settle(); holder != worst {
			g.shell(holder, "vipd transfer "+worst.Name)
		}
		_, next := step()
		g.eventually(router, "test \"$(birdc show route | grep -o 'via [0-9.]*')\" = 'via "+next.Address.String()+"'")
	}
	fromWorst(g.survivesSwitchover)
	fromWorst(func() (old, next *Host) {
		return g.survives("vipd killed, and restarted by systemd", g.typing(killVipd))
	})
	g.shell(worst, `printf '[Service]\nRestart=no\n' |
install -D -m 644 /dev/stdin /run/systemd/system/vipd.service.d/no.conf
systemctl daemon-reload`)
	fromWorst(func() (old, next *Host) { return g.survives("vipd killed, and not restarted", g.typing(killVipd)) })
	g.shell(worst, "systemctl start vipd")
	fromWorst(func() (old, next *Host) { return g.survivesStop("bgp") })
	fromWorst(g.survivesPowerCut)
	g.noticesClosedPort("tcp dport 80")
	g.noticesDeadService("systemctl stop bird", "systemctl start bird")
}
