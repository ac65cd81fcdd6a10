package simulate

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/tier"
)

// operated runs test on three healthy hosts with a layout. configure, if not nil, changes each group of each
// host before the start.
func operated(t *testing.T, plan layout, configure func(*host), test func(t *testing.T, w *world)) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: time.Second, Operated: true})
		defer func() {
			w.stop()
			time.Sleep(time.Minute)
		}()
		w.plan = plan
		for _, h := range w.hosts {
			h.layout.Store(&plan)
			for _, part := range h.parts() {
				if part.settings.Preempt, part.stopTime = false, 0; configure != nil {
					configure(part)
				}
			}
		}
		if w.formCluster() {
			w.converge()
		}
		if !w.failed() {
			test(t, w)
		}
		if w.failed() || t.Failed() {
			t.Errorf("%s", w.timeline)
		}
	})
}

// holderOf returns the host that serves a VIP in a group; nil if there is none.
func (w *world) holderOf(group, address string) *host {
	for _, h := range w.hosts {
		if h.in(group).serves(address) {
			return h
		}
	}
	return nil
}

// takeOver transfers a group to h.
func (h *host) takeOver(t *testing.T, group string) {
	t.Helper()
	if d := h.in(group).session(); !d.node.Lease().Held {
		if _, err := d.operators.Transfer(t.Context(), control.Transfer{Node: h.name}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
	}
}

func mustDeploy(t *testing.T, l layout, hosts ...*host) {
	t.Helper()
	for _, h := range hosts {
		if err := h.deploy(l, nil, nil); err != nil {
			t.Errorf("%s: %v", h.name, err)
		}
	}
	time.Sleep(10 * time.Second)
}

func TestEachInvariantAcrossGroupsIsSeenToBeBroken(t *testing.T) {
	for want, wrong := range map[string]func(old, next *vipd){
		"two gates are open around": func(old, next *vipd) {
			open(old, time.Second)
			open(next, time.Second)
		},
		"before vm1 in group web has stopped it": func(old, next *vipd) {
			old.host.world.hookBegins(old, hooks.Event{State: "MASTER"})
			open(next, time.Second)
			next.host.world.hookBegins(next, hooks.Event{State: "MASTER"})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(1, Profile{Nodes: 2, Detect: time.Second, Operated: true})
			old, next := w.hosts[0].in("web"), w.hosts[1].in("www")
			old.kernel.gated, next.kernel.gated = []string{inside}, []string{another, inside}
			wrong(old.spawn(), next.spawn())
			if broken := strings.Join(next.world.broken, "; "); !strings.Contains(broken, want) {
				t.Errorf("got %q, want %q", broken, want)
			}
		})
	}
}

// A standby is restored, with its file, from a backup made before a rename.
func TestARestoredHostDoesNotServeAnAddressThatHasChangedGroups(t *testing.T) {
	before, after := layout{"web": {inside}}, layout{"www": {inside}}
	operated(t, before, nil, func(t *testing.T, w *world) {
		holder := w.holderOf("web", inside)
		h := w.others(holder)[0]
		h.retire()
		backup := make(map[*host]*data)
		for _, part := range h.parts() {
			backup[part] = part.disk.contents().clone()
		}
		h.reinstate()
		time.Sleep(5 * time.Second)
		mustDeploy(t, after, append(w.others(holder), holder)...)
		h.retire()
		for part, contents := range backup {
			part.disk.data = contents
		}
		h.layout.Store(&before)
		h.reinstate()
		time.Sleep(30 * time.Second)
		if w.holderOf("web", inside) != nil || w.holderOf("www", inside) == nil {
			t.Error("the address is not with the new group alone")
		}
	})
}

func TestAResumeOfTheDefaultGroupLeavesAStartingGroupPaused(t *testing.T) {
	operated(t, layout{"": {outside}, "web": {inside}}, nil, func(t *testing.T, w *world) {
		h := w.hosts[0]
		web := h.in("web")
		if !web.session().pause() {
			t.Fatal("the pause has failed")
		}
		web.disk.set(diskFaults{delay: 20 * time.Second})
		h.restart()
		if !w.await(h.session).resume() || web.session() != nil {
			t.Fatal("the resume has failed, or the group has started before it")
		}
		web.disk.set(diskFaults{})
		if !w.await(web.session).agent.State().Orders.Paused {
			t.Error("group web is resumed too")
		}
	})
}

func TestNoGroupGetsAnAddressThatAnAbsentHostHasInAnother(t *testing.T) {
	operated(t, layout{"web": {inside, another}}, nil, func(t *testing.T, w *world) {
		lost := w.hosts[2]
		lost.retire()
		time.Sleep(10 * time.Second)
		mustDeploy(t, layout{"web": {inside}}, w.others(lost)...)
		err := w.hosts[0].deploy(layout{"web": {inside}, "db": {another}}, nil, nil)
		if err == nil || !strings.Contains(err.Error(), "until "+lost.name+" is back") {
			t.Errorf("the reload says %v", err)
		}
	})
}

func TestAStopDrillOfTheDefaultGroupLeavesTheOtherGroupsAlone(t *testing.T) {
	operated(t, layout{"": {outside}, "web": {inside}}, nil, func(t *testing.T, w *world) {
		h := w.holderOf("", outside)
		h.takeOver(t, "web")
		web := h.in("web").session()
		before := web.hookState()
		w.rehearse(t, h.session(), control.DrillOrder{Kind: "stop", Back: true})
		if after := web.hookState(); after != before || !h.in("web").serves(inside) {
			t.Errorf("the hooks of group web were at %+v, and are at %+v", before, after)
		}
		if !strings.Contains(w.timeline.whole(), "notify STOP begins") {
			t.Error("the STOP hook has not run")
		}
	})
}

// Group db is merged into web. Its holder crashes before it reloads, and the other hosts restart.
func TestAMergeBlocksNoOtherAddressAfterARestart(t *testing.T) {
	operated(t, layout{"web": {inside}, "db": {another}}, nil, func(t *testing.T, w *world) {
		lost := w.holderOf("db", another)
		lost.takeOver(t, "web")
		mustDeploy(t, layout{"web": {inside, another}}, w.others(lost)...)
		lost.retire()
		for _, h := range w.others(lost) {
			h.restart()
		}
		time.Sleep(20 * time.Second)
		if own, merged := w.holderOf("web", inside) != nil, w.holderOf("web", another) != nil; !own || merged {
			t.Errorf("the group's own address is served: %t; the disputed one: %t", own, merged)
		}
	})
}

func TestARenamedGroupFencesAHolderThatHasNotStoppedTheService(t *testing.T) {
	tier.Verify(t)
	withFence := func(h *host) { h.settings.Hooks.Fence = []string{"fence"} }
	for _, names := range [][2]string{{"web", "www"}, {"", "www"}, {"web", ""}} {
		for fails, want := range map[bool]int{false: 0, true: 1} {
			from, to := names[0], names[1]
			t.Run(fmt.Sprintf("%q to %q, STOP fails: %t", from, to, fails), func(t *testing.T) {
				operated(t, layout{from: {inside}}, withFence, func(t *testing.T, w *world) {
					old := w.holderOf(from, inside)
					if to == "" {
						w.others(old)[0].takeOver(t, "")
					}
					mustDeploy(t, layout{to: {inside}}, w.others(old)...)
					old.in(from).scripts.notify.fails.Store(fails)
					old.in(to).unhealthy.Store(true)                                        // or it might take over its own service, which needs no fencing
					w.running.Go(func() { _ = old.deploy(layout{to: {inside}}, nil, nil) }) // fencing may cut it off
					for end := time.Now().Add(time.Minute); w.holderOf(to, inside) == nil; time.Sleep(time.Millisecond) {
						if time.Now().After(end) {
							t.Fatalf("the renamed group has no holder\n%s", w.timeline)
						}
					}
					w.mu.Lock()
					defer w.mu.Unlock()
					if w.totals.Fencings != want {
						t.Errorf("the service has started after %d fencings, want %d", w.totals.Fencings, want)
					}
				})
			})
		}
	}
}

// The old holder also has the lease of the default group, which had no service. It is unhealthy before it can start one.
func TestRenamedGroupFencesAHolderThatOnlyHadItsLease(t *testing.T) {
	withFence := func(h *host) { h.settings.Hooks.Fence = []string{"fence"} }
	operated(t, layout{"web": {inside}}, withFence, func(t *testing.T, w *world) {
		old := w.holderOf("web", inside)
		if !old.session().node.Lease().Held {
			t.Fatal("another host has the lease of the default group")
		}
		mustDeploy(t, layout{"": {inside}}, w.others(old)...)
		old.in("web").scripts.notify.fails.Store(true)
		old.unhealthy.Store(true)
		w.running.Go(func() { _ = old.deploy(layout{"": {inside}}, nil, nil) })
		for end := time.Now().Add(time.Minute); w.holderOf("", inside) == nil && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.totals.Fencings != 1 {
			t.Errorf("there were %d fencings", w.totals.Fencings)
		}
	})
}

// A host that has removed the top-level vip takes the lease of the default group, since the other one is unhealthy.
func TestFencingOutlastsALeaderWithoutTheGroup(t *testing.T) {
	with, without := layout{"": {inside}, "web": {another}}, layout{"web": {another}}
	takeOver := func(t *testing.T, _, sick *host) {
		sick.unhealthy.Store(false)
		time.Sleep(5 * time.Second)
		_, _ = sick.session().operators.Transfer(t.Context(), control.Transfer{Node: sick.name}) // it may not wait for the fencing
	}
	for name, c := range map[string]struct {
		crashes bool
		then    func(t *testing.T, idle, sick *host)
		want    int
	}{
		"another host takes over": {true, takeOver, 1},
		"it adds the VIP again":   {true, func(t *testing.T, idle, _ *host) { mustDeploy(t, with, idle) }, 1},
		"the holder has stopped":  {false, takeOver, 0},
	} {
		t.Run(name, func(t *testing.T) {
			fenced := func(h *host) {
				if h.settings.ReleaseUnwell = true; h.parent == nil {
					h.settings.Hooks.Fence = []string{"fence"}
				}
			}
			operated(t, with, fenced, func(t *testing.T, w *world) {
				old := w.holderOf("", inside)
				idle, sick := w.others(old)[0], w.others(old)[1]
				mustDeploy(t, without, idle)
				sick.unhealthy.Store(true)
				time.Sleep(10 * time.Second)
				if c.crashes {
					old.retire()
				} else {
					mustDeploy(t, without, old)
				}
				time.Sleep(20 * time.Second)
				c.then(t, idle, sick)
				time.Sleep(30 * time.Second)
				if holder := w.holderOf("", inside); holder == nil || w.fencings() != c.want {
					t.Errorf("served: %t, after %d fencings, want %d", holder != nil, w.fencings(), c.want)
				}
			})
		})
	}
}

// One host leads a group whose only VIP is disputed, and moves the VIP back.
func TestAGroupThatLosesItsDisputedAddressStartsNoService(t *testing.T) {
	before := layout{"": {inside}}
	operated(t, before, nil, func(t *testing.T, w *world) {
		h := w.others(w.holderOf("", inside))[0]
		mustDeploy(t, layout{"web": {inside}}, h)
		web := h.in("web").session()
		h.refusesChange.Store(true)
		if err := h.deploy(before, nil, nil); err == nil {
			t.Error("the reload is not refused")
		}
		h.refusesChange.Store(false)
		mustDeploy(t, before, h)
		if !web.hookState().since.IsZero() {
			t.Error("the MASTER hook of group web has run")
		}
	})
}

// A new leader takes a silent member for present at first.
func TestNoAddressMovesRightAfterAHostThatClaimsItIsLost(t *testing.T) {
	operated(t, layout{"": {outside, inside}}, nil, func(t *testing.T, w *world) {
		lost := w.holderOf("", outside)
		lost.retire()
		for w.holderOf("", outside) == nil {
			time.Sleep(time.Millisecond)
		}
		err := w.holderOf("", outside).deploy(layout{"": {outside}, "web": {inside}}, nil, nil)
		if err == nil || !strings.Contains(err.Error(), "until "+lost.name+" is back") {
			t.Errorf("the reload says %v", err)
		}
	})
}

// The dormant group has dropped the member before the removal fails in another group.
func TestADormantGroupGetsItsMemberBackAfterAFailedRemoval(t *testing.T) {
	both := layout{"web": {inside}, "db": {another}}
	operated(t, both, nil, func(t *testing.T, w *world) {
		first := w.hosts[0]
		mustDeploy(t, both.without(inside), w.hosts...)
		first.takeOver(t, "")
		first.takeOver(t, "db")
		for _, h := range w.hosts {
			h.in("db").disk.set(diskFaults{hang: make(chan struct{})})
		}
		if err := first.session().node.Joiner.Remove(t.Context(), "vm3"); err == nil {
			t.Error("the removal succeeds")
		}
		for _, h := range w.hosts {
			h.heal()
		}
		time.Sleep(30 * time.Second)
		first.retire()
		time.Sleep(10 * time.Second)
		mustDeploy(t, both, w.others(first)...)
		w.awaitHolders(both)
	})
}

// The leader of the default group has had no VIP, and gets one that another group still has.
func TestLoadBalancersAreNotSentToALeaderWithoutAGrant(t *testing.T) {
	operated(t, layout{"web": {inside}}, nil, func(t *testing.T, w *world) {
		h := w.others(w.holderOf("web", inside))[0]
		h.takeOver(t, "")
		if err := h.deploy(layout{"": {inside}}, nil, nil); err != nil {
			t.Error(err)
		}
		if h.session().session.Answering() {
			t.Error("the probe says yes behind a closed gate")
		}
	})
}

// The group leaves all files while a host that has just joined waits for its vote.
func TestADormantGroupHasTheVoteOfAHostThatWasJoining(t *testing.T) {
	both := layout{"web": {inside}, "db": {another}}
	operated(t, both, nil, func(t *testing.T, w *world) {
		first, third := w.hosts[0], w.hosts[2]
		third.retire()
		time.Sleep(10 * time.Second)
		w.replace(third, first)
		third.layout.Store(new(both.without(inside)))
		third.reinstate()
		time.Sleep(5 * time.Second)
		third.disk.set(diskFaults{delay: time.Second})
		w.running.Go(func() { _ = w.join(third, first.session()) }) // awaitHolders shows a failure
		for len(first.session().node.Status().Members) < 3 {
			time.Sleep(time.Millisecond)
		}
		mustDeploy(t, both.without(inside), w.others(third)...)
		third.heal()
		time.Sleep(10 * time.Second)
		first.retire()
		time.Sleep(10 * time.Second)
		mustDeploy(t, both, w.others(first)...)
		w.awaitHolders(both)
	})
}

func TestTheDefaultGroupGetsOneStopIfItIsRemovedDuringAShutdown(t *testing.T) {
	operated(t, layout{"": {outside}, "web": {inside}}, nil, func(t *testing.T, w *world) {
		h := w.holderOf("", outside)
		d := h.session()
		h.scripts.notify.slow.Store(int64(hookTimeout))
		d.session.Stop()
		for d.hookState().running != "STOP" {
			time.Sleep(time.Millisecond)
		}
		_ = h.deploy(layout{"web": {inside}}, nil, nil) // the daemon may end before it answers
		time.Sleep(2 * hookTimeout)                     // the invariants of the hooks do the rest
	})
}

// The cluster's leader was down while the dormant group dropped it, so its own log of the group is stale.
func TestNoGroupGoesDormantOnAStaleLog(t *testing.T) {
	both := layout{"web": {inside}, "db": {another}}
	operated(t, both, nil, func(t *testing.T, w *world) {
		first, second, third := w.hosts[0], w.hosts[1], w.hosts[2]
		mustDeploy(t, both.without(inside), w.hosts...)
		first.takeOver(t, "")
		first.takeOver(t, "db")
		third.retire()
		for _, h := range w.others(third) {
			h.in("db").disk.set(diskFaults{hang: make(chan struct{})})
		}
		w.running.Go(func() { _ = first.session().node.Joiner.Remove(t.Context(), "vm3") }) // group db makes it fail
		time.Sleep(6 * time.Second)
		for _, h := range w.others(third) {
			h.in("web").disk.set(diskFaults{hang: make(chan struct{})})
		}
		time.Sleep(20 * time.Second)
		third.reinstate()
		time.Sleep(20 * time.Second)
		third.takeOver(t, "")
		time.Sleep(5 * time.Second)
		for _, h := range w.hosts {
			h.heal()
		}
		time.Sleep(30 * time.Second)
		first.retire()
		time.Sleep(10 * time.Second)
		mustDeploy(t, both, second, third)
		w.awaitHolders(both)
	})
}

// With a long detect, an unhealthy candidate delays its pre-votes for longer than a shutdown may take.
func TestACandidateStopsPromptly(t *testing.T) {
	tier.Verify(t)
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: time.Minute})
		defer func() {
			w.stop()
			time.Sleep(5 * time.Minute)
		}()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		h := w.hosts[0]
		for _, other := range w.others(h) {
			other.retire()
		}
		h.unhealthy.Store(true)
		for i := range 20 {
			time.Sleep(time.Minute + time.Duration(i)*5*time.Second)
			h.session().session.Stop() // systemd starts it again
		}
		if time.Sleep(time.Minute); strings.Contains(w.timeline.whole(), "stopped without closing") {
			t.Errorf("a shutdown has timed out\n%s", w.timeline)
		}
	})
}
