package simulate

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
	"github.com/vipd/vipd/vip"
)

// The addresses of the tests in this file: outside is that of the cluster, and inside that of group web at first.
const outside, inside, another = "42.159.241.126", "42.159.241.127", "42.159.241.128"

// inGroups runs test in a cluster whose hosts have the group web.
func inGroups(t *testing.T, hosts int, test func(t *testing.T, w *world)) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: hosts, Detect: time.Second, Groups: true})
		defer func() {
			w.stop()
			time.Sleep(time.Minute)
		}()
		w.group.allMayHold()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		for w.serving(true) == nil || w.group.serving(true) == nil {
			time.Sleep(time.Second)
		}
		if test(t, w); t.Failed() {
			t.Log(w.timeline)
		}
	})
}

// A cluster of three survives the loss of a host as soon as the third host has joined. So must its groups.
func TestAllVoteInAGroupAsSoonAsTheyHaveJoined(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: 100 * time.Millisecond, Groups: true})
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		if d := w.hosts[0].groupSession(); !allVote(d.node.Status(), 3) {
			t.Errorf("the members are %+v", d.node.Status().Members)
		}
		w.stop()
		time.Sleep(time.Minute)
	})
}

// allMayHold writes the group into the files of all hosts.
func (w *world) allMayHold() {
	for _, h := range w.hosts {
		h.settings.Node.Witness = false
	}
}

// writes has an operator write other addresses into the file, by group. A group without addresses goes.
func (h *host) writes(addresses map[string][]string) {
	h.rewrites(func(c *config.Config) {
		var groups []*config.Config
		for _, part := range c.All() {
			part.VIP.Addresses = nil
			for _, a := range addresses[part.Group] {
				part.VIP.Addresses = append(part.VIP.Addresses, vip.Address{Prefix: netip.MustParsePrefix(a + "/32"), Interface: "eth0"})
			}
			if part.Group != "" && len(part.VIP.Addresses) > 0 {
				groups = append(groups, part)
			}
		}
		c.Groups = groups
	})
}

// rewrites has an operator change the file.
func (h *host) rewrites(change func(*config.Config)) { h.edit.Store(&change) }

// reloads reloads the daemon.
func (h *host) reloads(t *testing.T) {
	t.Helper()
	if _, err := h.world.daemonOf(h).operators.Reload(t.Context(), control.Reload{}); err != nil {
		t.Fatalf("%s: %v: %s", h.name, err, control.ErrorOf(err).Details)
	}
}

// notifying returns which notify script of a daemon runs, and whether the last one has failed.
func (d *vipd) notifying() (state string, failed bool) {
	d.host.world.mu.Lock()
	defer d.host.world.mu.Unlock()
	return d.script.running, d.script.failed
}

// has waits until the host has exactly these addresses for a group, and may bind them. A group without addresses
// becomes dormant after a while.
func (h *host) has(t *testing.T, group string, addresses ...string) {
	t.Helper()
	in := h
	if group != "" {
		in = h.group
	}
	var own []string
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		cluster, part := h.world.daemonOf(h), in.world.daemonOf(in)
		if len(addresses) == 0 && part == nil {
			return
		}
		if cluster == nil || !cluster.ready.Load() || part == nil || !part.ready.Load() {
			continue
		}
		own = nil
		for _, a := range part.settings.Load().VIP.Addresses {
			own = append(own, a.Prefix.Addr().String())
		}
		if slices.Equal(own, addresses) && cluster.node.Claims.Granted(group, addresses) == nil {
			return
		}
	}
	t.Errorf("group %q has %v, and not %v: %v", group, own, addresses, h.world.daemonOf(h).node.Claims.Granted(group, addresses))
}

// The disk is slow, so the group begins while the file changes.
func TestAGroupThatBeginsDuringAReloadHasTheLatestConfiguration(t *testing.T) {
	inGroups(t, 1, func(t *testing.T, w *world) {
		h := w.hosts[0]
		w.daemonOf(h).kill("is killed", false)
		h.group.disk.set(diskFaults{delay: 10 * time.Second})
		h.boot()
		for d := w.daemonOf(h); !d.ready.Load(); {
			time.Sleep(time.Millisecond)
		}
		if w.group.daemonOf(h.group) != nil && w.group.daemonOf(h.group).ready.Load() {
			t.Fatal("the group has begun already")
		}
		h.writes(map[string][]string{"": {outside}, "web": {another}})
		h.reloads(t)
		h.group.disk.set(diskFaults{})
		h.has(t, "web", another)
	})
}

// A group goes from the file, and its only address moves to the default group. The host holds both.
func TestAHolderMovesAnAddressOutOfAGroupWithOneReload(t *testing.T) {
	inGroups(t, 1, func(t *testing.T, w *world) {
		h := w.hosts[0]
		h.writes(map[string][]string{"": {outside, inside}})
		h.reloads(t)
		h.has(t, "", outside, inside)
		h.has(t, "web")
	})
}

func TestTwoGroupsExchangeTheirAddressesWithOneReload(t *testing.T) {
	inGroups(t, 1, func(t *testing.T, w *world) {
		h := w.hosts[0]
		h.writes(map[string][]string{"": {inside}, "web": {outside}})
		h.reloads(t)
		h.has(t, "", inside)
		h.has(t, "web", outside)
	})
}

// A group has left the file, and its service takes some seconds to stop. Then the file changes again.
func TestAReloadWhileAGroupLetsGo(t *testing.T) {
	gone := map[string][]string{"": {outside}}
	for name, then := range map[string][]map[string][]string{
		"something else changes":               {{"": {outside, another}}},
		"the group comes back":                 {{"": {outside}, "web": {inside}}},
		"the group comes back, and goes again": {{"": {outside}, "web": {inside}}, gone},
		"it comes back with another address":   {{"": {outside}, "web": {another}}},
		"its address moves":                    {{"": {outside, inside}}},
		"its address moves, and comes back":    {{"": {outside, inside}}, {"": {outside}, "web": {inside}}},
	} {
		t.Run(name, func(t *testing.T) {
			inGroups(t, 1, func(t *testing.T, w *world) {
				h := w.hosts[0]
				h.group.scripts.notify.slow.Store(int64(hookTimeout))
				stopping := w.group.daemonOf(h.group)
				h.writes(gone)
				h.reloads(t)
				time.Sleep(time.Second)
				for _, addresses := range then {
					if state, _ := stopping.notifying(); state != "FAULT" && state != "STOP" {
						t.Fatalf("the service is not being stopped: %q", state)
					}
					h.writes(addresses)
					h.reloads(t)
					time.Sleep(100 * time.Millisecond)
				}
				last := then[len(then)-1]
				h.has(t, "", last[""]...)
				h.has(t, "web", last["web"]...)
				if _, failed := stopping.notifying(); failed {
					t.Error("the script that stops the service was killed")
				}
			})
		})
	}
}

// As docs/operations.md says: the holder of the group that gets the address comes last; if the group has no
// holder, the holder of the address does.
func TestAnAddressMovesBetweenGroupsHostByHost(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		for _, move := range []struct {
			what string
			last *host
			to   map[string][]string
		}{
			{"into a group", w.group.serving(true).host, map[string][]string{"": {another}, "web": {outside, inside}}},
			{"out of a group that goes", w.serving(true).host, map[string][]string{"": {another, inside}}},
			{"into a group that comes", w.serving(true).host, map[string][]string{"": {another}, "web": {inside}}},
		} {
			for _, h := range w.hosts {
				if h.writes(move.to); h.name != move.last.name {
					h.reloads(t)
					time.Sleep(10 * time.Second)
				}
			}
			w.named(move.last.name).reloads(t)
			for _, h := range w.hosts {
				h.has(t, "", move.to[""]...)
				h.has(t, "web", move.to["web"]...)
			}
			if t.Failed() {
				t.Fatal(move.what)
			}
		}
	})
}

// An operator is half way, and must not have to guess what is left to do.
func TestEachStatusNamesTheAddressThatIsInTwoGroups(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		first := w.hosts[0]
		if w.serving(true).host == first {
			first = w.hosts[1]
		}
		first.writes(map[string][]string{"": {outside, inside}})
		want := inside + " is outside of the groups on " + first.name + ", and in group web on "
		r, err := w.daemonOf(first).operators.Reload(t.Context(), control.Reload{})
		if err != nil || !strings.Contains(strings.Join(r.Warnings, "\n"), want) {
			t.Errorf("the reload warns of %q, and not that %q: %v", r.Warnings, want, err)
		}
		time.Sleep(10 * time.Second)
		for _, h := range w.hosts {
			s, _ := w.daemonOf(h).operators.Status(t.Context())
			if !strings.Contains(strings.Join(s.Warnings, "\n"), want) {
				t.Errorf("%s warns of %q, and not that %q", h.name, s.Warnings, want)
			}
		}
	})
}

// The kernel of some hosts takes the address for its own at all times. So the gate must keep it silent
// wherever the group that the address is to come to may not have it yet.
func TestNoGateOpensForAnAddressThatAnotherGroupHas(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		holder := w.serving(true).host
		for _, h := range w.hosts {
			if h != holder {
				h.writes(map[string][]string{"": {another}, "web": {outside}})
				h.reloads(t)
			}
		}
		holder.writes(map[string][]string{"": {outside}})
		holder.reloads(t)
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			if d := w.group.serving(false); d != nil {
				t.Fatalf("the gate of group web is open on %s, and %s has the address outside of the groups", d.host.name, holder.name)
			}
		}
		holder.writes(map[string][]string{"": {another}, "web": {outside}})
		holder.reloads(t)
		for _, h := range w.hosts {
			h.has(t, "web", outside)
		}
		time.Sleep(10 * time.Second)
		if w.group.serving(true) == nil {
			t.Error("nobody holds the group")
		}
	})
}

// The holder comes last. If it comes first, nothing happens to the address.
func TestAHolderKeepsAnAddressThatOthersHaveInItsGroup(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		holder := w.serving(true).host
		before := w.group.daemonOf(holder.group).settings.Load()
		holder.writes(map[string][]string{"": {outside, inside}})
		_, err := w.daemonOf(holder).operators.Reload(t.Context(), control.Reload{})
		if err == nil || !strings.Contains(control.ErrorOf(err).Details, inside+" is outside of the groups on "+holder.name) {
			t.Errorf("the reload says %v", err)
		}
		if w.group.daemonOf(holder.group).settings.Load() != before {
			t.Error("the address was away for a moment")
		}
	})
}

// Files change host by host, daemons are killed, and the files agree only in the end.
func TestAnAddressIsBehindOneOpenGateWhateverTheFilesSay(t *testing.T) {
	tier.Verify(t)
	places := []map[string][]string{
		{"": {outside, inside}}, {"": {outside}, "web": {inside}}, {"": {inside}, "web": {outside}}, {"web": {outside, inside}}, {"": {another}, "web": {inside}},
	}
	for seed := range uint64(2) {
		inGroups(t, 3, func(t *testing.T, w *world) {
			rng := newRandom(seed, 7)
			for range 40 {
				h := w.hosts[rng.below(3)]
				h.writes(places[rng.below(len(places))])
				if d := w.daemonOf(h); rng.in(4) {
					d.kill("is killed", false)
					h.boot()
				} else if d.ready.Load() {
					_, err := d.operators.Reload(t.Context(), control.Reload{})
					w.timeline.add(h.name, "reload: %v", err)
				}
				for end := time.Now().Add(rng.upTo(10 * time.Second)); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
					for _, address := range []string{outside, inside, another} {
						if open := openGates(w, address); len(open) > 1 {
							t.Fatalf("seed %d: the gate around %s is open on %v\n%s", seed, address, open, w.timeline)
						}
					}
				}
			}
			if agree(t, w, places[rng.below(len(places))]); w.failed() {
				t.Errorf("seed %d: %q\n%s", seed, append(w.broken, w.group.broken...), w.timeline)
			}
		})
	}
}

// openGates returns on which hosts, and for which groups, a gate around an address is open.
func openGates(w *world, address string) (where []string) {
	for _, in := range []*world{w, w.group} {
		in.mu.Lock()
		for _, h := range in.hosts {
			if h.kernel.isOpen(h.clock.now()) && slices.Contains(h.kernel.gated, address) {
				where = append(where, fmt.Sprintf("%s %q", h.name, h.settings.Group))
			}
		}
		in.mu.Unlock()
	}
	return where
}

// agree writes the same into all files, and expects that each group finds a holder.
func agree(t *testing.T, w *world, place map[string][]string) {
	t.Helper()
	for range 3 { // a holder may refuse until the others have agreed
		for _, h := range w.hosts {
			for !w.daemonOf(h).ready.Load() {
				time.Sleep(time.Second)
			}
			h.writes(place)
			_, _ = w.daemonOf(h).operators.Reload(t.Context(), control.Reload{})
			time.Sleep(5 * time.Second)
		}
	}
	time.Sleep(time.Minute)
	for group, in := range map[string]*world{"": w, "web": w.group} {
		if d := in.serving(true); len(place[group]) > 0 && d == nil {
			t.Errorf("nobody holds group %q with %v\n%s", group, place[group], w.timeline)
		}
	}
}

// removeWebGroup has all hosts take the group out of their files.
func (w *world) removeWebGroup(t *testing.T) {
	t.Helper()
	for _, h := range w.hosts {
		h.writes(map[string][]string{"": {outside}})
		h.reloads(t)
	}
}

// groupSession returns the daemon of a host in the group; nil if it takes no part.
func (h *host) groupSession() *vipd {
	if d := h.group.world.daemonOf(h.group); d != nil && d.ready.Load() {
		return d
	}
	return nil
}

// The fence hook must know who held before, and a second log could have a second holder.
func TestAGroupRestsWhileItIsInNoFile(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		before := w.group.serving(true).node.Status().History
		w.removeWebGroup(t)
		time.Sleep(15 * time.Second) // if the group's log is not settled at first, the leader tries again after 10 s
		for _, h := range w.hosts {
			if h.groupSession() != nil {
				t.Errorf("%s takes part in a group that nobody has", h.name)
			}
		}
		h := w.hosts[1]
		h.writes(map[string][]string{"": {outside}, "web": {inside}})
		h.reloads(t)
		h.has(t, "web", inside)
		time.Sleep(10 * time.Second)
		d := w.group.serving(true)
		if d == nil || d.host.name != h.name {
			t.Fatalf("%s does not hold the group that is in its file again", h.name)
		}
		if after := d.node.Status().History; len(after) <= len(before) || after[0] != before[0] {
			t.Errorf("the history was %+v, and is %+v", before, after)
		}
	})
}

// A group that is in no file has no holder that could hand over. But it has a leader until it is dormant, and
// again while a member goes.
func TestAnyHostLeavesWhileAGroupIsInNoFile(t *testing.T) {
	tier.Verify(t)
	two := control.Leaving{TwoVoters: true}
	for name, test := range map[string]struct {
		pause time.Duration
		goes  func(ctx context.Context, h *host, holder *vipd) error
	}{
		"it leaves at once": {0, func(ctx context.Context, h *host, _ *vipd) error {
			return h.world.daemonOf(h).operators.Leave(ctx, two)
		}},
		"it leaves while all rest": {10 * time.Second, func(ctx context.Context, h *host, _ *vipd) error {
			return h.world.daemonOf(h).operators.Leave(ctx, two)
		}},
		"it is removed while all rest": {10 * time.Second, func(ctx context.Context, h *host, holder *vipd) error {
			return holder.operators.Remove(ctx, control.Removal{Node: h.name, Leaving: two})
		}},
	} {
		for i := range 3 { // one of them is elected when the group wakes
			t.Run(fmt.Sprintf("%s: vm%d", name, i+1), func(t *testing.T) {
				inGroups(t, 3, func(t *testing.T, w *world) { w.shrinks(t, w.hosts[i], test.pause, test.goes) })
			})
		}
	}
}

// Nobody could take the group over, so the operator must insist.
func TestAHostGoesWithAGroupThatNobodyElseHas(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		w.removeWebGroup(t)
		h := w.serving(true).host
		h.writes(map[string][]string{"": {outside}, "web": {inside}})
		h.reloads(t)
		time.Sleep(10 * time.Second)
		err := w.daemonOf(h).operators.Leave(t.Context(), control.Leaving{TwoVoters: true})
		if err == nil || err.Error() != "group web: no member but "+h.name+" has this group's VIPs" ||
			!strings.Contains(hint.Of(err), "stop vipd here, and run `vipd remove "+h.name+"`") {
			t.Errorf("leave: %v", hint.Text(err))
		}
		w.daemonOf(h).kill("is stopped", false)
		time.Sleep(10 * time.Second)
		if err := w.serving(true).operators.Remove(t.Context(), control.Removal{Node: h.name}); err != nil {
			t.Error(err)
		}
	})
}

// shrinks has a host go some time after the group has left all files. Then the group comes back.
func (w *world) shrinks(t *testing.T, h *host, pause time.Duration, goes func(ctx context.Context, h *host, holder *vipd) error) {
	t.Helper()
	if w.serving(true).host == h {
		if _, err := w.daemonOf(h).operators.Transfer(t.Context(), control.Transfer{}); err != nil {
			t.Fatal(err)
		}
	}
	w.removeWebGroup(t)
	time.Sleep(pause)
	err := goes(t.Context(), h, w.serving(true))
	for range 10 { // the group may be about to let go
		if err != nil {
			time.Sleep(time.Second)
			err = goes(t.Context(), h, w.serving(true))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	other := w.serving(true).host
	other.writes(map[string][]string{"": {outside}, "web": {inside}})
	other.reloads(t)
	time.Sleep(20 * time.Second)
	if d := w.group.serving(true); d == nil || !allVote(d.node.Status(), 2) {
		t.Error("the group does not work without that host")
	}
}
