//go:build integration && stores

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/test/testkit"
)

func TestRecipeHAProxy(t *testing.T) {
	r := newRecipe(t, "haproxy", "10.11.12.20", map[string]string{"haproxy": "haproxy"})
	servers := r.Balancer
	r.must(servers.IP("address add 10.11.12.31/24 dev eth0", "address add 10.11.12.32/24 dev eth0"))
	r.serveHTTP(servers, ":8080")
	proxies := map[*Host]*Daemon{}
	for _, h := range r.Hosts {
		proxies[h] = r.start(h, "haproxy", "haproxy", "-db", "-f", r.copyExample(h, "haproxy.cfg"))
	}
	r.startCluster()
	r.must(r.SkipBalancer())
	r.startHTTPClient("10.11.12.20", "")

	r.wantQuiet()
	r.measure("vipd transfer", r.transfer)
	old, _ := r.measure("HAProxy killed", func(holder *Host) { proxies[holder].Kill() })
	r.wantWarning("haproxy")
	r.must(proxies[old].Restart())
	r.measure("host crashed", r.crash)
}

// asPostgres runs a program as the user postgres, with the host's own /run, shared memory and
// /var/lib/postgresql. So the paths of the example work, and a killed server leaves nothing behind.
const asPostgres = `mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
install -d -o postgres -g postgres /run/postgresql postgresql
mount --bind postgresql /var/lib/postgresql
exec setpriv --reuid postgres --regid postgres --init-groups --pdeathsig keep "$@"`

func TestRecipePatroni(t *testing.T) {
	r := newRecipe(t, "patroni", "10.11.12.20", map[string]string{"patroni": "patroni", "etcd": "etcd-server", "psql": "postgresql"})
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if len(servers) == 0 {
		t.Fatal("no PostgreSQL server: apt-get install postgresql")
	}
	bin := filepath.Dir(servers[len(servers)-1])
	r.start(r.Balancer, "etcd", "etcd", "--data-dir", "etcd", "--listen-client-urls", "http://10.11.12.2:2379",
		"--advertise-client-urls", "http://10.11.12.2:2379")
	services := map[*Host]*Daemon{}
	for _, h := range r.Hosts {
		file := r.copyExample(h, "config.yml", "/usr/lib/postgresql/15/bin", bin)
		services[h] = r.start(h, "patroni", "unshare", "--ipc", "--mount",
			"sh", "-ec", asPostgres, "sh", "patroni", file)
	}
	r.startCluster()
	r.must(r.SkipBalancer())
	r.startClient(100*time.Millisecond, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err := r.Client.Run(ctx, filepath.Join(bin, "psql"), "-X", "host=10.11.12.20 user=postgres password=change-me sslmode=disable",
			"-c", "create table if not exists writes (at timestamptz); insert into writes values (now())")
		return err
	})
	awaitReplicas := func(primary *Host) {
		for _, h := range r.Others(primary) {
			testkit.Eventually(t, h.Name+" replicates", func() bool {
				time.Sleep(200 * time.Millisecond)
				out, _ := r.Client.Run(t.Context(), filepath.Join(bin, "psql"), "-XAt", "host=10.11.12.20 user=postgres password=change-me connect_timeout=2",
					"-c", "select application_name from pg_stat_replication where state = 'streaming'")
				return strings.Contains(out, h.Name)
			})
		}
		time.Sleep(2 * time.Second) // loop_wait: until etcd knows that too
	}

	primary := r.settle()
	awaitReplicas(primary)
	r.wantQuiet()
	replica := r.Others(primary)[0]
	r.must(services[replica].Stop())
	r.wantWarning("postgresql")
	r.must(services[replica].Restart())
	awaitReplicas(primary)
	candidate := r.Others(primary)[1]
	_, primary = r.measure("patronictl switchover", func(holder *Host) {
		r.run(holder, "patronictl", "-c", "config.yml", "switchover", "--candidate", candidate.Name, "--force")
	})
	if primary != candidate {
		t.Fatalf("%s has the VIP, and %s is the primary", primary, candidate)
	}
	awaitReplicas(primary)

	r.must(r.daemons[primary].Stop())
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if h := withVIP(t, r.Hosts, r.Floating); h != nil {
			t.Fatalf("%s has the VIP while vipd is stopped on the primary", h)
		}
	}
	r.must(r.daemons[primary].Restart())

	r.measure("host crashed", r.crash)
}

func TestRecipeNATGateway(t *testing.T) {
	r := newRecipe(t, "nat-gateway", "10.11.12.1", map[string]string{"sysctl": "procps"})
	provider := r.Balancer
	r.must(provider.IP("link add uplink type bridge", "link set uplink up", "address add 203.0.113.1/24 dev uplink", "address add 198.51.100.1/32 dev lo"))
	r.serveHTTP(provider, "198.51.100.1:80")
	for _, h := range r.Hosts {
		r.must(provider.IP(fmt.Sprintf("link add %s type veth peer name eth1 netns %s", h, h.ns.name), "link set "+h.Name+" master uplink up"))
		r.must(h.IP("link set eth1 up"))
		r.run(h, "sysctl", "-p", r.copyExample(h, "sysctl.conf"))
		r.run(h, "nft", "-f", r.copyExample(h, "nftables.conf"))
	}
	r.startCluster()
	r.must(r.Client.IP("route del 10.11.12.1/32", "route add 198.51.100.0/24 via 10.11.12.1"))
	r.startHTTPClient("198.51.100.1", "203.0.113.10")

	r.wantQuiet()
	old, _ := r.measure("vipd transfer", r.transfer)
	awaitRouting(t, old)
	old, _ = r.measure("vipd killed", func(holder *Host) { r.must(r.daemons[holder].Signal(unix.SIGKILL)) })
	awaitRouting(t, old)
	old, _ = r.measure("uplink lost", func(holder *Host) { r.must(provider.IP("link set " + holder.Name + " down")) })
	r.wantWarning("eth1")
	r.must(provider.IP("link set " + old.Name + " up"))
	r.measure("host crashed", func(holder *Host) {
		r.crash(holder)
		r.must(provider.IP("link set " + holder.Name + " nomaster"))
	})
}

func TestRecipeBGP(t *testing.T) {
	r := newRecipe(t, "bgp", "198.51.100.10", map[string]string{"bird": "bird2"})
	router := r.Balancer
	r.must(router.Within(func() error {
		for name, value := range map[string]string{"ip_forward": "1", "conf/all/send_redirects": "0", "conf/eth0/send_redirects": "0"} {
			if err := os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value), 0); err != nil {
				return err
			}
		}
		return nil
	}))
	startBIRD := func(h *Host, file string) *Daemon {
		return r.start(h, "bird", "bird", "-d", "-c", r.copyExample(h, file), "-s", "bird.ctl")
	}
	startBIRD(router, "router.conf")
	birds := map[*Host]*Daemon{}
	for _, h := range r.Hosts {
		birds[h] = startBIRD(h, "bird.conf")
		r.serveHTTP(h, ":80")
	}
	r.startCluster()
	r.startHTTPClient("198.51.100.10", "")
	// While it has two routes, the router prefers the lowest router ID. So a fault of vm1 is the worst case.
	worst := r.Hosts[0]
	measure := func(what string, fault func(*Host)) {
		t.Helper()
		if holder := r.settle(); holder != worst {
			r.types(t, holder, 0, "transfer", worst.Name)
		}
		_, next := r.measure(what, fault)
		testkit.Eventually(t, "the router has only the route to "+next.Name, func() bool {
			routes := r.run(router, "birdc", "-s", "bird.ctl", "show", "route")
			return strings.Count(routes, "via ") == 1 && strings.Contains(routes, "via "+next.Address.String())
		})
	}

	r.wantQuiet()
	measure("vipd transfer", r.transfer)
	measure("vipd killed, and restarted by systemd", func(holder *Host) { r.must(r.daemons[holder].Signal(unix.SIGKILL)) })
	measure("vipd killed, and not restarted", func(holder *Host) { r.daemons[holder].Kill() })
	r.must(r.daemons[worst].Restart())
	measure("BIRD killed", func(holder *Host) { birds[holder].Kill() })
	r.wantWarning("bgp")
	r.must(birds[worst].Restart())
	measure("host crashed", r.crash)
}
