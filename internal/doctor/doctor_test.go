//go:build integration

package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// An illness changes a host so that one thing would go wrong, and returns what repairs it.
type illness func(t *testing.T, h *Host) (repair func())

// illnesses has at least one illness for each check, by the name of the check and what is wrong.
func illnesses() map[string]illness {
	return map[string]illness{
		"daemon: does not run": func(_ *testing.T, h *Host) func() {
			h.statusErr = &control.Error{Message: "the daemon is not running", Advice: "`systemctl start vipd`"}
			return func() { h.statusErr = nil }
		},
		"daemon: warns": func(_ *testing.T, h *Host) func() {
			h.status.Diagnostics = []control.Diagnostic{diag.Uncoded("vm2 is silent")}
			return func() { h.status.Diagnostics = nil }
		},
		"configuration: a script can't be started": func(t *testing.T, h *Host) func() {
			script := testkit.Script(t, "#!/bin/bsh\n")
			h.cfg = load(t, "hooks: {notify: "+script+"}\n")
			return func() { write(t, script, "#!/bin/sh\n") }
		},
		"kernel: another program has bound the address": func(t *testing.T, _ *Host) func() {
			testkit.IP(t, "address", "add", "42.159.241.126/32", "dev", "eth0")
			return func() { testkit.IP(t, "address", "del", "42.159.241.126/32", "dev", "eth0") }
		},
		"kernel: the interface is down": func(t *testing.T, _ *Host) func() {
			testkit.IP(t, "link", "set", "eth0", "down")
			return func() { testkit.IP(t, "link", "set", "eth0", "up") }
		},
		"IPVS: a member is a real server": func(_ *testing.T, h *Host) func() {
			const table = "TCP  2A9FF17E:0050 rr\n  -> 0A0B0C05:0050 %s 1 0 0\n"
			return put(h, "proc/net/ip_vs", fmt.Sprintf(table, "Route"), fmt.Sprintf(table, "Masq"))
		},
		"ports: nobody listens": func(t *testing.T, h *Host) func() {
			return func() { listenThere(t, h.status.Cluster.Members[1].Address) }
		},
		"large packets: a switch drops them": func(t *testing.T, _ *Host) func() {
			testkit.IP(t, "link", "set", "eth0", "mtu", "9000") // the other end of the cable takes 1500
			return func() { testkit.IP(t, "link", "set", "eth0", "mtu", "1500") }
		},
		"firewall: the port of vipd is closed": func(t *testing.T, h *Host) func() {
			h.cfg = load(t, "drill: {probe: 80}\n")
			nft(t, "table inet filter { chain input { type filter hook input priority 0; policy drop; tcp dport 80 accept; }; }")
			h.testPorts = func(ctx context.Context, test control.PortTest) ([]control.PortResult, error) {
				results, err := vm2Connects(ctx, test)
				results[0].Outcomes[0] = "dropped"
				return results, err
			}
			return func() {
				h.testPorts = vm2Connects
			}
		},
		"firewall: the port of the relay is closed": func(t *testing.T, h *Host) func() {
			h.cfg, h.testPorts = load(t, "relay: true\ndrill: {probe: 80}\n"), vm2Connects
			nft(t, "table inet filter { chain input { type filter hook input priority 0; policy drop; tcp dport 7600 accept; }; }")
			return func() { h.status.VIP.RelaysTo = "10.11.12.5" }
		},
		"other programs: netplan gives the address to the host": func(_ *testing.T, h *Host) func() {
			const file = "etc/netplan/50.yaml"
			return put(h, file, "network:\n  ethernets:\n    eth0:\n      addresses: [42.159.241.126/32]\n", "network: {}\n")
		},
		"other programs: keepalived": func(_ *testing.T, h *Host) func() {
			h.hasKeepalived = true
			return func() { h.hasKeepalived = false }
		},
		"other programs: the agent of Google Cloud": func(_ *testing.T, h *Host) func() {
			put(h, "proc/4711/comm", "google_guest_ag\n", "")
			return put(h, "etc/default/instance_configs.cfg", "[Daemons]\n", "[NetworkInterfaces]\nip_forwarding = false\n")
		},
		"services: one needs the address at boot": func(_ *testing.T, h *Host) func() {
			put(h, "etc/systemd/system/multi-user.target.wants/nginx.service", "", "")
			put(h, "etc/nginx/sites-enabled/shop", "server {\n  listen 42.159.241.126:80;\n}\n", "")
			return put(h, "proc/sys/net/ipv4/ip_nonlocal_bind", "0\n", "1\n")
		},
		"services: a unit cannot run": func(t *testing.T, h *Host) func() {
			h.cfg = load(t, "services: [not-installed.service]\n")
			return func() { h.cfg = load(t, "") }
		},
		"witness: the store refuses this host": func(_ *testing.T, h *Host) func() {
			h.status.Cluster.Witness = &control.Witness{URL: "azure://example/vipd"}
			h.tryStore = func(context.Context, config.Witness) (store.Speed, error) {
				return store.Speed{}, hint.New("the store answers with status 403 Forbidden", "give the identity the role")
			}
			return func() { h.tryStore = slowStore(20 * time.Millisecond) }
		},
		"witness: the store is slow": func(t *testing.T, h *Host) func() {
			h.cfg = load(t, "witness: {url: azure://example/vipd}\n")
			h.tryStore = slowStore(time.Minute)
			return func() { h.tryStore = slowStore(time.Second) }
		},
		"networks on lo: the peers are among them": func(t *testing.T, _ *Host) func() {
			testkit.IP(t, "address", "add", "10.11.12.99/24", "dev", "lo")
			return func() { testkit.IP(t, "address", "del", "10.11.12.99/24", "dev", "lo") }
		},
		"networks on lo: the clients are among them": func(t *testing.T, _ *Host) func() {
			testkit.IP(t, "address", "add", "42.159.241.4/24", "dev", "eth0")
			testkit.IP(t, "address", "add", "42.159.241.99/24", "dev", "lo")
			return func() { testkit.IP(t, "address", "del", "42.159.241.99/24", "dev", "lo") }
		},
		"source check: clients behind a router": clientsBehindARouter,
		"ARP: a load balancer in the same network": func(t *testing.T, h *Host) func() {
			h.cfg.VIP.Addresses[0].Interface = "lo"
			return func() { write(t, "/proc/sys/net/ipv4/conf/all/arp_ignore", "1") }
		},
		"probe: nobody asks": func(_ *testing.T, h *Host) func() {
			h.status.Probe = control.Probe{Listen: "10.11.12.4:761", Probers: []control.Prober{{Address: "10.11.12.4", Last: h.status.Time}}}
			return func() {
				h.status.Probe.Probers = append(h.status.Probe.Probers, control.Prober{Address: "168.63.129.16", Last: h.status.Time.Add(-time.Second)})
			}
		},
		"monitoring: the certificate is missing": func(t *testing.T, h *Host) func() {
			h.cfg = load(t, "admin: {listen: 127.0.0.1:7610, tls: {certificate: /absent/admin.pem, key: /absent/admin.key}}\n")
			return func() { h.cfg = load(t, "admin: {listen: 127.0.0.1:7610}\n") }
		},
		"disk: triples the time of a failover": func(t *testing.T, h *Host) func() {
			h.status.Cluster.Detect = control.Millis(100 * time.Millisecond)
			h.dataDir.Run = func(context.Context) []hostreport.Problem {
				_ = h.dataDir.Timer.Measure(func() error { time.Sleep(100 * time.Millisecond); return nil })
				return nil
			}
			return func() { h.status.Cluster.Detect = control.Millis(time.Minute) }
		},
		"clock: no time service": func(_ *testing.T, h *Host) func() {
			h.clock = func() (int32, error) { return unix.STA_UNSYNC, nil }
			return func() { h.clock = func() (int32, error) { return 0, nil } }
		},
		"fencing: the device refuses the password": func(t *testing.T, h *Host) func() {
			agent := testkit.Script(t, "#!/bin/sh\necho 'Unable to log in'\nexit 1\n")
			h.cfg = load(t, "fencing: {agent: "+agent+", targets: {vm1: {plug: 1}, vm2: {plug: 2}}}\n")
			return func() { write(t, agent, "#!/bin/sh\n") }
		},
		"heartbeats: the way is interrupted": interrupted,
	}
}

func TestEachCheckFindsWhatWouldGoWrongAndNothingElse(t *testing.T) {
	tier.CI(t)
	all := illnesses()
	for _, c := range checks() {
		shown := false
		for name, ill := range all {
			if !strings.HasPrefix(name, c.name+": ") {
				continue
			}
			shown = true
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				h := wellHost(t)
				repair := ill(t, h)
				found, err := c.run(t.Context(), h)
				if err != nil || len(found) == 0 { // on a busy machine the heartbeats show more
					t.Fatalf("found %+v, %v", found, err)
				}
				for _, text := range []string{found[0].What, found[0].Why, found[0].Remedy} {
					if text == "" || strings.Contains(text, "\n") {
						t.Errorf("not a line: %q in %+v", text, found[0])
					}
				}
				t.Logf("%s\nwhy: %s\ndo: %s", found[0].What, found[0].Why, found[0].Remedy)
				repair()
				if found, err := c.run(t.Context(), h); err != nil || len(found) > 0 {
					t.Errorf("repaired, and still found %+v, %v", found, err)
				}
			})
		}
		if !shown {
			t.Errorf("no illness shows the check %q failing", c.name)
		}
	}
}

// vm2Connects stands in for a daemon whose peer gets through to all TCP ports.
func vm2Connects(_ context.Context, test control.PortTest) ([]control.PortResult, error) {
	return []control.PortResult{{Member: "vm2", Outcomes: slices.Repeat([]string{"connected"}, len(test.Targets))}}, nil
}

// slowStore is a store with writes of that length.
func slowStore(write time.Duration) func(context.Context, config.Witness) (store.Speed, error) {
	return func(context.Context, config.Witness) (store.Speed, error) {
		return store.Speed{Read: write, Write: write, SlowestWrite: write}, nil
	}
}

// neighbour is the name of the network namespace of vm2.
func neighbour() string { return fmt.Sprintf("vipd-doctor-%d", unix.Gettid()) }

// wellHost returns vm1 of two hosts, in a network of its own. vm2 is at the other end of its cable.
func wellHost(t *testing.T) *Host {
	t.Helper()
	testkit.OwnNetwork(t)
	vm2 := neighbour()
	testkit.IP(t, "netns", "add", vm2)
	t.Cleanup(func() { testkit.IP(t, "netns", "del", vm2) })
	testkit.IP(t, "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", vm2)
	testkit.IP(t, "address", "add", "10.11.12.4/24", "dev", "eth0")
	testkit.IP(t, "link", "set", "eth0", "up")
	testkit.IP(t, "-n", vm2, "address", "add", "10.11.12.5/24", "dev", "eth0")
	testkit.IP(t, "-n", vm2, "link", "set", "eth0", "up")
	if out, err := runHere(t.Context(), "ping", "-c1", "-i0.1", "-w10", "10.11.12.5"); err != nil {
		t.Fatalf("vm2 does not answer: %v: %s", err, out)
	}
	floating := []string{"42.159.241.126/32"}
	return &Host{
		listeners: netstate.Listeners, dataDir: hostreport.DataDir("vm1", t.TempDir()),
		cfg: load(t, ""), watch: 100 * time.Millisecond, files: tree{}, run: runHere, clock: func() (int32, error) { return 0, nil },
		status: control.Status{
			Time: time.Now(), Node: control.Node{Name: "vm1", Uptime: control.Millis(time.Hour)}, VIP: control.VIP{Addresses: floating},
			Cluster: control.Cluster{ID: "3f9c2b7e", Detect: control.Millis(time.Minute), Members: []control.Member{
				{Name: "vm1", Address: "10.11.12.4:7600", Self: true, Addresses: floating},
				{Name: "vm2", Address: "10.11.12.5:7600", Addresses: floating},
			}},
		},
	}
}

// load returns the configuration of vm1, with more lines.
func load(t *testing.T, more string) *config.Config {
	t.Helper()
	dir, err := os.MkdirTemp("", "doctor") // sockets have short paths
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Mkdir(dir+"/data", 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, dir+"/vipd.yaml", "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [42.159.241.126]}\n"+
		"data_dir: "+dir+"/data\nsocket: "+dir+"/vipd.sock\n"+more)
	cfg, err := config.Load(dir + "/vipd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// runHere runs a program in the network of this thread.
func runHere(ctx context.Context, argv ...string) (string, error) {
	out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).CombinedOutput()
	return string(out), err
}

func nft(t *testing.T, rules string) {
	t.Helper()
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s (package nftables)", err, out)
	}
}

// listenThere listens on vm2. The socket stays in the namespace of the thread that has made it.
func listenThere(t *testing.T, address string) {
	t.Helper()
	vm2, listening := neighbour(), make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with this function
		space, err := os.Open("/run/netns/" + vm2)
		if err == nil {
			err = unix.Setns(int(space.Fd()), unix.CLONE_NEWNET)
		}
		if err == nil {
			var l net.Listener
			if l, err = net.Listen("tcp", address); err == nil {
				t.Cleanup(func() { _ = l.Close() })
			}
		}
		listening <- err
	}()
	if err := <-listening; err != nil {
		t.Fatal(err)
	}
}

// clientsBehindARouter sends a packet from a host that is not in the network of eth0, while the
// default route leaves on another link.
func clientsBehindARouter(t *testing.T, _ *Host) func() {
	testkit.IP(t, "link", "add", "eth1", "type", "veth", "peer", "name", "router")
	testkit.IP(t, "address", "add", "10.99.0.1/24", "dev", "eth1")
	testkit.IP(t, "link", "set", "eth1", "up")
	testkit.IP(t, "link", "set", "router", "up")
	testkit.IP(t, "route", "add", "default", "via", "10.99.0.2")
	write(t, "/proc/sys/net/ipv4/conf/all/rp_filter", "0")
	write(t, "/proc/sys/net/ipv4/conf/eth0/rp_filter", "1")
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		t.Fatal(err)
	}
	vm2 := neighbour()
	testkit.IP(t, "-n", vm2, "address", "add", "198.51.100.1/32", "dev", "eth0")
	testkit.IP(t, "-n", vm2, "neigh", "replace", "10.11.12.4", "lladdr", eth0.HardwareAddr.String(), "dev", "eth0")
	_ = exec.Command("ip", "netns", "exec", vm2, "ping", "-c1", "-W1", "-I", "198.51.100.1", "10.11.12.4").Run() // gets no answer
	return func() { write(t, "/proc/sys/net/ipv4/conf/all/rp_filter", "2") }
}

// interrupted lets vm2 ignore echo requests for longer than a lease, again and again, so that the
// watch sees an interruption whenever it begins.
func interrupted(t *testing.T, h *Host) func() {
	usual := h.watch
	h.watch, h.status.Cluster.Detect = 3*time.Second, control.Millis(400*time.Millisecond)
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	vm2, over := neighbour(), make(chan error, 1)
	answer := func(ignore string) error {
		return exec.Command("ip", "netns", "exec", vm2, "sh", "-c", "echo "+ignore+" >/proc/sys/net/ipv4/icmp_echo_ignore_all").Run()
	}
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			time.Sleep(200 * time.Millisecond)
			err = answer("1")
			time.Sleep(600 * time.Millisecond)
			err = errors.Join(err, answer("0"))
		}
		over <- err
	}()
	return func() {
		cancel()
		if err := <-over; err != nil {
			t.Fatal(err)
		}
		h.watch, h.status.Cluster.Detect = usual, control.Millis(time.Minute)
	}
}

// Files that belong to the user vipd are right where this user runs the daemon, and root types the
// command.
func TestFilesAreNotJudgedForRootWhereAnotherUserRunsVipd(t *testing.T) {
	h := wellHost(t)
	write(t, h.cfg.Socket, "")
	if err := errors.Join(os.Chown(h.cfg.Socket, 65534, 0), os.Chown(h.cfg.DataDir, 65534, 0)); err != nil {
		t.Fatal(err)
	}
	found, err := configuration(t.Context(), h)
	if len(found) > 0 || err == nil || !strings.Contains(err.Error(), "sudo -u nobody vipd check") {
		t.Errorf("found %+v, %v", found, err)
	}
}

func TestCheckOfTheKernelLeavesTheUnitsToThatOfTheServices(t *testing.T) {
	h := wellHost(t)
	illnesses()["services: a unit cannot run"](t, h)
	if found, err := kernel(t.Context(), h); len(found) > 0 || err != nil {
		t.Errorf("found %+v, %v", found, err)
	}
}
