package simulate

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
)

// reloadError returns why a reload on h is refused; "" if it succeeds.
func (h *host) reloadError(t *testing.T) string {
	t.Helper()
	if _, err := h.world.daemonOf(h).operators.Reload(t.Context(), control.Reload{}); err != nil {
		return err.Error() + ": " + control.ErrorOf(err).Details
	}
	return ""
}

// alsoWrites adds a change to the last edit of the file.
func (h *host) alsoWrites(change func(*config.Config)) {
	before := *h.edit.Load()
	h.rewrites(func(c *config.Config) { before(c); change(c) })
}

// withoutDefaultGroup leaves the top level without hooks, as the parser requires if it has no VIPs.
func withoutDefaultGroup(c *config.Config) { c.Hooks = hooks.Config{} }

// others returns the hosts but h.
func (w *world) others(h *host) []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(o *host) bool { return o.name == h.name })
}

// answersFor reports whether a host has a group's addresses bound, behind an open gate around address.
func (w *world) answersFor(address string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.hosts, func(h *host) bool {
		now := h.clock.now()
		return h.kernel.isOpen(now) && h.kernel.has(now) && slices.Contains(h.kernel.gated, address)
	})
}

func (d *vipd) hookState() script {
	d.host.world.mu.Lock()
	defer d.host.world.mu.Unlock()
	return d.script
}

func (h *host) warnings(t *testing.T) string {
	t.Helper()
	s, err := h.world.daemonOf(h).operators.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(s.Complete().AllWarnings(), "\n")
}

func TestARefusedReloadKeepsAnAddressThatWasToMove(t *testing.T) {
	for name, obstacle := range map[string]func(*host){
		"a port is taken": func(h *host) {
			h.alsoWrites(func(c *config.Config) { c.Groups[0].Probe.Listen = takenPort })
		},
		"the kernel refuses": func(h *host) { h.group.refusesChange.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			inGroups(t, 3, func(t *testing.T, w *world) {
				for _, h := range w.hosts {
					h.writes(map[string][]string{"": {outside, another}, "web": {inside}})
					h.reloads(t)
				}
				time.Sleep(5 * time.Second)
				holder := w.serving(true).host
				for _, h := range append(w.others(holder), holder) {
					if h.writes(map[string][]string{"": {outside}, "web": {inside, another}}); h != holder {
						h.reloads(t)
					}
				}
				time.Sleep(5 * time.Second)
				obstacle(holder)
				if said := holder.reloadError(t); !strings.Contains(said, "nothing was changed") {
					t.Fatalf("the reload says %q", said)
				}
				time.Sleep(5 * time.Second)
				if !w.answersFor(another) || !w.answersFor(outside) || !w.group.answersFor(inside) {
					t.Error("an address is lost")
				}
			})
		})
	}
}

func TestHostsMayReloadAMoveWithoutAPause(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		last := w.named(w.group.serving(true).host.name)
		for _, h := range append(w.others(last), last) {
			h.writes(map[string][]string{"": {another}, "web": {inside, outside}})
			h.reloads(t)
		}
		if time.Sleep(2 * time.Second); !w.group.answersFor(outside) {
			t.Error("the address has not moved")
		}
	})
}

func TestTheServiceOfARemovedGroupStopsBeforeItsAddressServesAgain(t *testing.T) {
	inGroups(t, 1, func(t *testing.T, w *world) {
		h := w.hosts[0]
		h.writes(map[string][]string{"web": {inside}})
		h.alsoWrites(withoutDefaultGroup)
		h.reloads(t)
		time.Sleep(5 * time.Second)
		h.group.scripts.notify.slow.Store(int64(hookTimeout))
		old, top, began := w.group.daemonOf(h.group), w.daemonOf(h), time.Now()
		h.writes(map[string][]string{"": {inside}})
		h.reloads(t)
		for ; old.hookState().last != "STOP"; time.Sleep(time.Millisecond) {
			if w.answersFor(inside) || top.hookState().since.After(began) {
				t.Fatal("the new group serves, and the STOP hook of the old group has not ended")
			}
		}
		time.Sleep(10 * time.Second)
		if !w.answersFor(inside) || !top.hookState().up || !top.hookState().since.After(began) {
			t.Errorf("the new group does not serve: %+v", top.hookState())
		}
	})
}

func TestTheServiceOfTheDefaultGroupStopsBeforeItsAddressServesAgain(t *testing.T) {
	inGroups(t, 1, func(t *testing.T, w *world) {
		h := w.hosts[0]
		h.scripts.notify.slow.Store(int64(hookTimeout / 2))
		top := w.daemonOf(h)
		h.writes(map[string][]string{"web": {inside, outside}})
		h.alsoWrites(withoutDefaultGroup)
		w.running.Go(func() { _ = top.reload(t.Context()) })
		for end := time.Now().Add(time.Minute); !w.group.answersFor(outside); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the address does not move")
			}
		}
		if s := top.hookState(); s.last != "STOP" {
			t.Errorf("the address has moved, and the last hook of its old group was %s", s.last)
		}
	})
}

func TestNoAddressMovesWhileAHostThatClaimsItIsDown(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		lost := w.others(w.serving(true).host)[0]
		w.daemonOf(lost).kill("crashes", true)
		time.Sleep(10 * time.Second)
		for _, h := range w.others(lost) {
			h.writes(map[string][]string{"": {inside}, "web": {another}})
		}
		for _, h := range w.others(lost) {
			if said := h.reloadError(t); !strings.Contains(said, "until "+lost.name+" is back") {
				t.Errorf("the reload on %s says %q", h.name, said)
			}
		}
		time.Sleep(10 * time.Second)
		if !w.group.answersFor(inside) {
			t.Error("the address has no holder")
		}
		holder := w.serving(true)
		if err := holder.operators.Remove(t.Context(), control.Removal{Node: lost.name, TwoVoters: true}); err != nil {
			t.Fatal(err)
		}
		for _, h := range append(slices.DeleteFunc(w.others(lost), func(h *host) bool { return h == holder.host }), holder.host) {
			time.Sleep(5 * time.Second)
			h.reloads(t)
		}
		time.Sleep(10 * time.Second)
		if !w.answersFor(inside) {
			t.Error("the address does not move after the removal of that host")
		}
	})
}

func TestADisputedAddressDoesNotBlockTheRestOfItsGroup(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		lost := w.named(w.group.serving(true).host.name)
		for _, h := range w.others(lost) {
			h.writes(map[string][]string{"": {another}, "web": {inside, outside}})
			h.reloads(t)
		}
		time.Sleep(5 * time.Second)
		w.daemonOf(lost).kill("crashes", true)
		time.Sleep(10 * time.Second)
		if !w.group.answersFor(inside) || w.group.answersFor(outside) {
			t.Errorf("the undisputed address answers: %t; the disputed one: %t", w.group.answersFor(inside), w.group.answersFor(outside))
		}
		for _, h := range w.others(lost) {
			w.group.mu.Lock()
			if got := h.group.kernel.withheld; !slices.Equal(got, []string{outside}) {
				t.Errorf("%s keeps %v behind a closed gate", h.name, got)
			}
			w.group.mu.Unlock()
		}
		lost.writes(map[string][]string{"": {another}, "web": {inside, outside}})
		lost.boot()
		time.Sleep(20 * time.Second)
		if !w.group.answersFor(inside) || !w.group.answersFor(outside) {
			t.Error("the files agree, and an address has no holder")
		}
	})
}

// The top level replaces group web and has an additional address, which nobody disputes.
func TestARenamedGroupWaitsForAllItsAddresses(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		for _, h := range w.hosts {
			h.writes(map[string][]string{"web": {inside}})
			h.alsoWrites(withoutDefaultGroup)
			h.reloads(t)
		}
		time.Sleep(5 * time.Second)
		last := w.named(w.group.serving(true).host.name)
		if w.serving(false).host == last {
			if _, err := w.daemonOf(last).operators.Transfer(t.Context(), control.Transfer{}); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		for _, h := range w.others(last) {
			h.writes(map[string][]string{"": {inside, another}})
			h.reloads(t)
		}
		time.Sleep(20 * time.Second)
		for _, h := range w.others(last) {
			if w.daemonOf(h).hookState().since.After(began) {
				t.Errorf("%s starts the service, which still runs on %s", h.name, last.name)
			}
		}
	})
}

func TestInitAsksTheNetworkForTheAddressesOfAllGroups(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 1, Detect: time.Second, Groups: true})
		defer w.stop()
		w.group.allMayHold()
		h := w.hosts[0]
		h.neighbour.Store(new(netip.MustParseAddr(inside)))
		h.boot()
		time.Sleep(time.Second)
		if _, err := h.session().operators.Init(t.Context(), control.Founding{}); err == nil || !strings.Contains(err.Error(), inside) {
			t.Errorf("init says %v", err)
		}
	})
}

func TestANewGroupTakesNoAddressThatAnotherMachineHas(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		w.removeWebGroup(t)
		time.Sleep(10 * time.Second)
		for _, h := range w.hosts {
			h.writes(map[string][]string{"": {outside}, "web": {another}})
		}
		first, second := w.hosts[0], w.hosts[1]
		first.neighbour.Store(new(netip.MustParseAddr(another)))
		if said := first.reloadError(t); !strings.Contains(said, "another host already has the VIP") {
			t.Errorf("the reload says %q", said)
		}
		first.neighbour.Store(nil)
		first.reloads(t)
		time.Sleep(10 * time.Second)
		second.neighbour.Store(new(netip.MustParseAddr(another))) // now the first host answers
		second.reloads(t)
	})
}

func TestAReloadEndsTheWarningAboutAChangedFile(t *testing.T) {
	inGroups(t, 1, func(t *testing.T, w *world) {
		const warning = "not applied yet"
		h := w.hosts[0]
		h.writes(map[string][]string{"": {outside, another}, "web": {inside}})
		time.Sleep(70 * time.Second)
		if !strings.Contains(h.warnings(t), warning) {
			t.Fatal("the change goes unnoticed")
		}
		if h.reloads(t); strings.Contains(h.warnings(t), warning) {
			t.Error("the warning stays")
		}
	})
}

func TestAllMembersSeeThatAHookFailedToStopTheService(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		old := w.group.serving(true)
		h := w.named(old.host.name)
		old.host.scripts.notify.fails.Store(true)
		if err := old.operators.Pause(t.Context(), control.Target{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		want := "the service may still run on " + h.name
		for _, other := range w.others(h) {
			if got := other.warnings(t); !strings.Contains(got, want) {
				t.Errorf("%s warns of %q", other.name, got)
			}
		}
		old.host.scripts.notify.end()
		if err := old.operators.Resume(t.Context(), control.Target{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // it preempts, and its MASTER hook succeeds
		if got := w.others(h)[0].warnings(t); strings.Contains(got, want) {
			t.Errorf("the warning stays: %q", got)
		}
	})
}

func TestTheSocketOfAGroupSendsHostRequestsToTheHost(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		standby := w.others(w.serving(true).host)
		socket := standby[0].groupSession().operators
		if err := socket.Remove(t.Context(), control.Removal{Node: standby[1].name, DryRun: true}); err != nil {
			t.Errorf("remove: %v", err)
		}
		if _, err := socket.CreateToken(t.Context(), control.TokenUse{TTL: control.Millis(time.Hour), Uses: 1}); err != nil {
			t.Errorf("token create: %v", err)
		}
	})
}

func TestTheStatusOfAGroupNamesTheActiveGroups(t *testing.T) {
	inGroups(t, 3, func(t *testing.T, w *world) {
		s, err := w.serving(true).host.groupSession().operators.Status(t.Context())
		if err != nil || !slices.Equal(s.Active, []string{s.Group}) {
			t.Errorf("the active groups are %q, want %q: %v", s.Active, s.Group, err)
		}
	})
}

// withWitness runs test on two hosts with the group web and a witness in a store.
func withWitness(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 2, Stored: true, Detect: storeDetect, Groups: true})
		defer func() {
			w.stop()
			time.Sleep(time.Minute)
		}()
		w.group.allMayHold()
		for _, h := range w.group.hosts {
			h.settings.Preempt = false
		}
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(20 * time.Second)
		test(t, w)
	})
}

func TestAHealthyClusterWithAWitnessAndAGroupHasNoWarning(t *testing.T) {
	withWitness(t, func(t *testing.T, w *world) {
		for _, h := range w.hosts {
			h.rewrites(func(c *config.Config) {
				for _, part := range c.All() {
					part.Witness.URL = storeURL // the cluster has that witness, so nobody may try to add it
				}
			})
			h.reloads(t)
		}
		time.Sleep(10 * time.Second)
		for _, h := range w.hosts {
			if got := h.warnings(t); got != "" {
				t.Errorf("%s warns: %s", h.name, got)
			}
		}
		if strings.Contains(w.timeline.whole(), "the witness is lost") {
			t.Error("the log says that the witness is lost")
		}
	})
}

func TestAStopDrillOfTwoHostsCanBeOrderedOnTheHolder(t *testing.T) {
	withWitness(t, func(t *testing.T, w *world) {
		w.group.rehearse(t, w.group.serving(true), control.DrillOrder{Kind: "stop", Back: true})
		w.rehearse(t, w.serving(true), control.DrillOrder{Kind: "stop", Back: true})
	})
}
