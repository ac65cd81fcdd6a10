package simulate

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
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

func TestStandbyWithAFailingWeightedCheckIsNotReadyUnlessThatIsExclusive(t *testing.T) {
	inScene(t, 1, Profile{}, func(s *scene) {
		holder := s.serving(true).host
		for _, h := range s.world.others(holder) {
			h.weightedFails.Store(true)
		}
		time.Sleep(usualLag)
		for _, h := range s.hosts {
			status := h.status(s.t).Complete()
			if status.Failover.State != control.FailoverNotReady || !diag.Has(status.Diagnostics, diag.CodeStandbyCheckFails) {
				s.t.Errorf("%s says %q, and warns: %q", h.name, status.Failover.Text(), status.Warnings)
			}
			f, err := h.session().operators.Simulate(s.t.Context(), control.Suppose{Lose: []string{holder.name}})
			if err != nil || f.After != status.Failover.Successor || !strings.Contains(f.Why, "check weighted fails") {
				s.t.Errorf("%s simulates %+v, %v", h.name, f, err)
			}
		}
		for _, h := range s.hosts {
			h.rewrites(func(c *config.Config) {
				withWeightedCheck(c)
				marked := &c.Checks[len(c.Checks)-1]
				marked.Probe = health.Script{Command: []string{"is-primary"}} // a reload ignores the daemon's own probes
				marked.Exclusive = true
			})
			if err := h.session().reload(s.t.Context()); err != nil {
				s.t.Fatal(err)
			}
		}
		time.Sleep(usualLag)
		for _, h := range s.hosts {
			if status := h.status(s.t).Complete(); status.Failover.State != control.FailoverReady || len(status.Warnings) > 0 {
				s.t.Errorf("with the mark, %s says %q, and warns: %q", h.name, status.Failover.Text(), status.Warnings)
			}
		}
	})
}

func TestSimulateKnowsOfBlockedLinksAsTheStatusDoes(t *testing.T) {
	inScene(t, 1, Profile{}, func(s *scene) {
		holder := s.serving(true)
		standbys := s.world.others(holder.host)
		latentFaults[0].inject(s.world, standbys[0], standbys[1:])
		time.Sleep(time.Minute)
		f, err := holder.operators.Simulate(s.t.Context(), control.Suppose{Lose: []string{holder.host.name}})
		if err != nil || f.After != "" || !strings.Contains(f.Why, "cannot connect") {
			s.t.Errorf("got %+v, %v", f, err)
		}
	})
}

func TestDeadHostStaysUnreachableAfterAChangeOfLeader(t *testing.T) {
	for name, change := range map[string]func(s *scene, holder *host) (dead *host){
		"failover": func(_ *scene, holder *host) *host {
			holder.powerOffForGood()
			return holder
		},
		"switchover": func(s *scene, holder *host) *host {
			dead := s.world.others(holder)[0]
			dead.powerOffForGood()
			time.Sleep(usualLag)
			holder.session().pause()
			return dead
		},
	} {
		t.Run(name, func(t *testing.T) {
			inScene(t, 1, Profile{}, func(s *scene) {
				before := s.serving(true)
				dead := change(s, before.host)
				for s.serving(false) == nil || s.serving(false) == before {
					time.Sleep(10 * time.Millisecond)
				}
				for end := time.Now().Add(2 * s.detect); time.Now().Before(end); time.Sleep(s.detect / 10) {
					for _, d := range s.alive() {
						status := d.host.status(s.t).Complete()
						unreachable := slices.DeleteFunc(status.Diagnostics, func(x diag.Diagnostic) bool {
							return x.Code != diag.CodeMemberUnreachable
						})
						if len(unreachable) != 1 || unreachable[0].Subject != dead.name || status.Failover.State == control.FailoverReady {
							s.t.Errorf("%s says %q, and warns: %q", d.host.name, status.Failover.Text(), status.Warnings)
							return
						}
					}
				}
			})
		})
	}
}

func TestHoldersWhoseGroupsSwapVIPsCanReloadAndKeepTheOthers(t *testing.T) {
	plan := layout{"": vipPool[:2], "web": vipPool[2:4]}
	operated(t, plan, nil, func(t *testing.T, w *world) {
		w.converge()
		holder := w.serving(true).host
		if web := holder.in("web"); web.serves(vipPool[2]) {
			if _, err := web.session().operators.Transfer(t.Context(), control.Transfer{}); err != nil {
				t.Fatal(err)
			}
			w.converge()
		}
		stayedOpen := []func() bool{holder.watchGates(), w.holderOf("web", vipPool[3]).machine().watchGates()}
		w.plan = plan.with("web", vipPool[0]).with("", vipPool[2])
		if err := w.deployTo(w.hosts, w.plan); err != nil {
			t.Fatal(err)
		}
		w.converge()
		if !stayedOpen[0]() || !stayedOpen[1]() || !holder.serves(vipPool[2]) {
			t.Error("a gate has closed, or the VIP has not arrived")
		}
	})
}
