package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/tier"
)

// preferring gives vm1 the highest priority and vm3 the lowest. All hosts preempt at once.
func preferring(h *host) {
	h.settings.Preempt, h.settings.Node.Priority = true, map[string]int{"vm1": 150, "vm2": 140, "vm3": 10}[h.name]
}

// withChecks replaces the checks of a host by one with a weight, unless that is 0, and the holder check if wanted.
func withChecks(h *host, weight int, holderCheck bool) {
	edit := func(c *config.Config) {
		c.Checks = c.Checks[:1]
		c.Checks[0].Weight = weight
		if holderCheck {
			c.Checks = append([]health.Check{h.world.holderCheck()}, c.Checks...)
		}
	}
	h.edit.Store(&edit)
}

// wantServing waits for d, and then expects that h serves.
func (w *world) wantServing(t *testing.T, h *host, d time.Duration, when string) {
	t.Helper()
	time.Sleep(d)
	if got := w.serving(true); got == nil || got.host != h {
		t.Fatalf("%s: %s serves, want %s\n%s", when, name(got), h.name, w.timeline)
	}
}

// member returns what h reports of other.
func (h *host) member(t *testing.T, other *host) control.Member {
	t.Helper()
	for _, m := range h.status(t).Cluster.Members {
		if m.Name == other.name {
			return m
		}
	}
	t.Fatalf("%s does not know %s", h.name, other.name)
	return control.Member{}
}

func TestHoldDownDoesNotDelayAFailoverByWeight(t *testing.T) {
	for name, weight := range map[string]int{"negative": -30, "positive": 30} {
		t.Run(name, func(t *testing.T) {
			monitored(t, Profile{Nodes: 3}, func(h *host) { preferring(h); withChecks(h, weight, false) }, func(t *testing.T, w *world, _ *host) {
				from, to := w.hosts[0], w.hosts[1]
				for range 5 {
					to.weightedFails.Store(false)
					from.weightedFails.Store(true)
					w.wantServing(t, to, 4*time.Second, "after the holder's check has failed")
					from, to = to, from
				}
				to.weightedFails.Store(false)
				w.wantServing(t, from, 30*time.Second, "when both checks pass, and the preferred host has flapped")
				if m := from.member(t, to); m.HoldDown.IsZero() {
					t.Errorf("no hold-down is shown: %+v", m)
				}
			})
		})
	}
}

func TestHoldDownDoesNotDelayAFailoverOfAGroup(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Groups: true}, func(h *host) {
		h.group.settings.Node.Witness = false
		preferring(h.group)
		withChecks(h.group, -30, false)
	}, func(t *testing.T, w *world, holder *host) {
		from, to := w.group.hosts[0], w.group.hosts[1]
		for range 4 {
			to.weightedFails.Store(false)
			from.weightedFails.Store(true)
			w.group.wantServing(t, to, 15*time.Second, "after the holder's check has failed")
			from, to = to, from
		}
		w.wantServing(t, holder, 0, "in the default group")
	})
}

// serviceFailures are the ways in which vipd learns that the service of a host is dead.
var serviceFailures = map[string]struct {
	holderCheck bool
	set         func(h *host, broken bool)
}{
	"holder check":                 {true, (*host).breakService},
	"MASTER hook":                  {true, func(h *host, broken bool) { h.scripts.startFails.Store(broken) }},
	"MASTER hook, no holder check": {false, func(h *host, broken bool) { h.scripts.startFails.Store(broken) }},
}

// afterServiceFailure runs a test after the service of the preferred host has failed at its start, and vm2 has taken over.
func afterServiceFailure(t *testing.T, test func(t *testing.T, w *world, repair func())) {
	for name, c := range serviceFailures {
		t.Run(name, func(t *testing.T) {
			monitored(t, Profile{Nodes: 3}, func(h *host) { preferring(h); withChecks(h, -135, c.holderCheck) }, func(t *testing.T, w *world, vm1 *host) {
				vm1.weightedFails.Store(true)
				w.wantServing(t, w.hosts[1], 2*time.Minute, "after the holder's check has failed")
				c.set(vm1, true)
				vm1.weightedFails.Store(false)
				w.wantServing(t, w.hosts[1], 20*time.Second, "after vm1 has preempted and failed")
				test(t, w, func() { c.set(vm1, false) })
			})
		})
	}
}

func TestPreemptionWaitsForResumeAfterAServiceFailure(t *testing.T) {
	tier.Verify(t)
	afterServiceFailure(t, func(t *testing.T, w *world, repair func()) {
		vm1, vm2 := w.hosts[0], w.hosts[1]
		if starts := vm1.starts(10*time.Minute, func() {}); len(starts) > 0 {
			t.Fatalf("vm1 took the VIP from a working holder at %v", starts)
		}
		if m := vm2.member(t, vm1); !m.Healthy || !m.ServiceFailed || !strings.Contains(m.Why, "`vipd resume vm1`") {
			t.Errorf("vm2 says of vm1: %+v", m)
		}
		repair()
		if err := w.daemonOf(vm2).operators.Resume(t.Context(), control.Target{Node: "vm1"}); err != nil {
			t.Fatal(err)
		}
		w.wantServing(t, vm1, 10*time.Second, "after resume")
	})
}

func TestFailoverTurnsToAFailedServiceLast(t *testing.T) {
	afterServiceFailure(t, func(t *testing.T, w *world, repair func()) {
		vm1, vm2, vm3 := w.hosts[0], w.hosts[1], w.hosts[2]
		repair()
		time.Sleep(30 * time.Second) // the back-off
		w.daemonOf(vm2).kill("is killed", true)
		w.wantServing(t, vm3, 4*w.detect, "after the holder has failed")
		vm2.weightedFails.Store(true)
		vm2.boot()
		time.Sleep(3 * w.detect)
		if err := w.daemonOf(vm2).operators.Pause(t.Context(), control.Target{}); err != nil {
			t.Fatal(err)
		}
		w.daemonOf(vm3).kill("is killed", true)
		w.wantServing(t, vm1, 4*w.detect, "when no other host is left")
		if m := vm2.member(t, vm1); m.ServiceFailed {
			t.Errorf("the service is up, and vm2 says of vm1: %+v", m)
		}
	})
}

func TestFailoverByWeightTriesAFailedServiceAgain(t *testing.T) {
	afterServiceFailure(t, func(t *testing.T, w *world, repair func()) {
		repair()
		time.Sleep(30 * time.Second) // the back-off
		w.hosts[2].weightedFails.Store(true)
		time.Sleep(3 * time.Second)
		w.hosts[1].weightedFails.Store(true)
		w.wantServing(t, w.hosts[0], 10*time.Second, "after the holder's check has failed")
	})
}

// hang makes h run its BACKUP hook for d.
func (h *host) hang(t *testing.T, d time.Duration) {
	t.Helper()
	h.unhealthy.Store(true)
	time.Sleep(2 * time.Second)
	h.scripts.notify.hangs.Store(int64(d))
	h.unhealthy.Store(false)
	time.Sleep(3500 * time.Millisecond)
	h.scripts.notify.hangs.Store(0)
}

func TestSuccessorIsNotAHostThatIsStuckInAHook(t *testing.T) {
	for how, leave := range map[string]func(d *vipd) error{
		"failover":      func(d *vipd) error { d.kill("is killed", true); return nil },
		"failing check": func(d *vipd) error { d.host.unhealthy.Store(true); return nil },
		"pause":         func(d *vipd) error { return d.operators.Pause(t.Context(), control.Target{}) },
	} {
		for length, c := range map[string]struct {
			hook time.Duration
			next int
		}{"stuck": {time.Minute, 2}, "short": {500 * time.Millisecond, 1}} {
			t.Run(how+", "+length, func(t *testing.T) {
				monitored(t, Profile{Nodes: 3}, func(h *host) { preferring(h); h.settings.Hooks.Timeout = 2 * time.Minute }, func(t *testing.T, w *world, vm1 *host) {
					vm2 := w.hosts[1]
					vm2.hang(t, c.hook)
					if m, stuck := vm1.member(t, vm2), c.next == 2; !m.Healthy || (m.SlowHook == "BACKUP") != stuck || strings.Contains(m.Why, "BACKUP hook") != stuck {
						t.Errorf("vm1 says of vm2: %+v", m)
					}
					if err := leave(w.daemonOf(vm1)); err != nil {
						t.Fatal(err)
					}
					w.wantServing(t, w.hosts[c.next], 20*time.Second, "while the hook may run")
					w.wantServing(t, vm2, time.Minute, "after the hook")
				})
			})
		}
	}
}

func TestStatusNamesTheHookThatAHolderWaitsFor(t *testing.T) {
	monitored(t, Profile{Nodes: 3}, func(h *host) { h.settings.Hooks.Timeout = 2 * time.Minute }, func(t *testing.T, w *world, vm1 *host) {
		vm2, vm3 := w.hosts[1], w.hosts[2]
		vm2.hang(t, time.Minute)
		if _, err := w.daemonOf(vm1).operators.Transfer(t.Context(), control.Transfer{Node: "vm2"}); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(vm3.status(t).Warnings, ";"); !strings.Contains(got, "(BACKUP) of vm2") || strings.Contains(got, "MASTER") {
			t.Errorf("vm3 warns: %s", got)
		}
		w.wantServing(t, vm2, time.Minute, "after the hook")
	})
}
