package simulate

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
)

// withAgents runs a test in a cluster whose hosts have tested their fence devices.
func withAgents(t *testing.T, p Profile, test func(*testing.T, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p.Fenced, p.Agent, p.Detect = true, true, 5*time.Second
		w := newWorld(1, p)
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(time.Minute)
		for _, h := range w.hosts {
			if s := h.status(t); s.Failover.State != control.FailoverReady || len(s.Diagnostics) > 0 {
				t.Fatalf("%s: %+v, %v", h.name, s.Failover, s.Diagnostics)
			}
		}
		if test(t, w); w.failed() || t.Failed() {
			t.Errorf("%v\n%s", w.broken, w.timeline)
		}
	})
}

func TestFenceAgentFaultsShowOnEveryHost(t *testing.T) {
	tier.Verify(t)
	for _, f := range fenceFaults {
		t.Run(f.name, func(t *testing.T) {
			withAgents(t, Profile{Nodes: 3}, func(t *testing.T, w *world) {
				holder := w.serving(true).host.name
				said := w.spoilFencing(f, true)
				if len(said) != 3 || slices.ContainsFunc(said, func(f control.Failover) bool {
					return f.State != control.FailoverNotReady || f.Reasons[0].Code != diag.CodeFenceUnavailable || f.Reasons[0].Subject != holder
				}) {
					t.Errorf("the hosts say %+v", said)
				}
				if f.name != fenceFaults[len(fenceFaults)-1].name { // off would succeed there
					w.failOverWith() // no successor may serve
				}
			})
		})
	}
}

func TestFenceAgentSwitchesTheFailedHolderOff(t *testing.T) {
	tier.Verify(t)
	for name, p := range map[string]Profile{
		"groups and relay":          {Nodes: 3, Groups: true, Relay: true},
		"a witness in a store":      {Nodes: 2, Stored: true},
		"one host keeps its script": {Nodes: 3, KeepsHook: true},
	} {
		t.Run(name, func(t *testing.T) {
			withAgents(t, p, func(t *testing.T, w *world) {
				said := w.failOverWith()
				w.mu.Lock()
				defer w.mu.Unlock()
				if len(said) == 0 || said[0].State != control.FailoverReady || w.totals.Fencings == 0 {
					t.Errorf("%d fencings after %+v", w.totals.Fencings, said)
				}
			})
		})
	}
}
