package simulate

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/agent"
)

// Scripts rely on the holder that a status names. All hosts that can know the holder must name the
// host that has the address behind an open gate. If no host has the address, a status must name no
// holder.
func TestTheHolderIsWhoeverHolds(t *testing.T) {
	cut := func(w *world, from *host) {
		for _, to := range w.hosts {
			w.network.change(from.address, to.address, func(l *link) { l.cut = true })
			w.network.change(to.address, from.address, func(l *link) { l.cut = true })
		}
	}
	tests := map[string]struct {
		policy  func(h *host)
		happens func(w *world, holder *host)
		holds   bool   // in the end another host holds
		why     string // what the status of the host says of a leader that does not hold
	}{
		"all hosts are unhealthy, and hold nothing then": {func(h *host) { h.settings.ReleaseUnwell = true }, func(w *world, _ *host) {
			for _, h := range w.hosts {
				h.unhealthy.Store(true)
			}
		}, false, "leads, and does not hold: ineligible: all hosts are unhealthy"},
		"both hosts are paused, and a witness is left": {func(h *host) { h.settings.Node.Witness = h.name == "vm3" }, func(w *world, holder *host) {
			for _, h := range w.hosts[:2] {
				w.daemonOf(h).agent.Report(agent.PauseChanged{Paused: true})
			}
			time.Sleep(time.Second)
			w.daemonOf(holder).kill("is killed", false)
		}, false, "leads, and does not hold: "},
		"the new holder waits for the fence hook": {func(h *host) { h.settings.Hooks.Fence = []string{"fence"} }, func(w *world, holder *host) {
			for _, h := range w.hosts {
				h.scripts.fence.fails.Store(true)
			}
			cut(w, holder)
		}, false, "leads, and does not hold yet: the previous holder can't be fenced: exit status 1"},
		"the holder is cut off": {func(*host) {}, cut, true, ""},
	}
	for what, test := range tests {
		t.Run(what, func(t *testing.T) {
			setRandom(t, 1)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 3, Detect: time.Second})
				defer w.stop()
				for _, h := range w.hosts {
					test.policy(h)
				}
				if !w.formCluster() {
					t.Fatal(w.broken)
				}
				time.Sleep(10 * time.Second)
				holder := w.serving(true)
				for _, d := range w.alive() {
					if got, _ := d.node.Ask(t.Context()).Holder(); got.Name != name(holder) {
						t.Errorf("%s names %q, and %s holds", d.host.name, got.Name, name(holder))
					}
				}
				test.happens(w, holder.host)
				time.Sleep(10 * time.Second)
				now := w.serving(false)
				if (now != nil && w.hasAddress(now)) != test.holds {
					t.Fatalf("%s holds\n%s", name(now), w.timeline)
				}
				for _, d := range w.alive() {
					s := d.node.Ask(t.Context())
					want := ""
					if test.holds && d.host != holder.host {
						want = now.host.name
					}
					if got, _ := s.Holder(); got.Name != want {
						t.Errorf("%s names %q as the holder, want %q", d.host.name, got.Name, want)
					}
					if s.Leader.ID != "" && !strings.Contains(s.WhyLeader(), test.why) {
						t.Errorf("%s says: %s %s; want: %s", d.host.name, s.Leader.Name, s.WhyLeader(), test.why)
					}
				}
			})
		})
	}
}

// hasAddress reports whether the address is on the host of d.
func (w *world) hasAddress(d *vipd) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return d.host.kernel.has(d.host.clock.now())
}
