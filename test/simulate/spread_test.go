package simulate

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/tier"
)

// withNineGroups runs test in a cluster of three hosts that has just formed.
func withNineGroups(t *testing.T, configure func(*config.Config), test func(t *testing.T, w *world)) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: 2 * time.Second})
		w.vips, w.plan = newVIPTable(), layout{}
		for i := range 9 {
			name := fmt.Sprint("g", i)
			w.addGroup(name)
			w.plan[name] = []string{fmt.Sprint("42.159.241.", 131+i)}
		}
		w.spreadAll()
		for _, h := range w.hosts {
			h.layout.Store(new(w.plan))
			for _, part := range h.parts() {
				part.settings.Preempt = false
				configure(&part.settings)
			}
		}
		defer func() {
			w.stop()
			time.Sleep(time.Minute)
		}()
		for _, h := range w.hosts {
			h.boot()
		}
		if err := w.initCluster(); err != nil {
			t.Fatal(err)
		}
		for _, h := range w.hosts[1:] {
			for w.join(h, w.daemonOf(w.hosts[0])) != nil {
				time.Sleep(w.detect)
			}
		}
		time.Sleep(20 * time.Second)
		if test(t, w); t.Failed() || w.failed() {
			t.Error(w.timeline)
		}
	})
}

func (w *world) wantLoads(t *testing.T, when string, want ...int) {
	t.Helper()
	if got := loads(w.holders(w.plan), w.hosts); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("%s, the hosts hold %v groups, want %v in any order", when, got, want)
	}
}

func (w *world) openings() (n int) {
	for _, g := range w.groups {
		g.mu.Lock()
		n += g.totals.Openings
		g.mu.Unlock()
	}
	return n
}

func TestSpreadEvensOutAFailoverWithoutASecondMove(t *testing.T) {
	tier.Verify(t)
	withNineGroups(t, func(*config.Config) {}, func(t *testing.T, w *world) {
		w.wantLoads(t, "after the cluster has formed", 3, 3, 3)
		before := w.openings()
		if before != 9+6 {
			t.Errorf("%d moves have spread the groups", before-9)
		}
		w.hosts[0].retire()
		time.Sleep(2 * w.detect)
		w.wantLoads(t, "after a crash", 0, 4, 5)
		w.hosts[0].reinstate()
		time.Sleep(90 * time.Second)
		w.wantLoads(t, "after the host has returned", 0, 4, 5)
		if moves := w.openings() - before; moves != 3 {
			t.Errorf("%d moves for 3 groups", moves)
		}
		for _, h := range w.hosts {
			h.retire()
		}
		for _, h := range w.hosts {
			h.reinstate()
			time.Sleep(8 * time.Second)
		}
		time.Sleep(10 * time.Second)
		w.wantLoads(t, "after a cold start", 3, 3, 3)
		w.daemonOf(w.hosts[1]).session.Stop()
		time.Sleep(w.detect)
		if got := loads(w.holders(w.plan), w.hosts); max(got[0], got[2]) > 5 {
			t.Errorf("after a stop, the hosts hold %v groups", got)
		}
	})
}

func TestSpreadReturnsAShareToAHostThatPreempts(t *testing.T) {
	withNineGroups(t, func(c *config.Config) { c.Preempt, c.PreemptDelay = true, 10*time.Second }, func(t *testing.T, w *world) {
		crash := func() {
			w.hosts[2].retire()
			time.Sleep(2 * w.detect)
			w.hosts[2].reinstate()
			time.Sleep(40 * time.Second)
		}
		crash()
		w.wantLoads(t, "after the first failback", 3, 3, 3)
		crash()
		w.wantLoads(t, "during the hold-down", 0, 4, 5)
		time.Sleep(40 * time.Second)
		w.wantLoads(t, "after the hold-down and the delay", 3, 3, 3)
	})
}

func TestSpreadYieldsToPriority(t *testing.T) {
	withNineGroups(t, func(c *config.Config) {
		if c.Node.Name == "vm3" {
			c.Node.Priority = 50
		}
	}, func(t *testing.T, w *world) {
		if got := loads(w.holders(w.plan), w.hosts); !slices.Equal(got, []int{5, 4, 0}) {
			t.Errorf("the hosts hold %v groups", got)
		}
		w.hosts[0].retire()
		time.Sleep(2 * w.detect)
		w.wantLoads(t, "after a crash", 0, 0, 9)
	})
}

func TestSpreadBeginsWithAReload(t *testing.T) {
	withNineGroups(t, func(c *config.Config) { c.Spread = false }, func(t *testing.T, w *world) {
		w.wantLoads(t, "without the key", 0, 0, 9)
		for _, h := range w.hosts {
			h.rewrites(func(c *config.Config) {
				for _, part := range c.All() {
					part.Spread = true
				}
			})
			h.reloads(t)
			time.Sleep(5 * time.Second)
		}
		w.wantLoads(t, "with the key", 3, 3, 3)
		moved := w.holders(w.plan)
		w.daemonOf(w.hosts[1]).kill("is killed", false)
		w.hosts[1].boot()
		time.Sleep(20 * time.Second)
		after := w.holders(w.plan)
		maps.DeleteFunc(moved, func(_ string, h *host) bool { return h == w.hosts[1] })
		for name, h := range moved {
			if after[name] != h {
				t.Errorf("%s has left %s when another host restarted", name, h.name)
			}
		}
	})
}
