package simulate

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/tier"
)

// restartWorld runs test in a calm cluster with a named group, units, a holder check and a fence hook.
func restartWorld(t *testing.T, p Profile, test func(t *testing.T, w *world, holder *host)) {
	t.Helper()
	p.Detect = cmp.Or(p.Detect, 500*time.Millisecond)
	p.Groups, p.Units, p.Monitored, p.Fenced = true, true, true, true
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, p)
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(20 * time.Second)
		done := make(chan struct{})
		defer close(done)
		w.running.Go(func() { w.watch(done) })
		test(t, w, w.serving(true).host)
		if w.failed() || t.Failed() {
			t.Errorf("%q %q\n%s", w.broken, w.group.broken, w.timeline)
		}
	})
}

// restartTaking restarts the daemon of h with a new process that needs so long to start, and waits for the outcome.
func (w *world) restartTaking(t *testing.T, h *host, start time.Duration) control.Restarted {
	t.Helper()
	w.mu.Lock()
	h.restarted.startTime = start
	w.mu.Unlock()
	if err := h.session().restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	time.Sleep(start + 8*time.Second)
	outcome, _ := h.session().operators.Restarted(t.Context())
	return outcome
}

// effects counts what a restart must not cause, in all groups.
func (w *world) effects() (all Totals) {
	for _, in := range append([]*world{w}, w.groups...) {
		in.mu.Lock()
		all.Add(Totals{Hooks: in.totals.Hooks, UnitStarts: in.totals.UnitStarts, Fencings: in.totals.Fencings, Openings: in.totals.Openings})
		in.mu.Unlock()
	}
	return all
}

func TestRestartInTimeHasNoEffect(t *testing.T) {
	tier.Verify(t)
	for name, p := range map[string]Profile{
		"three hosts": {Nodes: 3, Relay: true}, "five hosts": {Nodes: 5}, "one host": {Nodes: 1},
		"pair": {Nodes: 2, TwoVoters: true}, "store witness": {Nodes: 2, Stored: true},
	} {
		t.Run(name, func(t *testing.T) {
			restartWorld(t, p, func(t *testing.T, w *world, holder *host) {
				before := w.effects()
				for _, h := range w.hosts {
					if outcome := w.restartTaking(t, h, 100*time.Millisecond); len(outcome.Lost) > 0 || outcome.Pause > 0 || h == holder && len(outcome.Kept) == 0 {
						t.Errorf("%s: %+v", h.name, outcome)
					}
				}
				if after := w.effects(); after != before || holder.session().node.Holders.Changes().Loss > 0 {
					t.Errorf("before: %s\nafter: %s", before, after)
				}
			})
		})
	}
}

func TestRestartKeepsUnhealthyHolderOfFrozenCluster(t *testing.T) {
	restartWorld(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host) {
		if err := holder.session().node.Orders.Freeze(t.Context()); err != nil {
			t.Fatal(err)
		}
		holder.unhealthy.Store(true)
		time.Sleep(10 * time.Second)
		before := w.effects()
		w.restartTaking(t, holder, 100*time.Millisecond)
		if after := w.effects(); after != before {
			t.Errorf("before: %s\nafter: %s", before, after)
		}
	})
}

func TestRestartLateKeepsServiceBehindClosedGate(t *testing.T) {
	restartWorld(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host) {
		before := w.effects()
		outcome := w.restartTaking(t, holder, election.RestartTimeout-w.detect)
		after := w.effects()
		if before.Openings = after.Openings; after != before || len(outcome.Kept) == 0 || outcome.Pause == 0 {
			t.Errorf("%+v\nbefore: %s\nafter: %s", outcome, before, after)
		}
	})
}

// A host that needs a long detect is slow to start a process too, so the wait for it must not be used up by detect.
func TestRestartIsAwaitedBeyondDetect(t *testing.T) {
	for name, p := range map[string]Profile{"three hosts": {Nodes: 3}, "a pair": pairOf(pair.Fence)} {
		for _, detect := range []time.Duration{500 * time.Millisecond, 3 * time.Second} {
			p.Detect = detect
			t.Run(name+"/"+detect.String(), func(t *testing.T) {
				restartWorld(t, p, func(t *testing.T, w *world, holder *host) {
					before := w.effects()
					outcome := w.restartTaking(t, holder, election.RestartTimeout+detect/2)
					after := w.effects()
					if before.Openings = after.Openings; after != before || len(outcome.Kept) == 0 || len(outcome.Lost) > 0 {
						t.Errorf("%+v\nbefore: %s\nafter: %s", outcome, before, after)
					}
				})
			})
		}
	}
}

func TestRestartTooLateFailsOverAndFences(t *testing.T) {
	restartWorld(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host) {
		w.mu.Lock()
		holder.restarted.startTime = time.Minute
		w.mu.Unlock()
		if err := holder.session().restart(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2*election.RestartTimeout + 2*w.detect) // a silent host gets as long as the cluster has had no leader
		if d := w.serving(false); d == nil || d.host == holder || w.effects().Fencings == 0 {
			t.Errorf("no other host has taken over and fenced %s", holder.name)
		}
	})
}

func TestRestartWaitsForRunningHook(t *testing.T) {
	restartWorld(t, Profile{Nodes: 3}, func(t *testing.T, w *world, holder *host) {
		standby := w.hosts[0]
		if standby == holder {
			standby = w.hosts[1]
		}
		standby.scripts.notify.hangs.Store(int64(5 * time.Second))
		standby.unhealthy.Store(true)
		time.Sleep(2 * time.Second)
		before := w.effects()
		w.restartTaking(t, standby, 100*time.Millisecond)
		if d := standby.session(); w.effects() != before || d.script.last != "FAULT" {
			t.Errorf("the FAULT hook was interrupted or repeated: %+v", d.script)
		}
	})
}
