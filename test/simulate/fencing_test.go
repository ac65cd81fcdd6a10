package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
)

// onlyPrimary makes the exclusive check pass on one host, or on none if primary is nil.
func (w *world) onlyPrimary(primary *host) {
	for _, h := range w.hosts {
		h.replica.Store(h != primary)
	}
}

func (w *world) besides(h *host) *host {
	if w.hosts[0] == h {
		return w.hosts[1]
	}
	return w.hosts[0]
}

func TestCleanStopIsNotFenced(t *testing.T) {
	unitsOnly := func(h *host) {
		h.rewrites(func(c *config.Config) { c.Hooks = hooks.Config{Fence: c.Hooks.Fence, Timeout: hookTimeout} })
	}
	for name, c := range map[string]struct {
		policy    func(*host)
		meanwhile func(old *host)
	}{
		"planned change":   {defaults, func(*host) {}},
		"crash in the gap": {defaults, func(old *host) { old.retire() }},
		"units only":       {unitsOnly, func(old *host) { old.retire() }},
	} {
		t.Run(name, func(t *testing.T) {
			setUp := func(t *testing.T, w *world, old *host) {
				w.onlyPrimary(nil)
				time.Sleep(15 * time.Second)
				c.meanwhile(old)
				next := w.besides(old)
				w.onlyPrimary(next)
				time.Sleep(30 * time.Second)
				if d := w.serving(false); d == nil || d.host != next || !d.session.Answering() || w.fencings() != 0 {
					t.Errorf("%d fencings, or the new primary does not hold", w.fencings())
				}
			}
			settledCluster(t, Profile{Nodes: 3, Exclusive: true, Fenced: true, Units: true}, c.policy, setUp)
		})
	}
}

func TestHolderThatReturnsAfterItsReleaseIsFenced(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		settledCluster(t, Profile{Nodes: nodes, Exclusive: true, Fenced: true}, defaults, func(t *testing.T, w *world, old *host) {
			daemon := old.session()
			w.onlyPrimary(nil)
			time.Sleep(15 * time.Second)
			w.onlyPrimary(old)
			time.Sleep(30 * time.Second)
			if w.serving(true) != daemon || w.fencings() != 0 {
				t.Fatalf("%d hosts: the primary does not hold again\n%s", nodes, w.timeline)
			}
			if nodes == 1 {
				return
			}
			old.retire()
			w.onlyPrimary(w.besides(old))
			time.Sleep(30 * time.Second)
			if w.serving(true) == nil || w.fencings() != 1 {
				t.Errorf("%d fencings after the crash", w.fencings())
			}
		})
	}
}

func TestRenamedExclusiveCheckElectsNoReplica(t *testing.T) {
	settledCluster(t, Profile{Nodes: 3, Exclusive: true}, defaults, func(t *testing.T, w *world, holder *host) {
		w.onlyPrimary(holder)
		holder.renamed.Store(true)
		holder.reloads(t)
		if starts := holder.starts(10*time.Second, func() {}); len(starts) > 0 || w.serving(true) == nil {
			t.Errorf("the primary has let go, or started again at %v", starts)
		}
		w.onlyPrimary(nil)
		time.Sleep(10 * time.Second)
		for _, h := range w.hosts {
			h.renamed.Store(!h.renamed.Load())
			h.reloads(t)
			time.Sleep(5 * time.Second) // the invariants notice a start
		}
	})
}

func TestHolderThatCannotUnbindHandsOver(t *testing.T) {
	settledCluster(t, Profile{Nodes: 3, Fenced: true, Units: true}, defaults, func(t *testing.T, w *world, holder *host) {
		w.mu.Lock()
		holder.kernel.faults.unbind = true
		holder.disturb(time.Hour)
		w.mu.Unlock()
		holder.noDescriptors.Store(true)
		holder.unhealthy.Store(true)
		time.Sleep(10 * time.Second)
		if d := w.serving(true); d == nil || d.host == holder || w.fencings() != 0 {
			t.Errorf("no other host serves, or %d fencings", w.fencings())
		}
		holder.noDescriptors.Store(false)
		holder.restart()
		time.Sleep(5 * time.Second)
		if warnings := strings.Join(holder.status(t).Warnings, "; "); !strings.Contains(warnings, "can't be removed") {
			t.Errorf("after a restart: %s", warnings)
		}
	})
}

func TestLastResortStartsTheServiceWithoutItsRoutes(t *testing.T) {
	settledCluster(t, Profile{Nodes: 3, Units: true}, defaults, func(t *testing.T, w *world, holder *host) {
		w.mu.Lock()
		for _, h := range w.hosts {
			h.kernel.faults.route = true
			h.kernel.changed()
		}
		w.mu.Unlock()
		time.Sleep(5 * time.Second)
		holder.retire()
		time.Sleep(20 * time.Second)
		if d := w.serving(true); d == nil || !d.host.units.systemd.Peek(d.host.unitNames()[1]).Running() {
			t.Error("no host runs the service")
		}
	})
}
