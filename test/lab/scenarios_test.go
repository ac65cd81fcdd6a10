//go:build integration

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// groupScenarios is the table of what must work for every group. Each begins on a healthy cluster in which one host
// holds both groups, and must leave the cluster healthy.
var groupScenarios = []struct {
	name     string
	run      func(c *testbed, t *testing.T, holder, standby *Host)
	hostWide bool // it affects all groups of the holder
}{
	{name: "transfer", run: (*testbed).transfer},
	{name: "pause", run: (*testbed).pause},
	{name: "freeze", run: (*testbed).freeze},
	{name: "failed check", run: (*testbed).failCheck},
	{name: "reload", run: (*testbed).reload},
	{name: "stop drill", run: (*testbed).stopDrill},
	{name: "restart", run: (*testbed).restart, hostWide: true},
	{name: "crash", run: (*testbed).crash, hostWide: true},
}

// TestScenarios runs the table for the default group and a named group, with three hosts and with two hosts and
// a witness. A scenario aimed at one group must not affect the other.
func TestScenarios(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		hosts  int
		target int
	}{
		{"default group, witness", 2, 0},
		{"named group, witness", 2, 1},
		{"default group, three hosts", 3, 0},
		{"named group, three hosts", 3, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			newTestbed(t, tc.hosts, tc.target).runScenarios(t)
		})
	}
}

// testbed is a cluster with the default group and a named group, of which one is the target of the scenarios.
type testbed struct {
	*session
	groups            []*labGroup // the default group first
	target, bystander *labGroup
}

// labGroup is a group with a prober for its VIP.
type labGroup struct {
	name   string // as -g takes it
	vips   []netip.Addr
	prober *Prober
}

func newTestbed(t *testing.T, hosts, target int) *testbed {
	t.Helper()
	binary := vipdOf(t)
	c := &testbed{session: &session{Lab: newTestLab(t, Config{Hosts: hosts}), daemons: map[*Host]*Daemon{}}}
	for i, name := range []string{"vipd", "web"} {
		c.groups = append(c.groups, &labGroup{name, []netip.Addr{GroupAddress(i)}, c.probe(t, GroupAddress(i))})
	}
	c.target, c.bystander = c.groups[target], c.groups[1-target]
	for _, h := range c.Hosts {
		for _, g := range c.groups {
			g.installScripts(t, h)
		}
		c.daemons[h] = started(t, h, func() (*Daemon, error) { return h.serve(VipdConfig{Binary: binary}, c.file(t, h)) })
	}
	must(t, c.FormCluster(t.Context()))
	if hosts == 2 {
		store, err := c.StartStore(5 * time.Millisecond)
		must(t, err)
		must(t, c.AddWitness(t.Context(), store))
	}
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *testbed) probe(t *testing.T, vip netip.Addr) *Prober {
	t.Helper()
	p, err := c.StartProberFor(vip, 10*time.Millisecond)
	must(t, err)
	return p
}

// file returns the configuration of a host.
func (c *testbed) file(t *testing.T, h *Host) string {
	t.Helper()
	credentials, err := h.UseStore()
	must(t, err)
	text := fmt.Sprintf("node: {name: %s, address: %s}\ndetect: %v\ndata_dir: %[4]s/vipd\nsocket: %[4]s/vipd.sock\n%s\n",
		h.Name, h.Address, detect, h.Dir, credentials)
	return text + c.groups[0].keys(h, "") + "groups:\n  web:\n" + c.groups[1].keys(h, "    ")
}

// installScripts writes a hook that logs each call, and a check that fails while a file exists.
func (g *labGroup) installScripts(t *testing.T, h *Host) {
	t.Helper()
	_, err := h.WriteFile(g.name+"-notify.sh", fmt.Sprintf("#!/bin/sh\necho \"$*\" >>%s/%s-notify.log\n", h.Dir, g.name), 0o755)
	must(t, err)
	_, err = h.WriteFile(g.name+"-check.sh", fmt.Sprintf("#!/bin/sh\ntest ! -e %s\n", g.failureFile(h)), 0o755)
	must(t, err)
}

// keys returns the group's part of the configuration.
func (g *labGroup) keys(h *Host, indent string) string {
	var vips []string
	for _, a := range g.vips {
		vips = append(vips, a.String()+"/32")
	}
	return fmt.Sprintf(`%[1]svip: {interface: eth0, addresses: [%[2]s]}
%[1]shooks: {notify: %[3]s-notify.sh}
%[1]schecks: [{name: app, script: %[3]s-check.sh, interval: 1s, timeout: 30s, fall: 1, rise: 1}]
`, indent, strings.Join(vips, ", "), filepath.Join(h.Dir, g.name))
}

func (g *labGroup) failureFile(h *Host) string { return filepath.Join(h.Dir, g.name+"-fails") }

func (g *labGroup) hookCalls(t *testing.T, h *Host) string {
	t.Helper()
	calls, err := h.readFile(g.name + "-notify.log")
	must(t, err)
	return calls
}

// awaitHolder waits until one wanted host alone answers for the VIP. A nil wanted accepts any host.
func (g *labGroup) awaitHolder(t *testing.T, wanted func(*Host) bool) *Host {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	h, err := g.prober.Settled(ctx, 100*time.Millisecond, wanted)
	if err != nil {
		t.Fatalf("group %s: %v", g.name, err)
	}
	return h
}

func only(h *Host) func(*Host) bool { return func(other *Host) bool { return other == h } }

func anyBut(h *Host) func(*Host) bool { return func(other *Host) bool { return other != h } }

func (c *testbed) runScenarios(t *testing.T) {
	t.Helper()
	c.awaitHealthy(t)
	for _, s := range groupScenarios {
		ok := t.Run(s.name, func(t *testing.T) {
			holder := c.bystander.awaitHolder(t, nil)
			if c.target.awaitHolder(t, nil) != holder {
				c.command(t, holder, 0, "transfer", holder.Name)
				c.target.awaitHolder(t, only(holder))
			}
			before := c.bystanderState(t)
			s.run(c, t, holder, c.Others(holder)[0])
			c.awaitHealthy(t)
			if !s.hostWide {
				c.wantBystander(t, before)
			}
		})
		if !ok {
			break
		}
	}
	for _, g := range c.groups {
		if all := g.prober.Timeline(0); all.Overlap() != 0 {
			t.Errorf("two hosts answered for group %s: %v", g.name, all.Overlaps())
		}
	}
}

// command runs a vipd command for the target group.
func (c *testbed) command(t *testing.T, h *Host, code int, args ...string) {
	t.Helper()
	c.types(t, h, code, append(args, "-g", c.target.name)...)
}

// awaitHealthy waits until no host warns of anything.
func (c *testbed) awaitHealthy(t *testing.T) {
	t.Helper()
	for _, h := range c.Hosts {
		var s control.Status
		var last error
		err := WaitFor(long, func() (bool, error) {
			s, last = h.Status(t.Context())
			return last == nil && len(s.Groups) == 1 && len(s.AllWarnings()) == 0, nil
		})
		if err != nil {
			t.Fatalf("%s warns of %q: %v", h, s.AllWarnings(), last)
		}
	}
}

// bystanderState describes the other group on each host: its lease, its orders, its VIPs and its hook calls.
func (c *testbed) bystanderState(t *testing.T) (state []string) {
	t.Helper()
	for _, h := range c.Hosts {
		s, err := h.Status(t.Context(), "-g", c.bystander.name)
		must(t, err)
		state = append(state, fmt.Sprintf("%s: holds %t in term %d, paused %t, frozen %t, %v, hooks %q",
			h, s.Lease.Held, s.Lease.Term, s.Node.Paused, s.Cluster.Frozen != nil, s.VIP.Addresses, c.bystander.hookCalls(t, h)))
	}
	return state
}

func (c *testbed) wantBystander(t *testing.T, before []string) {
	t.Helper()
	if now := c.bystanderState(t); !slices.Equal(now, before) {
		t.Errorf("group %s is affected; before:\n%s\nnow:\n%s", c.bystander.name, strings.Join(before, "\n"), strings.Join(now, "\n"))
	}
}

func (c *testbed) transfer(t *testing.T, _, standby *Host) {
	c.command(t, standby, 0, "transfer", standby.Name)
	c.target.awaitHolder(t, only(standby))
}

func (c *testbed) pause(t *testing.T, holder, _ *Host) {
	before := c.bystanderState(t)
	c.command(t, holder, 0, "pause")
	c.target.awaitHolder(t, anyBut(holder))
	c.wantBystander(t, before)
	c.command(t, holder, 0, "resume")
}

func (c *testbed) freeze(t *testing.T, holder, standby *Host) {
	before := c.bystanderState(t)
	c.command(t, standby, 0, "freeze")
	c.command(t, holder, 1, "transfer")
	c.target.awaitHolder(t, only(holder))
	c.wantBystander(t, before)
	c.command(t, standby, 0, "thaw")
}

func (c *testbed) failCheck(t *testing.T, holder, _ *Host) {
	must(t, os.WriteFile(c.target.failureFile(holder), nil, 0o600))
	c.target.awaitHolder(t, anyBut(holder))
	must(t, os.Remove(c.target.failureFile(holder)))
}

// reload adds a VIP to the target.
func (c *testbed) reload(t *testing.T, holder, _ *Host) {
	added := &labGroup{name: c.target.name, prober: c.probe(t, GroupAddress(2))}
	c.target.vips = append(c.target.vips, GroupAddress(2))
	for _, h := range append(c.Others(holder), holder) {
		_, err := h.WriteFile("vipd.yaml", c.file(t, h), 0o644)
		must(t, err)
		c.types(t, h, 0, "reload")
	}
	added.awaitHolder(t, only(holder))
}

func (c *testbed) stopDrill(t *testing.T, holder, _ *Host) {
	before := c.target.hookCalls(t, holder)
	c.command(t, holder, 0, "drill", "stop")
	c.target.awaitHolder(t, anyBut(holder))
	if calls := strings.TrimPrefix(c.target.hookCalls(t, holder), before); !strings.Contains(calls, "STOP") {
		t.Errorf("the hook of the holder got %q", calls)
	}
}

func (c *testbed) restart(t *testing.T, holder, _ *Host) {
	must(t, c.daemons[holder].Restart())
	c.awaitFailover(t, holder)
}

func (c *testbed) crash(t *testing.T, holder, _ *Host) {
	must(t, holder.Crash())
	c.awaitFailover(t, holder)
	must(t, holder.Heal())
}

func (c *testbed) awaitFailover(t *testing.T, from *Host) {
	t.Helper()
	for _, g := range c.groups {
		g.awaitHolder(t, anyBut(from))
	}
}
