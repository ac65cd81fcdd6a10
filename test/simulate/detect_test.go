package simulate

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
)

// withCluster runs f on three hosts without faults, with detect 1s.
func withCluster(t *testing.T, f func(*testing.T, *nemesis)) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		n := newNemesis(newWorld(1, Profile{Nodes: 3, Detect: time.Second}), 1)
		n.rng = newRandom(1, 1)
		if n.formCluster() {
			f(t, n)
		}
		n.stop()
		if n.failed() || t.Failed() {
			t.Errorf("%q\n%s", n.broken, n.timeline)
		}
		time.Sleep(2 * time.Minute)
	})
}

func TestDetectBelowFiveRoundTripsIsRefused(t *testing.T) {
	withCluster(t, func(t *testing.T, n *nemesis) {
		n.delayAll(40 * time.Millisecond)
		time.Sleep(3 * time.Second)
		holder := n.serving(true)
		for _, detect := range []time.Duration{50 * time.Millisecond, 350 * time.Millisecond} {
			if err := n.tryDetect(detect); err == nil || holder.node.Timing().Number != 0 {
				t.Errorf("detect %s: %v; the cluster has %+v", detect, err, holder.node.Timing())
			}
		}
		if err := n.tryDetect(500 * time.Millisecond); err != nil || n.totals.Openings != 1 {
			t.Errorf("detect 500ms: %v; gates have opened %d times", err, n.totals.Openings)
		}
	})
}

func TestDetectIsNotLoweredIfTheNetworkSlowsDuringTheChange(t *testing.T) {
	withCluster(t, func(t *testing.T, n *nemesis) {
		time.AfterFunc(time.Second, func() { n.delayAll(40 * time.Millisecond) })
		err := n.tryDetect(300 * time.Millisecond)
		if got := n.serving(true).node.Timing(); err == nil || got.Number == 0 || got.Detect != time.Second || got.Next != 0 {
			t.Errorf("%v; the cluster has %+v", err, got)
		}
	})
}

func TestDetectCanBeRaisedOnANetworkTooSlowToElectALeader(t *testing.T) {
	for _, delay := range []time.Duration{40 * time.Millisecond, 120 * time.Millisecond} {
		withCluster(t, func(t *testing.T, n *nemesis) {
			if err := n.tryDetect(50 * time.Millisecond); err != nil {
				t.Error(err)
			}
			n.delayAll(delay)
			time.Sleep(10 * time.Second)
			if n.serving(false) != nil {
				t.Error("a host holds although the network is too slow")
			}
			if err := n.tryDetect(time.Second); err != nil {
				t.Errorf("delay %s: %v", delay, err)
			}
			n.checkRecovery()
		})
	}
}

func TestAnEditedDetectIsIgnoredByAReloadAndAtTheNextBoot(t *testing.T) {
	wired(t, Profile{Nodes: 3, Groups: true}, func(r *rig) {
		edited := map[*host]time.Duration{r.vm1: 3 * r.detect, r.vm2: r.detect / 4, r.vm3: 2 * r.detect}
		for h, detect := range edited {
			h.rewrites(func(c *config.Config) { *c = *c.WithDetect(detect) })
		}
		usesTheClusters := func(h *host) bool {
			for _, part := range h.parts() {
				if d := part.session(); d == nil || d.node.Detect() != r.detect || d.settings.Load().Detect != r.detect {
					return false
				}
			}
			return r.says(h, diag.CodeDetectIgnored).Code != ""
		}
		for _, h := range r.hosts {
			h.reloads(r.t)
			r.within(r.detect, h.name+" warns after the reload", func() bool { return usesTheClusters(h) })
		}
		for _, h := range r.hosts {
			h.cutPower("loses its power")
		}
		for _, h := range r.hosts {
			h.boot()
		}
		r.checkRecovery()
		for _, h := range r.hosts {
			r.within(r.detect, h.name+" warns after the boot", func() bool { return usesTheClusters(h) })
		}
	})
}
