package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/test/tier"
)

func TestProceduresKeepTheInvariants(t *testing.T) {
	tier.Verify(t)
	for _, p := range procedures {
		t.Run(p.name, func(t *testing.T) {
			profile := Profile{Nodes: 3, Fenced: true, Agent: true, Units: true, OCF: true, StaysOff: true}
			if !p.fits(profile) {
				profile.Agent, profile.Watchdog, profile.OnlyWatchdog = false, true, true
			}
			for seed := range uint64(2) {
				wired(t, profile, func(r *rig) {
					time.Sleep(r.detect)
					p.run(&nemesis{world: r.world, rng: newRandom(seed, 1)}, r.vm1.session())
					r.checkServed(p.name)
				}, withBriefWatchdog)
			}
		})
	}
}

func onlyHooks(states ...string) func(*host) {
	return func(h *host) { h.onlyHooks.Store(&states) }
}

func TestHolderWithoutAStopHookIsFenced(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		r.moveTo(r.vm2)
		r.awaitAnyService(r.vm1, 0)
		r.stopDaemon(r.vm2.session())
		r.within(r.detect, "vm2 stops", r.nobodyServes)
		r.awaitAnyService(r.vm1, 1)
	}, onlyHooks("MASTER", "BACKUP"))
}

func TestServiceOfAHookThatHasLeftTheFileStaysOnRecord(t *testing.T) {
	for name, apply := range map[string]func(*rig){
		"a reload": func(r *rig) {
			r.vm1.session().detachHooks()
			answer, err := r.vm1.session().operators.Reload(r.t.Context(), control.Reload{})
			if r.must(err); !strings.Contains(strings.Join(answer.Warnings, "\n"), "put the hook back") {
				r.t.Errorf("the reload warns of %q", answer.Warnings)
			}
			if r.says(r.vm1, diag.CodeStopHookMissing).Code == "" {
				r.t.Errorf("vm1 says: %s", r.vm1.warnings(r.t))
			}
			r.moveTo(r.vm2)
		},
		"a crash": func(r *rig) {
			r.vm1.unhealthy.Store(true)
			r.vm1.session().kill("is killed", false)
			r.vm1.boot()
		},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, fencedThree, func(r *rig) {
				onlyHooks()(r.vm1)
				apply(r)
				r.within(20*time.Second, "vm1 is fenced", func() bool { return r.fencings() == 1 })
				r.awaitAnyService(r.vm1, 1)
			})
		})
	}
}

func TestHookWarningNeedsAServiceThatNoHookOfTheFileKnows(t *testing.T) {
	for name, c := range map[string]struct {
		host   int
		states []string
		leaves bool
	}{
		"a standby":            {1, nil, false},
		"the file warns":       {0, []string{"MASTER"}, false},
		"all stops have hooks": {0, []string{"BACKUP", "FAULT", "STOP"}, false},
		"the group leaves":     {0, nil, true},
	} {
		wired(t, Profile{Nodes: 2, TwoVoters: true, Fenced: true}, func(r *rig) {
			h := r.hosts[c.host]
			if onlyHooks(c.states...)(h); c.leaves {
				h.rewrites(func(c *config.Config) { c.VIP.Addresses = nil })
			}
			answer, err := h.session().operators.Reload(r.t.Context(), control.Reload{DryRun: true})
			if r.must(err); strings.Contains(strings.Join(answer.Warnings, "\n"), "put the hook back") {
				t.Errorf("%s: the reload warns of %q", name, answer.Warnings)
			}
		})
	}
}

func TestGroupThatLeavesTheFileWithoutAStopHookStaysOnRecord(t *testing.T) {
	for stop, stays := range map[string]bool{"STOP": false, "FAULT": true} {
		wired(t, Profile{Nodes: 1, Fenced: true}, func(r *rig) {
			r.awaitService(r.vm1.group)
			r.must(r.vm1.deploy(layout{"web": {inside}}, nil, nil))
			if said := r.vm1.warnings(r.t); strings.Contains(said, diag.NoStopHook("STOP")) != stays {
				t.Errorf("with a hook for %s, vm1 says: %s", stop, said)
			}
		}, twoGroups, onlyHooks("MASTER", "BACKUP", stop))
	}
}

func TestConfirmationFailsForAResourceThatIsSeenRunning(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.strand(r.vm2)
		if err := r.vm1.confirmStopped(r.t, "vm2"); err == nil || !strings.Contains(hint.Text(err), "default-disk still runs on vm2") {
			t.Errorf("got %v", err)
		}
	})
}

func TestConfirmationFailsForAHostThatOnlyOthersReach(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.strand(r.vm3)
		r.network.change(r.vm2.address, r.vm3.address, func(l *link) { l.cut = true })
		if err := r.vm2.confirmStopped(r.t, "vm3"); err == nil || !strings.Contains(err.Error(), "does not answer this host") {
			t.Errorf("got %v", err)
		}
	})
}

func TestHolderWaitsForAProbeOfAnUnmanagedHost(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.mu.Lock()
		r.vm3.units.unmanaged = true
		r.mu.Unlock()
		r.must(r.vm3.session().operators.UnmanageService(r.t.Context()))
		time.Sleep(time.Second)
		r.vm3.setResources(true)
		r.moveTo(r.vm2)
		r.throughout(2*time.Second, "the resource does not start on vm2", func() bool { return len(r.vm2.resources.agents.Running()) == 0 })
	}, writing(func(c *config.Config) { c.Services[0].OCF.Timing.Interval = 60 * ocftest.Interval }))
}

func TestHolderRecordsItsStopBeforeTheLastStandbyExits(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		for _, h := range []*host{r.vm3, r.vm2, r.vm1} {
			d := h.session()
			r.stopDaemon(d)
			r.within(5*r.detect, h.name+" exits", d.process.dead.Load)
		}
		for _, h := range []*host{r.vm2, r.vm3} {
			r.mu.Lock()
			h.down = false
			r.mu.Unlock()
			h.boot()
		}
		r.awaitAnyService(r.vm1, 0)
	})
}

func TestConfirmationDoesNotWaitForAMonitorThatHangs(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.strand(r.vm2)
		r.mu.Lock()
		r.vm2.breakAgent("monitor", ocftest.Hangs)
		r.mu.Unlock()
		began := time.Now()
		if r.must(r.vm2.confirmStopped(r.t, "")); time.Since(began) >= ocftest.Timeout {
			t.Errorf("it has taken %s", time.Since(began))
		}
	})
}

func TestConfirmationCoversAHostThatHasJustBeenSwitchedOff(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, OCF: true, Detect: time.Minute}, func(r *rig) {
		r.vm3.breakStop(ocftest.Lies)
		r.vm3.setResources(true)
		time.Sleep(r.detect / 2)
		r.vm3.retire()
		r.must(r.vm2.confirmStopped(r.t, "vm3"))
	})
}

func TestStandbyNeedsNoStopHookWhenItsGroupLeavesTheFile(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Fenced: true}, func(r *rig) {
		r.vm2.rewrites(func(c *config.Config) { c.VIP.Addresses, c.Hooks.States = nil, nil })
		answer, err := r.vm2.session().operators.Reload(r.t.Context(), control.Reload{})
		if r.must(err); strings.Contains(strings.Join(answer.Warnings, "\n"), diag.NoStopHook("STOP")) {
			t.Errorf("the reload warns of %q", answer.Warnings)
		}
	}, onlyHooks("MASTER", "BACKUP"))
}

// A reload can remove a hook after the agent has decided to run it, and before it starts.
func TestHookThatIsRemovedBeforeItStartsIsNoStop(t *testing.T) {
	var scripts *hooks.Runner
	wired(t, Profile{Nodes: 3, Fenced: true}, func(r *rig) {
		r.vm1.session().detachHooks()
		scripts.Set(hooks.Config{})
		r.moveTo(r.vm2)
		r.awaitAnyService(r.vm1, 1)
	}, rewiring(func(d *vipd, cfg *daemon.Config) {
		if d.host.name == "vm1" && scripts == nil {
			scripts = cfg.Services.Hooks
		}
	}))
}
