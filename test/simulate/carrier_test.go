package simulate

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/switchover"
)

// inQuietWorld runs test in a cluster that has settled and has no faults but those of the test.
func inQuietWorld(t *testing.T, p Profile, grace time.Duration, test func(t *testing.T, n *nemesis)) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, p)
		defer func() {
			w.stop()
			time.Sleep(time.Minute) // goroutines that wait for an answer give up
		}()
		for _, h := range w.hosts {
			h.clock.rate, h.settings.Grace = 1, grace
		}
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(10 * time.Second)
		test(t, &nemesis{world: w, healed: make(chan struct{}), rng: newRandom(1, 1000)})
		if w.failed() || t.Failed() {
			t.Errorf("%q\n%s", w.broken, w.timeline)
		}
	})
}

// The loss begins at every phase of the heartbeats. It must cost no lease, and run no hook on any host.
func TestCarrierLossOfAlmostHalfOfDetectCostsNothing(t *testing.T) {
	inQuietWorld(t, Profile{Nodes: 3, Detect: 500 * time.Millisecond}, 0, func(t *testing.T, n *nemesis) {
		holder := n.serving(true).host
		state := func() (hooks [3]time.Time, opened time.Time) {
			n.world.mu.Lock()
			defer n.world.mu.Unlock()
			for i, h := range n.hosts {
				hooks[i] = h.daemon.script.since
			}
			return hooks, holder.kernel.opened
		}
		hooks, opened := state()
		for i := range 45 {
			hosts := [][]*host{{holder}, n.others(holder)[:1], n.hosts}[i%3]
			n.loseCarrier(n.times(0.49), hosts...)
			time.Sleep(n.times(6.01))
			if nowHooks, nowOpened := state(); nowHooks != hooks || !nowOpened.Equal(opened) || n.serving(true) == nil {
				t.Fatalf("loss %d, on %s, has run a hook or closed the gate", i, names(hosts))
			}
		}
	})
}

func TestCarrierLossOnAllHostsIsCoveredByGrace(t *testing.T) {
	inQuietWorld(t, Profile{Nodes: 3, Detect: 500 * time.Millisecond}, 10*time.Second, func(t *testing.T, n *nemesis) {
		holder := n.serving(true)
		n.loseCarrier(time.Minute, n.hosts...)
		time.Sleep(9 * time.Second)
		if s := holder.session.Agent().State(); !s.Addresses.Complete || s.Hook.Role != "MASTER" || s.Addresses.Obstacle == "" {
			t.Errorf("during the grace period: %+v", s)
		}
		time.Sleep(5 * time.Second)
		if s := holder.session.Agent().State(); s.Addresses.Bound || s.Hook.Role == "MASTER" {
			t.Errorf("after the grace period: %+v", s)
		}
		time.Sleep(time.Minute)
	})
}

// The peer takes over after 0.95 T. The holder's stop must begin as soon as the lease no longer rests on the peer, whatever
// the phase of the heartbeats and of the daemon's timers.
func TestPairsHolderWithoutCarrierStopsWithinALease(t *testing.T) {
	for _, detect := range []time.Duration{500 * time.Millisecond, 900 * time.Millisecond, 3 * time.Second} {
		t.Run(detect.String(), func(t *testing.T) {
			wired(t, Profile{Nodes: 2, Pair: pair.Available, Detect: detect}, func(r *rig) {
				n := &nemesis{world: r.world, healed: make(chan struct{}), rng: newRandom(1, 1000)}
				for i := range 10 {
					time.Sleep(n.rng.between(10*detect, 11*detect))
					before := len(r.calls("FAULT"))
					n.loseCarrier(3*detect, r.serving(true).host)
					time.Sleep(n.times(0.77))
					if len(r.calls("FAULT")) == before {
						t.Errorf("loss %d: the FAULT hook has not begun", i)
					}
				}
			}, func(h *host) { h.clock.rate = 1 })
		})
	}
}

// A client that the new holder resets reconnects at once, through any member.
func TestRelaysAreToldOfTheHolderBeforeItBinds(t *testing.T) {
	busy := &Starvation{OneIn: 2, Wait: time.Millisecond, MostWait: 3 * time.Millisecond} // goroutines overtake each other
	inQuietWorld(t, Profile{Nodes: 3, Detect: 500 * time.Millisecond, Relay: true, Starvation: busy}, 0, func(t *testing.T, n *nemesis) {
		for _, h := range n.hosts {
			n.world.mu.Lock()
			h.kernel.boundUngreeted = false // the first holder has no predecessor
			n.world.mu.Unlock()
		}
		for range 20 {
			if _, err := n.serving(true).node.Mover.Move(t.Context(), switchover.Move{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Second)
		}
		n.world.mu.Lock()
		defer n.world.mu.Unlock()
		for _, h := range n.hosts {
			if h.kernel.boundUngreeted || h.kernel.relay == nil {
				t.Errorf("%s has bound the VIP while the members relayed to the previous holder", h.name)
			}
		}
	})
}
