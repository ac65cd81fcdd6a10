package simulate

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd"
)

func (h *host) unitsRun() bool {
	return h.units.systemd.Peek(h.unitNames()[0]).Running() && h.units.systemd.Peek(h.unitNames()[1]).Running()
}

func (h *host) unitsRest() bool {
	return h.units.systemd.Peek(h.unitNames()[0]).Stopped() && h.units.systemd.Peek(h.unitNames()[1]).Stopped()
}

// touchUnits tells the invariants that something else than vipd decides the state of the units.
func (h *host) touchUnits() {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.units.harmed, h.units.touched = true, time.Now().Add(time.Hour)
}

var quickStopTimeout = writing(func(c *config.Config) {
	for i := range c.Services {
		c.Services[i].StopTimeout = time.Second
	}
})

func TestHooksAreToldTheTermTheReasonAndTheLeader(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		term := r.vm1.session().node.Lease().Term
		_, err := r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2"})
		r.must(err)
		if e := r.calls(prepare); len(e) != 1 || e[0].Term != term || e[0].Leader != "vm1" || e[0].Reason == "" {
			r.t.Errorf("prepare gets %+v", e)
		}
		if e := r.calls(string(agent.Master))[1]; e.Term != term+1 || e.Leader != "vm2" || e.Previous != string(agent.Backup) || e.Reason == "" {
			r.t.Errorf("notify gets %+v", e)
		}
	}, withPrepareHook)
}

func TestMasterHookDoesNotRunAfterAFailedStart(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true, OCF: true}, func(r *rig) {
		d := r.vm1.session()
		r.letGo()
		r.within(time.Second, "the resource stops", r.runsOnlyOn())
		r.mu.Lock()
		r.vm1.breakAgent("start", ocftest.Lies)
		r.mu.Unlock()
		r.vm1.unhealthy.Store(false)
		r.within(2*r.detect, "the start fails", func() bool { return d.agent.State().Backoff.Failure != "" })
		if calls := r.calls(string(agent.Master)); len(calls) != 1 {
			r.t.Errorf("the MASTER hooks are %+v", calls)
		}
	}, releasesUnhealthy)
}

func TestUnitThatDiesFailsTheServiceAtOnce(t *testing.T) {
	wired(t, alone, func(r *rig) {
		time.Sleep(100 * time.Millisecond)
		r.vm1.touchUnits()
		r.vm1.units.systemd.Crash(r.vm1.unitNames()[1], false)
		r.within(300*time.Millisecond, "the service has failed", func() bool {
			return strings.Contains(r.vm1.session().agent.State().Backoff.Failure, "default-app.service")
		})
	})
}

func TestUnitThatStopsLateIsReportedUntilThen(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.vm1.touchUnits()
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[1], 3*time.Second)
		r.letGo()
		failed := func() bool { return r.vm1.session().node.RecordedStopFailure() != "" }
		r.within(2*time.Second, "the cluster records the failure", failed)
		r.throughout(time.Second, "the failure stays on record", failed)
		r.within(3*time.Second, "the failure ends", func() bool { return !failed() })
	}, quickStopTimeout, releasesUnhealthy)
}

func TestAgentThatIsUnusableMakesTheHostUnable(t *testing.T) {
	const notInstalled = 5
	wired(t, Profile{Nodes: 1, Units: true, OCF: true}, func(r *rig) {
		d := r.vm1.session()
		r.letGo()
		r.within(time.Second, "the resource stops", r.runsOnlyOn())
		r.vm1.touchUnits()
		r.vm1.resources.agents.Break("monitor", notInstalled)
		r.within(3*time.Second, "the host says why it can't hold", func() bool { return strings.Contains(d.agent.State().Hook.Obstacle, "default-disk") })
	}, releasesUnhealthy)
}

func TestShutdownAsksForTheTimeThatTheUnitsNeed(t *testing.T) {
	for want, p := range map[string]Profile{"EXTEND_TIMEOUT_USEC=131000000": alone, "": {Nodes: 1}} {
		t.Run(want, func(t *testing.T) {
			var got string
			wired(t, p, func(r *rig) {
				if r.vm1.shutDown(); got != want {
					r.t.Errorf("systemd is told %q", got)
				}
			}, writing(func(c *config.Config) {
				c.DrainTime = time.Second
				for i := range c.Services {
					c.Services[i].StopTimeout = 5 * time.Second
				}
			}), rewiring(func(_ *vipd, cfg *daemon.Config) {
				cfg.Host.Program.Notify = func(state string) {
					if strings.HasPrefix(state, "EXTEND") {
						got = state
					}
				}
			}))
		})
	}
}

func TestShutdownOfTheHostEndsTheDaemon(t *testing.T) {
	var ended atomic.Bool
	wired(t, alone, func(r *rig) {
		r.letGo()
		r.within(time.Second, "the units stop", r.vm1.unitsRest)
		r.vm1.unhealthy.Store(false)
		if r.awaitService(r.vm1); ended.Load() {
			r.t.Fatal("a stop of the service ends the daemon")
		}
		r.vm1.touchUnits()
		r.vm1.units.systemd.ShutDown()
		r.within(time.Second, "the daemon is told to end", ended.Load)
	}, rewiring(func(_ *vipd, cfg *daemon.Config) { cfg.Host.Program.Terminate = func() { ended.Store(true) } }), releasesUnhealthy)
}

func (r *rig) removeDefaultGroup() string { return r.reloadWith(layout{"web": {inside}}) }

// reloadWith reloads vm1 with other groups, and returns the warnings.
func (r *rig) reloadWith(l layout) string {
	r.t.Helper()
	r.vm1.layout.Store(&l)
	reloaded, err := r.vm1.session().operators.Reload(r.t.Context(), control.Reload{})
	r.must(err)
	return strings.Join(reloaded.Warnings, "; ")
}

// The restart makes the new process depend on its record for the state before.
func TestRemovedDefaultGroupStopsItsService(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.awaitService(r.vm1.in("web"))
		r.restart(r.vm1)
		term := r.vm1.session().node.Lease().Term
		if warnings := r.removeDefaultGroup(); warnings != "" || !r.vm1.unitsRest() || !r.vm1.in("web").unitsRun() {
			r.t.Errorf("only the units of web should run; warnings: %s", warnings)
		}
		time.Sleep(time.Second)
		want := hooks.Event{State: "STOP", Previous: "MASTER", Term: term, Reason: "the group has left the configuration"}
		if all := r.callsThat(func(hooks.Event) bool { return true }); all[len(all)-1] != want {
			r.t.Errorf("the hooks get %+v", all)
		}
	}, twoGroups)
}

func TestRemovedDefaultGroupWarnsOfAFailedStop(t *testing.T) {
	for name, c := range map[string]struct {
		profile Profile
		warns   bool
	}{
		"only a hook":                {Profile{Nodes: 1}, true},
		"units, with fencing":        {Profile{Nodes: 1, Units: true, Fenced: true}, true},
		"units, whose end is a sign": {alone, false},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, c.profile, func(r *rig) {
				r.vm1.scripts.notify.fails.Store(true)
				if warnings := r.removeDefaultGroup(); strings.Contains(warnings, "the STOP hook failed") != c.warns || !r.vm1.unitsRest() {
					r.t.Errorf("the units run, or the reload warns: %s", warnings)
				}
			}, twoGroups)
		})
	}
}

func TestRemovedDefaultGroupGetsNoSecondStopInAShutdown(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.awaitService(r.vm1.in("web"))
		r.vm1.in("web").scripts.notify.hangs.Store(int64(2 * time.Second))
		r.vm1.scripts.notify.hangs.Store(int64(time.Second))
		r.vm1.shutDown()
		r.within(time.Second, "the STOP hook runs", func() bool { return len(r.calls("STOP")) > 0 })
		if r.removeDefaultGroup(); len(r.calls("STOP")) != 1 {
			r.t.Errorf("the STOP hooks are %+v", r.calls("STOP"))
		}
	}, twoGroups)
}

func TestNamedGroupThatFailsStopsItsService(t *testing.T) {
	wired(t, alone, func(r *rig) {
		web := r.vm1.in("web")
		r.awaitService(web)
		d := web.session()
		r.failGroup(web)
		r.within(2*r.detect, "its units stop", web.unitsRest)
		if s := d.hookState(); s.last != "STOP" || !r.vm1.isServing() {
			r.t.Errorf("the default group has stopped, or the hooks of web are at %+v", s)
		}
	}, twoGroups)
}

func TestUnitThatMovesToAnotherGroupOfTheHolderKeepsRunning(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.awaitService(r.vm1.in("web"))
		r.vm1.rewrites(func(c *config.Config) {
			c.Services, c.Groups[0].Services = c.Services[:1], slices.Concat(c.Groups[0].Services, c.Services[1:])
		})
		r.vm1.reloads(r.t)
		r.throughout(time.Second, "the units run", r.vm1.unitsRun)
	}, twoGroups)
}

func TestNamedGroupThatFailsWithoutAServiceRunsNoHook(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		web := r.vm1.in("web")
		r.awaitService(web)
		d := web.session()
		web.unhealthy.Store(true)
		r.within(3*time.Second, "the service stops", func() bool { return d.hookState().last == "FAULT" })
		if r.failGroup(web); d.hookState().last != "FAULT" {
			r.t.Errorf("the hooks are at %+v", d.hookState())
		}
	}, twoGroups, func(h *host) { releasesUnhealthy(h.group) })
}

// A unit does not stop, so the reload lasts while it asks www, which can't start, to fence this host.
func TestRemovedDefaultGroupStartsNothingDuringTheReload(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true, Fenced: true}, func(r *rig) {
		r.vm1.group.diskFull.Store(true)
		r.vm1.touchUnits()
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[0], time.Minute)
		r.running.Go(func() { _ = r.vm1.deploy(layout{"www": {outside}}, nil, nil) }) // the STOP hook shows that it has begun
		rests := func() bool { return r.vm1.units.systemd.Peek(r.vm1.unitNames()[1]).Stopped() }
		r.within(2*time.Second, "the other unit stops", rests)
		r.throughout(time.Second, "it stays stopped", rests)
		r.letGo()
		r.throughout(time.Second/2, "STOP was the last hook", func() bool { return len(r.calls("FAULT")) == 0 && len(r.calls("STOP")) == 1 })
	}, laidOut(layout{"": {outside}}, "www"), releasesUnhealthy, quickStopTimeout)
}

func TestPrepareHookThatFailsRefusesTheTransfer(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.vm2.scripts.prepare.fails.Store(true)
		if _, err := r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2"}); err == nil || !r.vm1.isServing() {
			r.t.Errorf("the transfer ends with %v", err)
		}
	}, withPrepareHook)
}

func TestStatusShowsAHookThatFollowsTheJobsOfTheUnits(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.vm1.scripts.notify.hangs.Store(int64(time.Second))
		want := func(state string) {
			r.t.Helper()
			r.within(3*time.Second, state+" runs", func() bool { return r.vm1.session().hookState().running == state })
			if got := r.vm1.status(r.t).Hooks.Running; got != state {
				r.t.Errorf("the status shows %q, want %s", got, state)
			}
		}
		r.vm1.unhealthy.Store(true)
		want("FAULT")
		r.vm1.shutDown()
		want("STOP")
	}, releasesUnhealthy)
}

func TestShutdownOfTheHostNeedsNoWayToEndTheDaemon(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.vm1.touchUnits()
		r.vm1.units.systemd.ShutDown()
		r.throughout(time.Second, "the daemon runs", func() bool { return r.vm1.session() != nil })
	})
}

func TestHolderAdoptsAUnitThatIsRepairedByHand(t *testing.T) {
	wired(t, alone, func(r *rig) {
		first, host := r.vm1.unitNames()[0], &r.vm1.units.systemd
		r.mu.Lock()
		r.vm1.units.harmed, r.vm1.units.broken = true, true
		r.mu.Unlock()
		host.Break(first, true)
		host.Crash(first, false)
		r.within(time.Minute, "a start fails", func() bool { return r.vm1.session().agent.State().Hook.OfUnits })
		host.Break(first, false)
		host.Queue(first, true)
		r.within(3*time.Second, "vm1 serves without a back-off", func() bool {
			return r.vm1.isServing() && r.vm1.session().agent.State().Backoff.Failure == ""
		})
	})
}

func TestResumeRestartsADeadServiceInAFrozenCluster(t *testing.T) {
	wired(t, alone, func(r *rig) {
		d, app := r.vm1.session(), r.vm1.unitNames()[1]
		r.must(d.operators.Freeze(r.t.Context()))
		r.mu.Lock()
		r.vm1.units.harmed = true
		r.mu.Unlock()
		r.vm1.units.systemd.Crash(app, false)
		r.throughout(3*time.Second, "it stays dead", func() bool { return !r.vm1.runsItem(app) })
		r.must(d.operators.Resume(r.t.Context(), control.Target{}))
		r.within(3*time.Second, "it runs", func() bool { return r.vm1.runsItem(app) })
	})
}

func TestUnitWarningsReachEveryHost(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		r.vm3.units.systemd.Define(r.vm3.unitNames()[0], func(d *systemd.Definition) { d.Booted = d.ID })
		r.vm1.units.systemd.Listen(r.vm1.unitNames()[1], "127.0.0.1:5432")
		for _, h := range r.hosts {
			r.within(time.Minute, h.name+" warns", func() bool {
				return r.says(h, diag.UnitEnabled).Code != "" && r.says(h, diag.UnitNotOnVIP).Code != ""
			})
		}
		got, err := r.vm3.session().operators.Reload(r.t.Context(), control.Reload{})
		if err != nil || !strings.Contains(strings.Join(got.Warnings, ""), "enabled at boot") {
			r.t.Errorf("the reload says %+v, %v", got, err)
		}
	})
}

func TestHistoryHasAnOutageAcrossMoves(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		app := r.vm1.unitNames()[1]
		breakAll := func(broken bool) {
			r.mu.Lock()
			defer r.mu.Unlock()
			for _, h := range r.hosts {
				h.units.harmed, h.units.broken = true, broken
				h.units.systemd.Break(app, broken)
			}
		}
		breakAll(true)
		r.vm1.units.systemd.Crash(app, false)
		time.Sleep(25 * time.Second)
		if got := r.vm2.status(r.t).Outages; len(got) != 1 || !got[0].Open || got[0].Host != "vm1" || !strings.HasPrefix(got[0].Reason, app+" is failed") {
			r.t.Errorf("during the outage: %+v", got)
		}
		breakAll(false)
		r.within(15*time.Second, "a host serves", func() bool { return !r.nobodyServes() })
		time.Sleep(2 * time.Second)
		h, err := r.vm3.session().operators.History(r.t.Context(), 0)
		if r.must(err); len(h.Outages) != 1 || h.Outages[0].Open || len(h.Changes) < 3 || h.Availability.ServiceLongest.Duration() < 25*time.Second {
			r.t.Errorf("afterwards: %+v", h)
		}
	})
}

// A hand-over during the wait must not make the hook miss MASTER, which the invariants would notice.
func TestServiceStartWaitsOnceForTheVIPsOfAnotherGroup(t *testing.T) {
	for name, units := range map[string]bool{"with a hook": false, "with units": true} {
		t.Run(name, func(t *testing.T) {
			var bind snag
			slowVM2 := rewiring(func(d *vipd, cfg *daemon.Config) {
				if d.host.name == "vm2" {
					cfg.Kernel = slowKernel{cfg.Kernel, &bind}
				}
			})
			wired(t, Profile{Nodes: 3, Units: units, Roaming: true}, func(r *rig) {
				web := r.vm2.in("web")
				r.awaitService(r.vm1.in("web"))
				time.Sleep(2 * r.detect)
				defer r.arm(&bind)()
				r.vm1.retire()
				d := web.session()
				for end := time.Now().Add(2 * r.detect); d.agent.State().Hook.Role != agent.Master && time.Now().Before(end); {
					time.Sleep(time.Millisecond)
				}
				began := time.Now()
				if !units {
					r.running.Go(func() { _, _ = d.operators.Transfer(r.t.Context(), control.Transfer{Node: "vm3", Hasty: true}) })
				}
				if time.Sleep(80 * time.Millisecond); units && !web.unitsRest() {
					r.t.Error("the units have not waited")
				}
				time.Sleep(time.Second)
				web.world.mu.Lock()
				defer web.world.mu.Unlock()
				if waited := d.script.since.Sub(began); waited < 90*time.Millisecond || waited > 170*time.Millisecond {
					r.t.Errorf("the MASTER hook has begun after %s", waited)
				}
			}, laidOut(layout{"": {outside}, "web": {inside}}), slowVM2)
		})
	}
}
