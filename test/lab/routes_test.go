//go:build integration

package lab

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
)

// withVIP returns the first of the hosts that has the address, or nil.
func withVIP(t *testing.T, hosts []*Host, vip netip.Addr) *Host {
	t.Helper()
	for _, h := range hosts {
		var addrs []net.Addr
		if err := h.Within(func() (err error) { addrs, err = net.InterfaceAddrs(); return err }); err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(addrs, func(a net.Addr) bool { return strings.HasPrefix(a.String(), vip.String()+"/") }) {
			return h
		}
	}
	return nil
}

// awaitVIP waits until one of the hosts has the address, and returns that host.
func awaitVIP(t *testing.T, hosts []*Host, vip netip.Addr) (holder *Host) {
	t.Helper()
	if err := WaitFor(long, func() (bool, error) { holder = withVIP(t, hosts, vip); return holder != nil, nil }); err != nil {
		t.Fatalf("waiting for %s on one of %v: %v", vip, hosts, err)
	}
	return holder
}

// awaitRouting waits until a host has exactly one route or rule of vipd for each text, which contains that text.
func awaitRouting(t *testing.T, h *Host, want ...string) {
	t.Helper()
	var got string
	err := WaitFor(long, func() (_ bool, err error) {
		got, err = h.Run(t.Context(), "sh", "-c", "{ ip route show table all; ip -4 rule; ip -6 rule; } | sed -n '/proto 118/p'")
		return strings.Count(got, "\n") == len(want) && !slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(got, text) }), err
	})
	if err != nil {
		t.Fatalf("%s: %v; want %q, got:\n%s", h, err, want, got)
	}
}

// files is three hosts whose configuration a test writes itself. Each has an interface eth1 without an address.
type files struct {
	*session
	t *testing.T
}

func newFiles(t *testing.T, text func(*Host) string) files {
	t.Helper()
	f := files{&session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}, t}
	for _, h := range f.Hosts {
		if err := h.IP("link add eth1 type veth peer name peer1", "link set peer1 up", "link set eth1 up"); err != nil {
			t.Fatal(err)
		}
		f.starts(t, h, func() (*Daemon, error) {
			return h.StartImported(vipdOf(t), fmt.Sprintf("node:\n  address: %s\ndetect: %v\n%s\n", h.Address, detect, text(h)))
		})
	}
	if err := f.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f
}

// edit replaces text in the file of a host.
func (f files) edit(h *Host, oldNew ...string) {
	f.t.Helper()
	if _, err := h.WriteFile("vipd.yaml", strings.NewReplacer(oldNew...).Replace(testkit.Read(f.t, filepath.Join(h.Dir, "vipd.yaml"))), 0o644); err != nil {
		f.t.Fatal(err)
	}
}

// holderOf waits until a group has a holder and all hosts vote in it.
func (f files) holderOf(args ...string) *Host {
	f.t.Helper()
	return f.Host(allVote(f.t, f.Lab, args...).Holder.Name)
}

func TestRoutesFollowTheVIP(t *testing.T) {
	t.Parallel()
	const web = `groups:
  web:
    vip:
      interface: eth1
      addresses: [203.0.113.10/24, "2001:db8::10/64"]
      routes:
        - default via 203.0.113.1 src 203.0.113.10 table 100
        - default via 2001:db8::1 src 2001:db8::10 table 100
        - blackhole 10.1.0.0/16
      rules: [from 203.0.113.10 table 100]
`
	f := newFiles(t, func(*Host) string { return "vip: {interface: eth0, addresses: [42.159.241.126]}\n" + web })
	want := []string{"src 203.0.113.10", "src 2001:db8::10", "blackhole 10.1.0.0/16", "from 203.0.113.10 lookup 100"}
	first := f.holderOf("-g", "web")
	second := f.Others(first)[0]
	awaitRouting(t, first, want...)
	awaitRouting(t, second)
	if text := f.types(t, first, 0, "status", "-g", "web"); !strings.Contains(text, "blackhole 10.1.0.0/16: installed") {
		t.Errorf("the status lacks a route:\n%s", text)
	}

	if err := first.IP("address flush dev eth1 scope global", "route del 10.1.0.0/16", "rule del priority 16384"); err != nil {
		t.Fatal(err)
	}
	awaitRouting(t, first, want...)

	f.edit(first, "blackhole 10.1.0.0/16", "10.1.0.0/16 via 198.51.100.1")
	if r, err := first.Vipd(t.Context(), "reload"); err != nil || r.Code != control.CodeUsage || !strings.Contains(r.Stderr, "the gateway must be in the subnet") {
		t.Errorf("a reload with an unreachable gateway: %+v, %v", r, err)
	}
	awaitRouting(t, first, want...)
	f.edit(first, "10.1.0.0/16 via 198.51.100.1", "blackhole 10.2.0.0/16")
	f.types(t, first, 0, "reload")
	awaitRouting(t, first, want[0], want[1], "blackhole 10.2.0.0/16", want[3])

	f.types(t, first, 0, "transfer", "-g", "web", second.Name)
	awaitRouting(t, first)
	awaitRouting(t, second, want...)

	// The VIP is the only IPv4 address of eth1, so the kernel flushes the interface's routes if it is unbound first.
	if err := second.IP("route add 10.8.0.0/16 via 203.0.113.1", "route add 10.9.0.0/16 via 203.0.113.1 src 203.0.113.10"); err != nil {
		t.Fatal(err)
	}
	f.edit(second, "203.0.113.10", "203.0.113.11")
	r, err := second.Vipd(t.Context(), "reload")
	if said := r.Stdout + r.Stderr; err != nil || r.Code != 0 || !strings.Contains(said, "10.9.0.0/16") || strings.Contains(said, "10.8.0.0/16") {
		t.Errorf("the reload should report the operator's route with the old source, and no other: %+v, %v", r, err)
	}
	if routes, err := second.Run(t.Context(), "ip", "route"); !strings.Contains(routes, "10.8.0.0/16") {
		t.Errorf("the operator's route is lost: %v\n%s", err, routes)
	}
	awaitRouting(t, second, "src 203.0.113.11", want[1], want[2], "from 203.0.113.11 lookup 100")

	f.daemons[second].Kill()
	f.edit(second, "203.0.113.11", "203.0.113.10")
	f.edit(second, web, "")
	if err := f.daemons[second].Restart(); err != nil {
		t.Fatal(err)
	}
	awaitRouting(t, second)
}

func TestAGroupWithoutAnAddressGivesHooksGrowingTerms(t *testing.T) {
	t.Parallel()
	f := newFiles(t, func(h *Host) string {
		return fmt.Sprintf(`vip: {addresses: none, routes: [10.1.0.0/16 dev eth1]}
hooks: {master: [/bin/sh, -c, "echo $VIPD_TERM >>%s/terms"]}
groups: {cron: {vip: {addresses: none}}}`, h.lab.Dir)
	})
	var last int
	awaitNewTerm := func() {
		t.Helper()
		before := last
		testkit.Eventually(t, "a MASTER hook runs in a later term", func() bool {
			text, _ := os.ReadFile(filepath.Join(f.Dir, "terms"))
			last = 0
			for word := range strings.FieldsSeq(string(text)) {
				term, err := strconv.Atoi(word)
				if err != nil || term < last {
					t.Fatalf("the terms do not grow: %q", text)
				}
				last = term
			}
			return last > before
		})
	}
	f.holderOf("-g", "cron")
	first := f.holderOf()
	awaitNewTerm()
	awaitRouting(t, first, "10.1.0.0/16")
	f.everyPluginSays(t, 0, "groups=2 unheld=0")
	for _, step := range []struct {
		link, says string
		code       int
	}{{"down", "eth1 has no carrier", 1}, {"up", "VIPD OK", 0}} {
		if err := f.Others(first)[1].IP("link set peer1 " + step.link); err != nil {
			t.Fatal(err)
		}
		f.everyPluginSays(t, step.code, step.says)
	}

	second := f.Others(first)[0]
	f.types(t, first, 0, "transfer", "-g", "vipd", second.Name)
	awaitNewTerm()
	awaitRouting(t, first)

	f.edit(second, "{addresses: none, routes", "{interface: eth0, addresses: [42.159.241.126], routes")
	f.types(t, second, 0, "reload")
	if withVIP(t, f.Hosts, f.Floating) != second {
		t.Errorf("%s has not bound the group's first address in the reload", second)
	}
	f.everyPluginSays(t, 1, "have different VIPs")
	if _, err := f.Client.Run(t.Context(), "sh", "-c", fmt.Sprintf("ip route replace %[1]s dev eth0 && ping -c 1 -i 0.2 -w 30 %[1]s", f.Floating)); err != nil {
		t.Error(err)
	}

	f.daemons[second].Kill()
	awaitNewTerm()
}

func TestTheVIPFollowsAnExclusiveCheck(t *testing.T) {
	t.Parallel()
	f := newFiles(t, func(h *Host) string {
		return fmt.Sprintf(`vip: {interface: eth0, addresses: [42.159.241.126]}
hooks: {notify: [/bin/sh, -c, "echo $VIPD_STATE >>%[1]s/states"]}
checks:
  - {name: primary, exclusive: true, file: %[1]s/primary, interval: 100ms, timeout: 10s}
  - {name: disk, file: {path: %[1]s/broken, absent: true}, interval: 100ms, timeout: 10s}`, h.Dir)
	})
	touch := func(h *Host, name string) string {
		path, err := h.WriteFile(name, "", 0o644)
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, primary := range []*Host{f.Hosts[2], f.Hosts[1]} {
		f.everyPluginSays(t, 2, "")
		time.Sleep(300 * time.Millisecond)
		if h := withVIP(t, f.Hosts, f.Floating); h != nil {
			t.Fatalf("%s has the VIP although no host is the primary", h)
		}
		file := touch(primary, "primary")
		f.everyPluginSays(t, 0, primary.Name)
		awaitVIP(t, []*Host{primary}, f.Floating)
		if primary == f.Hosts[2] {
			os.Remove(file)
		}
	}
	replica := f.Hosts[0]
	if states := testkit.Read(t, filepath.Join(replica.Dir, "states")); states != "BACKUP\n" {
		t.Errorf("the hook of a replica got %q, want only BACKUP", states)
	}
	touch(replica, "broken")
	f.everyPluginSays(t, 1, "disk")
}
