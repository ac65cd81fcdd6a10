package simulate

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
)

// monitored runs a test on a cluster with a holder check, in which the service is up.
func monitored(t *testing.T, p Profile, policy func(h *host), test func(t *testing.T, w *world, holder *host)) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		p.Monitored, p.Detect = true, 4*time.Second
		w := newWorld(1, p)
		defer w.stop()
		for _, h := range w.hosts {
			policy(h)
		}
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		done := make(chan struct{})
		defer close(done)
		w.running.Go(func() { w.watch(done) })
		time.Sleep(time.Minute)
		holder := w.answering()
		if holder == nil {
			t.Fatalf("no service answers\n%s", w.timeline)
		}
		test(t, w, holder)
		if w.failed() || t.Failed() {
			t.Errorf("%v\n%s", w.broken, w.timeline)
		}
	})
}

func defaults(*host) {}

// answering returns the host on which clients reach the service; nil if there is none.
func (w *world) answering() *host {
	d := w.serving(true)
	w.mu.Lock()
	defer w.mu.Unlock()
	if d == nil || !d.host.service.answers() {
		return nil
	}
	return d.host
}

func (h *host) status(t *testing.T) control.Status {
	t.Helper()
	s, err := h.world.daemonOf(h).operators.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s.Complete()
}

// starts watches for a while, and returns the times at which the service of h was started. It calls
// meanwhile every second.
func (h *host) starts(d time.Duration, meanwhile func()) (times []time.Time) {
	last := time.Now()
	for end := last.Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		h.world.mu.Lock()
		if since := h.daemon.script.since; since.After(last) {
			last, times = since, append(times, since)
		}
		h.world.mu.Unlock()
		meanwhile()
	}
	return times
}

// wantSteady checks that the attempts of ten minutes neither hurry nor slow down.
func wantSteady(t *testing.T, times []time.Time) {
	t.Helper()
	if len(times) < 10 {
		t.Errorf("%d attempts in ten minutes: %v", len(times), times)
	}
	for i := 1; i < len(times); i++ {
		if pause := times[i].Sub(times[i-1]); pause < 30*time.Second || pause > time.Minute {
			t.Errorf("an attempt follows after %s", pause)
		}
	}
}

func (w *world) breakAll() {
	for _, h := range w.hosts {
		h.breakService(true)
		h.killService()
	}
}

func TestADeadServiceCausesASwitchover(t *testing.T) {
	for name, c := range map[string]struct {
		profile Profile
		policy  func(h *host)
	}{
		"three hosts":        {Profile{Nodes: 3}, defaults},
		"a witness host":     {Profile{Nodes: 3}, func(h *host) { h.settings.Node.Witness = h.name == "vm3" }},
		"a witness in store": {Profile{Nodes: 2, Stored: true}, defaults},
		"relay":              {Profile{Nodes: 3, Relay: true}, defaults},
		"stop_last":          {Profile{Nodes: 3}, func(h *host) { h.settings.StopLast = true }},
		"drain_time":         {Profile{Nodes: 3}, func(h *host) { h.settings.DrainTime = time.Minute }},
	} {
		t.Run(name, func(t *testing.T) {
			monitored(t, c.profile, c.policy, func(t *testing.T, w *world, holder *host) {
				for _, h := range w.hosts {
					if s := h.status(t); len(s.Warnings) > 0 || s.Holder.Service != control.ServiceUp {
						t.Errorf("%s before: service %q, warnings %q", h.name, s.Holder.Service, s.Warnings)
					}
				}
				holder.killService()
				time.Sleep(8 * time.Second)
				next := w.answering()
				if next == nil || next == holder {
					t.Fatalf("no other host serves\n%s", w.timeline)
				}
				s := holder.status(t)
				if b := s.Node.Backoff; b == nil || b.Failures != 1 || s.Node.State != control.StateFault || s.Checks[1].State != control.CheckStandby {
					t.Errorf("the failed host: %+v, checks %+v", s.Node, s.Checks)
				}
				if s := next.status(t); len(s.Down()) > 0 || !strings.Contains(strings.Join(s.Warnings, ";"), "app: connection refused (hint: it may try again at") {
					t.Errorf("the new holder warns of %q", s.Warnings)
				}
				time.Sleep(30 * time.Second)
				var want []string
				if !slices.ContainsFunc(w.others(holder), func(h *host) bool { return h != next && !h.settings.Node.Witness }) {
					want = []string{diag.StandbysFailed([]string{holder.name}).String()}
				}
				if s := holder.status(t); !slices.Equal(s.Warnings, want) || s.Node.Backoff != nil || w.answering() != next {
					t.Errorf("after the back-off: %+v, warnings %q", s.Node, s.Warnings)
				}
			})
		})
	}
}

func TestAServiceThatFailsEverywhereIsCriticalAndRetriedSteadily(t *testing.T) {
	tier.Verify(t)
	for name, c := range map[string]struct {
		nodes   int
		release bool
	}{"hold": {3, false}, "release": {3, true}, "single host, hold": {1, false}, "single host, release": {1, true}} {
		t.Run(name, func(t *testing.T) {
			monitored(t, Profile{Nodes: c.nodes}, func(h *host) { h.settings.ReleaseUnwell = c.release }, func(t *testing.T, w *world, holder *host) {
				w.breakAll()
				time.Sleep(25 * time.Second) // each host has had its turn
				if held := holder.status(t).Holder != nil; held == c.release {
					t.Errorf("a host holds: %v", held)
				}
				turn := 0
				wantSteady(t, holder.starts(10*time.Minute, func() {
					turn++
					if s := w.hosts[turn%len(w.hosts)].status(t); len(s.Down())+len(s.Unheld()) == 0 {
						t.Errorf("%s is not critical: %+v", s.Node.Name, s.Holder)
					}
				}))
				for _, h := range w.hosts {
					h.breakService(false)
				}
				if err := w.daemonOf(holder).operators.Resume(t.Context(), control.Target{}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(15 * time.Second)
				if s := holder.status(t); w.answering() != holder || s.Holder.Service != control.ServiceUp {
					t.Errorf("resume does not end the back-off: %+v", s.Node)
				}
			})
		})
	}
}

func TestAFrozenClusterNeitherMovesNorRestartsADeadService(t *testing.T) {
	monitored(t, Profile{Nodes: 3}, defaults, func(t *testing.T, w *world, holder *host) {
		operators := w.daemonOf(holder).operators
		if err := operators.Freeze(t.Context()); err != nil {
			t.Fatal(err)
		}
		holder.killService()
		if starts := holder.starts(2*time.Minute, func() {}); len(starts) > 0 {
			t.Errorf("restarted at %v", starts)
		}
		for _, h := range w.hosts {
			if s := h.status(t); len(s.Down()) != 1 || s.Holder.Name != holder.name {
				t.Errorf("%s says: %+v", h.name, s.Holder)
			}
		}
		w.startThaw()
		if err := operators.Thaw(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		if next := w.answering(); next == nil || next == holder {
			t.Error("no switchover after the thaw")
		}
	})
}

func TestADeadServiceMovesOnlyItsGroup(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Groups: true}, func(h *host) { h.group.settings.Node.Witness = false }, func(t *testing.T, w *world, holder *host) {
		inGroup := w.group.answering()
		inGroup.killService()
		time.Sleep(8 * time.Second)
		if next := w.group.answering(); next == nil || next == inGroup || w.answering() != holder {
			t.Error("the group has not moved alone")
		}
		w.group.breakAll()
		time.Sleep(20 * time.Second)
		for _, h := range w.hosts {
			if down := h.status(t).Down(); !slices.Equal(down, []string{"web"}) {
				t.Errorf("%s says that %q are down", h.name, down)
			}
		}
	})
}

func TestAReloadAddsChangesAndRemovesAHolderCheck(t *testing.T) {
	monitored(t, Profile{Nodes: 1}, defaults, func(t *testing.T, w *world, holder *host) {
		reload := func(want string, change func(c *config.Config)) {
			t.Helper()
			holder.edit.Store(&change)
			if err := w.daemonOf(holder).reload(t.Context()); err != nil {
				t.Fatal(err)
			}
			starts := holder.starts(4*time.Second, func() {})
			if s := holder.status(t); s.Holder.Service != want || (s.Node.Backoff != nil) != (want == control.ServiceDown) || len(starts) > 0 {
				t.Errorf("service %q, want %q; back-off %+v, starts %v", s.Holder.Service, want, s.Node.Backoff, starts)
			}
		}
		remove := func(c *config.Config) { c.Checks = c.Checks[:1] }
		reload("", remove)
		reload(control.ServiceUp, func(*config.Config) {})
		reload("", remove)
		holder.killService()
		reload(control.ServiceDown, func(*config.Config) {})
		reload(control.ServiceDown, func(c *config.Config) { c.Checks[1].Fall = 100 })
		reload("", remove)
	})
}

func TestADrillOfAHolderCheckLeavesNoBackoff(t *testing.T) {
	monitored(t, Profile{Nodes: 3}, func(h *host) {
		only := func(c *config.Config) { c.Checks = []health.Check{h.world.holderCheck()} }
		h.edit.Store(&only)
	}, func(t *testing.T, w *world, holder *host) {
		w.rehearse(t, w.daemonOf(holder), control.DrillOrder{Kind: "check", Back: true})
		if s := w.daemonOf(holder).agent.State(); s.Backoff.Failures != 0 || s.Service.Failed {
			t.Errorf("after the drill: %+v, %+v", s.Backoff, s.Service)
		}
	})
}

func TestTheInvariantsOfTheServiceAreSeenToBeBroken(t *testing.T) {
	monitored(t, Profile{Nodes: 3}, func(h *host) {
		blind := func(c *config.Config) { c.Checks[1].Fall = 100 }
		h.edit.Store(&blind)
	}, func(t *testing.T, w *world, holder *host) {
		w.checksService(t.Context(), w.daemonOf(w.hosts[(slices.Index(w.hosts, holder)+1)%3]))
		holder.killService()
		time.Sleep(40 * time.Second)
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, want := range []string{"the holder check runs, and the service is not started", "the service has been dead for"} {
			if !strings.Contains(strings.Join(w.broken, "\n"), want) {
				t.Errorf("%q is not among %q", want, w.broken)
			}
		}
		w.broken = nil
	})
}

func TestTheStagedDeathOfAServiceLastsUntilItsVerdict(t *testing.T) {
	monitored(t, Profile{Nodes: 3}, defaults, func(t *testing.T, w *world, _ *host) {
		w.killFrozenService()
		if w.tally.verdicts[invDeadServiceSeen.index].Load() == 0 {
			t.Error("the invariant has no verdict")
		}
	})
}
