package simulate

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/test/tier"
)

// What `vipd simulate` says must then happen, with any configuration of the hosts. A forecast
// assumes that a cluster without a healthy host goes on holding, and says so.
func TestAForecastIsWhatThenHappens(t *testing.T) {
	tier.Verify(t)
	for seed := range uint64(16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			setRandom(t, seed)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(seed, Profile{Nodes: 3 + 2*int(seed%2), Detect: time.Second, Varied: true})
				defer w.stop()
				for _, h := range w.hosts {
					h.settings.ReleaseUnwell, h.settings.Hooks.Fence = false, nil // a host that is fenced starts again
				}
				if !w.formCluster() {
					t.Fatal(w.broken)
				}
				w.awaitPlacement(t)
				w.compare(t, newRandom(seed, 5))
			})
		})
	}
}

// awaitPlacement waits until no host is in a hold-down, and none outranks the holder.
func (w *world) awaitPlacement(t *testing.T) {
	for waits := true; waits; time.Sleep(20 * time.Second) {
		waits = slices.ContainsFunc(w.hosts, func(h *host) bool { return !w.waitsUntil(h).IsZero() })
		if d := w.serving(true); d == nil || slices.ContainsFunc(w.hosts, func(h *host) bool { return h.outranks(d.host) }) {
			waits = true
		}
		if time.Since(w.began) > 5*time.Minute {
			t.Fatalf("the placement does not settle\n%s", w.timeline)
		}
	}
}

// hostFault is a fault of a host that a forecast can suppose and the simulation can cause.
type hostFault struct {
	suppose func(s *agent.Suppose, name string)
	happen  func(d *vipd)
}

// The last two faults affect a check: a witness has no checks.
var hostFaults = []hostFault{
	{func(*agent.Suppose, string) {}, func(*vipd) {}},
	{func(s *agent.Suppose, name string) { s.Pause = append(s.Pause, name) }, func(d *vipd) { d.setPaused(true, nil) }},
	{func(s *agent.Suppose, name string) { s.Lose = append(s.Lose, name) }, (*vipd).lose},
	{func(s *agent.Suppose, name string) { s.Fail = append(s.Fail, "service@"+name) }, func(d *vipd) { d.host.unhealthy.Store(true) }},
	{func(s *agent.Suppose, name string) { s.Fail = append(s.Fail, "weighted@"+name) }, func(d *vipd) { d.host.weightedFails.Store(true) }},
}

// lose cuts the power of a host, for good.
func (d *vipd) lose() {
	d.host.world.mu.Lock()
	d.host.down = true
	d.host.world.mu.Unlock()
	d.kill("is lost", true)
}

// compare draws a fault for each host, asks for a forecast, and then injects the faults. The
// holder comes last, so that it does not hand over to a host that is about to fail too.
func (w *world) compare(t *testing.T, c *random) {
	holder := w.serving(true)
	if holder == nil {
		t.Fatalf("nobody holds\n%s", w.timeline)
	}
	if c.in(4) {
		if err := holder.node.Orders.Freeze(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	var suppose agent.Suppose
	happens := make(map[*host]hostFault)
	for _, h := range w.hosts {
		possible := hostFaults
		if h.settings.Node.Witness {
			possible = possible[:3]
		}
		happens[h] = possible[c.below(len(possible))]
		happens[h].suppose(&suppose, h.name)
	}
	forecast, err := suppose.Forecast(holder.node.StatusOfAll(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range w.hosts {
		if h != holder.host {
			happens[h].happen(w.daemonOf(h))
		}
	}
	time.Sleep(2 * time.Second) // the checks have run
	happens[holder.host].happen(holder)
	time.Sleep(time.Minute)
	got := ""
	if d := w.serving(true); d != nil {
		got = d.host.name
	}
	if got != forecast.After {
		t.Errorf("%+v: %q holds, and the forecast was %q: %s\n%s", suppose, got, forecast.After, forecast.Why, w.timeline)
	}
}
