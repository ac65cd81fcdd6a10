package simulate

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/test/tier"
)

// The invariant allows "unknown". These clusters leave no room for it.
func TestReadinessIsKnownOnEveryHost(t *testing.T) {
	tier.Verify(t)
	cut, off, unhealthy, hung, routed := &latentFaults[0], &latentFaults[1], &latentFaults[2], &latentFaults[3], &latentFaults[5]
	three, withStore := Profile{Nodes: 3, Detect: time.Second}, Profile{Nodes: 2, Stored: true, Detect: time.Second}
	for name, c := range map[string]struct {
		profile Profile
		faults  []*latentFault
		reason  diag.Code // empty: ready
	}{
		"no fault":                    {three, nil, ""},
		"a store":                     {withStore, nil, ""},
		"one standby is unhealthy":    {three, []*latentFault{unhealthy}, ""},
		"the second is routed":        {three, []*latentFault{nil, routed}, ""},
		"one of four is cut off":      {Profile{Nodes: 5, Detect: time.Second}, []*latentFault{cut}, ""},
		"the standbys are cut off":    {three, []*latentFault{cut}, diag.CodePeerLinkBlocked},
		"the store is cut off":        {withStore, []*latentFault{cut}, diag.CodeFailoverNoStandby},
		"a standby is off":            {three, []*latentFault{off}, diag.CodeFailoverNoQuorum},
		"both standbys are unhealthy": {three, []*latentFault{unhealthy, unhealthy}, diag.CodeFailoverNoStandby},
		"the disk of a standby hangs": {three, []*latentFault{nil, hung}, diag.CodeDataDirUnwritable},
		"the best standby is routed":  {three, []*latentFault{routed}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, c.profile)
				defer w.stop()
				if !w.formCluster() {
					t.Fatal(w.broken)
				}
				time.Sleep(time.Minute)
				said := w.failOverWith(c.faults...)
				if len(said) < 2 || w.failed() {
					t.Fatalf("%v\n%s", w.broken, w.timeline)
				}
				for _, f := range said {
					if c.reason == "" && f.State != control.FailoverReady || c.reason != "" && (f.State != control.FailoverNotReady || f.Reasons[0].Code != c.reason) {
						t.Errorf("got %+v, want the reason %q", f, c.reason)
					}
				}
			})
		})
	}
}

func TestLatentFaultThatMovesTheVIPIsAViolation(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: 4 * time.Second})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		w.settled()
		w.failOverWith(&latentFault{name: "pauses the holder", inject: func(w *world, _ *host, _ []*host) { w.serving(true).pause() }})
		if len(w.broken) != 1 || !strings.Contains(w.broken[0], "after a fault of a standby") {
			t.Errorf("violations: %q", w.broken)
		}
	})
}

func TestReadinessIsPerGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: time.Second, Groups: true})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		for _, h := range w.group.hosts {
			h.unhealthy.Store(true)
		}
		time.Sleep(time.Minute)
		for _, h := range w.hosts {
			s := h.status(t)
			if s.Failover.State != control.FailoverReady || s.Groups[0].Failover.State == control.FailoverReady {
				t.Errorf("%s: default group %+v, web %+v", h.name, s.Failover, s.Groups[0].Failover)
			}
		}
	})
}
