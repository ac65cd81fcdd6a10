package simulate

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
)

// The members measure for how long nobody held, without clocks that agree. Here the simulation knows
// the truth.
func TestTheHistorySaysForHowLongNobodyHeld(t *testing.T) {
	tier.Verify(t)
	const detect = 500 * time.Millisecond
	const slack = 5 * time.Millisecond // calls between the hosts, and the polling of held
	tests := map[string]struct {
		happens         func(w *world, holder *vipd)
		measured        cluster.Accuracy
		shorter, longer time.Duration // by which the history may differ from the truth
		why             string
	}{
		"crash": {func(_ *world, d *vipd) { d.lose() }, cluster.AtMost, 0, detect / 5, "was unreachable for 500ms"},
		"the daemon is killed, and the gate stays open for the rest of the lease": {func(_ *world, d *vipd) {
			d.kill("is killed", false)
		}, cluster.AtMost, 0, detect * 95 / 100, "was unreachable for 500ms"},
		"transfer": {func(w *world, d *vipd) {
			if _, err := d.operators.Transfer(context.Background(), control.Transfer{}); err != nil {
				w.fail("transfer: %v", err)
			}
		}, cluster.Exact, 0, 0, "asked for by "},
		"SIGTERM": {func(w *world, d *vipd) {
			w.mu.Lock()
			d.stopping, d.host.down = true, true
			w.mu.Unlock()
			d.session.Stop()
		}, cluster.Exact, 0, 0, "the holder was stopped"},
		"cut off for good": {(*world).isolate, cluster.AtMost, 0, detect * 95 / 100, "was unreachable for 500ms"},
		"cut off for a while": {func(w *world, d *vipd) {
			w.isolate(d)
			time.Sleep(3 * time.Second)
			w.network.heal()
		}, cluster.Exact, 0, 0, "was unreachable for 500ms"},
		"no majority for a while": {func(w *world, _ *vipd) {
			for _, d := range w.alive() {
				w.isolate(d)
			}
			time.Sleep(5 * time.Second)
			w.network.heal()
		}, cluster.Exact, 0, 0, ""},
		"the new holder was off, and only a host that can't hold has heard the holder before": {func(w *world, holder *vipd) {
			others := slices.DeleteFunc(w.alive(), func(d *vipd) bool { return d == holder })
			others[0].agent.Report(agent.PauseChanged{Paused: true})
			others[1].kill("is killed", true)
			time.Sleep(time.Second)
			holder.lose()
			others[1].host.boot()
		}, cluster.AtMost, 0, detect / 5, "has been unreachable since vipd was started on "},
		"all hosts are off for a while": {func(w *world, _ *vipd) {
			time.Sleep(65 * time.Second)
			for _, d := range w.alive() {
				d.lose()
			}
			time.Sleep(time.Minute)
			for _, h := range w.hosts {
				w.mu.Lock()
				h.down = false
				w.mu.Unlock()
				h.boot()
			}
		}, cluster.About, 0, time.Minute, ""},
		"the holder can't have the address, and no other host can": {func(w *world, holder *vipd) {
			for _, d := range w.alive() {
				if d != holder {
					d.agent.Report(agent.PauseChanged{Paused: true})
				}
			}
			time.Sleep(time.Second)
			holder.host.refuse(true)
			time.Sleep(5 * time.Second)
			holder.host.refuse(false)
		}, cluster.Exact, 0, 0, "the gate is not armed"},
	}
	for what, test := range tests {
		t.Run(what, func(t *testing.T) {
			setRandom(t, 1)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 3, Detect: detect})
				defer w.stop()
				for _, h := range w.hosts {
					h.clock.rate = 1
				}
				if !w.formCluster() {
					t.Fatal(w.broken)
				}
				time.Sleep(10 * time.Second)
				before := w.serving(true).node.Holders.Unheld()
				truth := w.observeUnheld(func() { test.happens(w, w.serving(true)) })
				d := w.serving(true)
				c := d.node.Status().History.Last()
				t.Logf("nobody held for %s; the history says %s %s, %s", truth, c.Measured, c.Unheld, c.Reason)
				if c.Measured != test.measured || c.Unheld < truth-test.shorter-slack || c.Unheld > truth+test.longer+slack ||
					!strings.Contains(c.Reason, test.why) || c.ReasonCode == "" {
					t.Errorf("nobody held for %s, and the history says: %+v\n%s", truth, c, w.timeline)
				}
				if sum := d.node.Holders.Unheld() - before; sum < c.Unheld {
					t.Errorf("the sum grew by %s, and nobody held for %s", sum, c.Unheld)
				}
				if planned := c.Stopping > 0; planned != c.Planned || c.Stopping > 10*time.Millisecond {
					t.Errorf("the service was being stopped for %s", c.Stopping)
				}
				if !c.Again && (c.Started <= 0 || c.Started > slack+5*time.Millisecond) {
					t.Errorf("the notify script took %s", c.Started)
				}
			})
		})
	}
}

// A holder that was cut off says why, also if its successor has handed over since.
func TestTheHistorySaysWhyAHolderWasLostAlsoAfterTheNextChange(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: 500 * time.Millisecond})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(10 * time.Second)
		lost := w.serving(true)
		w.isolate(lost)
		time.Sleep(3 * time.Second)
		if _, err := w.serving(true).operators.Transfer(t.Context(), control.Transfer{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		w.network.heal()
		time.Sleep(5 * time.Second)
		history := w.serving(true).node.Status().History
		c := history[len(history)-2]
		if c.From != lost.host.name || c.Measured != cluster.AtMost || c.LostCode != diag.LostNoQuorum {
			t.Errorf("the history says: %+v\n%s", c, w.timeline)
		}
	})
}

// isolate cuts the network between a host and all hosts, and leaves the host on.
func (w *world) isolate(d *vipd) {
	for _, to := range w.hosts {
		w.network.change(d.host.address, to.address, func(l *link) { l.cut = true })
		w.network.change(to.address, d.host.address, func(l *link) { l.cut = true })
	}
}

// refuse takes the gate from a host and lets nobody put it back, or lets the daemon do so.
func (h *host) refuse(refuses bool) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	if h.kernel.faults.arm = refuses; refuses {
		h.kernel.disarm(h.clock.now())
		h.kernel.changed()
	}
}

// observeUnheld returns the longest time for which no host had the address behind an open gate, from
// the call of happens until 20 s after its end.
func (w *world) observeUnheld(happens func()) (longest time.Duration) {
	over, seen := make(chan struct{}), make(chan time.Duration)
	go func() {
		var worst time.Duration
		for held := time.Now(); ; time.Sleep(time.Millisecond) {
			select {
			case <-over:
				seen <- worst
				return
			default:
			}
			if worst = max(worst, time.Since(held)); w.held() {
				held = time.Now()
			}
		}
	}()
	happens()
	time.Sleep(20 * time.Second)
	close(over)
	return <-seen
}

// held reports whether some host has the address behind an open gate.
func (w *world) held() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		if now := h.clock.now(); h.kernel.isOpen(now) && h.kernel.has(now) {
			return true
		}
	}
	return false
}
