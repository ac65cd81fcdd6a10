package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/systemd"
)

// The tests in this file are about what counts as proof that a host is clean.

var (
	fencedThree = Profile{Nodes: 3, Fenced: true, Units: true, StaysOff: true}
	agentThree  = Profile{Nodes: 3, Fenced: true, Agent: true}
)

func (r *rig) nobodyServes() bool { return r.serving(true) == nil }

// The intent to hand over is no proof.
func TestFencingThatAReloadAddsCoversThePresentHolder(t *testing.T) {
	p := fencedThree
	p.FencesLater = true
	wired(t, p, func(r *rig) {
		(&nemesis{world: r.world, rng: r.random}).addFencing()
		d := r.vm1.session()
		r.vm1.scripts.notify.hangs.Store(int64(hookTimeout - time.Second))
		r.vm1.unhealthy.Store(true)
		r.within(3*time.Second, "vm1 begins to stop", func() bool { return d.hookState().running != "" })
		r.isolate(d)
		r.awaitAnyService(r.vm1, 1)
	})
}

func TestItemThatMovesToANewGroupStopsFirst(t *testing.T) {
	for name, ocf := range map[string]bool{roamingUnit: false, roamingResource: true} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3, Fenced: true, Units: true, OCF: ocf, Roaming: true}, func(r *rig) {
				r.vm1.roaming.systemd.Slow(name, 2*time.Second)
				r.vm1.group.unhealthy.Store(true)
				for _, h := range []*host{r.vm3, r.vm2, r.vm1} {
					time.Sleep(r.detect)
					r.must(h.deploy(layout{"": {inside}, "web": {outside}}, nil, nil))
				}
				if r.awaitAnyService(r.vm1.group, 0); r.vm1.runsItem(name) || !r.group.serving(true).host.runsItem(name) {
					r.t.Error("the item has not moved")
				}
			}, laidOut(layout{"": {outside, inside}}, "web"))
		})
	}
}

func TestItemOfARemovedGroupStartsOnTheSameHostOnlyAfterItsEnd(t *testing.T) {
	for name, holds := range map[string]bool{"it holds": true, "it stands by": false} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 1, Units: true, Roaming: true}, func(r *rig) {
				web := r.vm1.group
				r.awaitService(web)
				if web.unhealthy.Store(!holds); !holds {
					r.within(3*time.Second, "web lets go", web.unitsRest)
				}
				web.scripts.notify.hangs.Store(int64(time.Second))
				r.must(r.vm1.deploy(layout{"": {outside, inside}}, nil, nil))
				r.within(3*time.Second, "web stops", web.unitsRest)
				r.within(3*time.Second, "the item runs", func() bool { return r.vm1.runsItem(roamingUnit) })
				r.throughout(time.Second, "the default group serves", r.vm1.isServing)
			}, laidOut(layout{"": {inside}, "web": {outside}}), func(h *host) { releasesUnhealthy(h.group) })
		})
	}
}

// vm3 has missed the switchover, so its log has vm1 as the holder.
func TestRecoveryFencesAllLostHosts(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true, Units: true}, func(r *rig) {
		time.Sleep(r.detect)
		r.vm3.retire()
		r.moveTo(r.vm2)
		r.awaitService(r.vm2)
		r.vm1.retire()
		r.vm2.abandon()
		r.mu.Lock()
		r.vm2.retired, r.ledger = true, newLedger()
		r.mu.Unlock()
		r.must(r.vm3.recoverWithout([]string{"vm1", "vm2"}))
		r.vm3.reinstate()
		r.within(time.Minute, "vm3 serves", r.vm3.isServing)
		if r.fencings() != 2 {
			r.t.Errorf("the fencings are %+v", r.calls(fence))
		}
	})
}

func TestFenceDeviceThatIsKnownToBeWrongIsNotCalled(t *testing.T) {
	wired(t, agentThree, func(r *rig) {
		r.awaitDiagnostic(r.vm2, diag.CodeFenceUnavailable)
		r.vm1.abandon()
		r.throughout(3*r.detect, "nobody serves", r.nobodyServes)
		if warnings := r.serving(false).host.warnings(r.t); len(r.calls(fence)) > 0 || !strings.Contains(warnings, "belongs to another machine") {
			r.t.Errorf("the fencings are %+v, and the leader says: %s", r.calls(fence), warnings)
		}
	}, func(h *host) { h.scripts.device.vacant.Store(new("vm1")) })
}

// vm1 is unhealthy after its boot, so vm2 leads, and needs its vote.
func TestHolderThatHasRebootedIsNotFenced(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		r.vm3.retire()
		r.vm1.retire()
		r.vm1.unhealthy.Store(true)
		time.Sleep(2 * r.detect)
		r.vm1.reinstate()
		if r.awaitAnyService(r.vm1, 0); !r.vm2.isServing() {
			r.t.Error("vm2 does not serve")
		}
	})
}

func TestNewBootIsProofAlthoughTheBackupHookFails(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		r.vm1.retire()
		r.vm1.scripts.notify.fails.Store(true)
		time.Sleep(r.detect / 2)
		r.vm1.reinstate()
		if r.awaitAnyService(r.vm1, 0); r.vm1.session().agent.State().Hook.Err == "" {
			r.t.Error("no hook has failed on vm1")
		}
	})
}

func TestRestartIsNoProofWhileTheBackupHookFails(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		r.vm1.scripts.notify.fails.Store(true)
		r.vm1.unhealthy.Store(true)
		r.vm1.restart()
		r.awaitAnyService(r.vm1, 1)
	})
}

func TestVoterThatTheQuorumNeedsIsNotFenced(t *testing.T) {
	for name, healthy := range map[string]bool{"it gets the lease": true, "it is awaited": false} {
		t.Run(name, func(t *testing.T) {
			wired(t, fencedThree, func(r *rig) {
				r.vm3.retire()
				time.Sleep(2 * r.detect)
				r.vm1.scripts.notify.fails.Store(true)
				r.vm1.scripts.notify.hangs.Store(int64(time.Second / 2))
				if healthy {
					r.running.Go(func() { _, _ = r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2"}) }) // it fails
					r.within(r.detect, "vm1 starts again", func() bool { return len(r.calls("MASTER")) == 2 })
				} else {
					r.vm1.unhealthy.Store(true)
					r.within(2*r.detect, "vm2 has the lease", func() bool { return r.vm2.session().node.Lease().Held })
					r.throughout(2*time.Second, "nobody serves", r.nobodyServes)
					if got := r.says(r.vm2, diag.CodeFencingFailed); !strings.Contains(got.Text, "the quorum needs its vote") {
						r.t.Errorf("vm2 says %+v", got)
					}
				}
				r.vm1.scripts.notify.fails.Store(false)
				if r.awaitAnyService(r.vm1, 0); r.vm1.isServing() != healthy {
					r.t.Error("the wrong host serves")
				}
				if got := r.says(r.vm2, diag.CodeFencingFailed); got.Code != "" {
					r.t.Errorf("in the end vm2 says %+v", got)
				}
			})
		})
	}
}

// The holder stops its service while it still leads. An entry about that would make its log the longest.
func TestCleanStopWithoutAQuorumDoesNotDecideTheNextElection(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		r.vm3.retire()
		time.Sleep(2 * r.detect)
		r.isolate(r.vm1.session())
		time.Sleep(3 * r.detect)
		var own, other uint64
		r.vm1.inspectDisk(func(stored *data) { own = stored.high })
		r.vm2.inspectDisk(func(stored *data) { other = stored.high })
		if own != other || !r.vm1.unitsRest() {
			r.t.Errorf("the logs end at %d and %d; the service has stopped: %t", own, other, r.vm1.unitsRest())
		}
		r.network.heal()
		r.awaitAnyService(r.vm1, 0)
	})
}

// The successor loses its quorum during the fence. No device works afterwards.
func TestFenceOutlastsTheLease(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		for _, h := range r.hosts {
			h.scripts.fence.hangs.Store(int64(2 * r.detect))
		}
		r.vm1.abandon()
		r.within(3*r.detect, "a successor begins to fence", func() bool { return len(r.calls(fence)) > 0 })
		r.isolate(r.serving(false))
		r.within(3*r.detect, "vm1 is fenced", func() bool { return r.fencings() == 1 })
		r.failFencing(true)
		r.network.heal()
		r.awaitAnyService(r.vm1, 1)
	})
}

func TestOutageOfTheSwitchFencesNobody(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		holders := []*host{r.vm1, r.vm2.in("web"), r.vm3.in("db")}
		for _, h := range holders[1:] {
			r.awaitService(r.vm1.in(h.settings.Group))
			r.moveTo(h)
			r.awaitService(h)
		}
		for _, d := range r.alive() {
			r.isolate(d)
		}
		time.Sleep(5 * time.Second)
		r.network.heal()
		for _, h := range holders {
			r.awaitAnyService(h, 0)
		}
	}, laidOut(layout{"": {outside}, "web": {inside}, "db": {another}}))
}

func TestHostWithADeadDeviceIsConfirmedOnAnyMember(t *testing.T) {
	wired(t, agentThree, func(r *rig) {
		r.vm1.scripts.device.dead.Store(true)
		r.vm1.retire()
		r.throughout(5*r.detect, "nobody serves", r.nobodyServes)
		standby := r.vm2
		if r.serving(false).host == standby {
			standby = r.vm3
		}
		if standby.session().hinted() != r.vm1 {
			r.t.Errorf("%s says: %s", standby.name, standby.warnings(r.t))
		}
		r.must(standby.confirmStopped(r.t, "vm1"))
		r.awaitAnyService(r.vm1, 0)
	})
}

func TestLeaderThatReachesNoDeviceAsksAnotherMember(t *testing.T) {
	wired(t, agentThree, func(r *rig) {
		r.vm2.scripts.device.cutOff.Store(true)
		r.vm3.unhealthy.Store(true)
		time.Sleep(r.detect)
		r.vm1.abandon()
		r.awaitAnyService(r.vm1, 1)
		if calls := r.calls(fence); len(calls) != 2 || slices.ContainsFunc(calls, func(e hooks.Event) bool { return e.Leader != "vm2" }) {
			r.t.Errorf("the fencings are %+v", calls)
		}
	})
}

// Without a script to run, its attempt would succeed.
func TestMemberWithoutFencingGivesNoProof(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		r.vm3.rewrites(func(c *config.Config) { c.Hooks.Fence = nil })
		r.vm3.reloads(r.t)
		r.vm3.unhealthy.Store(true)
		r.failFencing(true)
		time.Sleep(r.detect)
		r.vm1.abandon()
		r.within(3*r.detect, "vm2 has tried", func() bool { return len(r.calls(fence)) > 0 })
		r.throughout(time.Second, "nobody serves", r.nobodyServes)
	})
}

func TestVIPHasItsPlaceAmongTheUnits(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true, VIPAfter: true}, func(r *rig) {
		r.moveTo(r.vm2)
		if r.awaitService(r.vm2); r.tally.verdicts[invVIPInItsPlace.index].Load() < 5 {
			r.t.Error("the order of two starts and one stop was not judged")
		}
	})
}

func TestFailedStopHookBlocksTheServiceUntilARetrySucceeds(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.vm1.scripts.notify.fails.Store(true)
		r.moveTo(r.vm2)
		r.throughout(2*time.Second, "nobody serves", r.nobodyServes)
		if !r.holding(r.vm2).Held {
			r.t.Error("the VIP waits too")
		}
		r.vm1.scripts.notify.fails.Store(false)
		r.awaitService(r.vm2)
	})
}

// The earlier unit begins its stop only once the failed one has ended.
func TestFailedStopOfAUnitBlocksUntilAllUnitsHaveStopped(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true}, func(r *rig) {
		data, app := r.vm1.unitNames()[0], r.vm1.unitNames()[1]
		r.vm1.touchUnits()
		r.vm1.units.systemd.Slow(data, 2*time.Second)
		r.vm1.units.systemd.Leave(app, systemd.Remains{Process: 4711})
		r.moveTo(r.vm2)
		r.throughout(time.Second, "nobody serves", r.nobodyServes)
		r.vm1.units.systemd.Clean(app)
		r.within(time.Second, "the earlier unit begins to stop", func() bool { return !r.vm1.units.systemd.Peek(data).Running() })
		r.throughout(time.Second, "the successor waits", r.vm2.unitsRest)
		r.awaitService(r.vm2)
	})
}

func TestReloadStopsNoItemBeforeTheVIPWhileThatIsBound(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true, OCF: true, VIPAfter: true}, func(r *rig) {
		r.vm1.edited.Store(true)
		r.vm1.reloads(r.t)
		r.within(2*time.Second, "the new resource runs", func() bool { return slices.Equal(r.vm1.resources.agents.Running(), []string{"default-disk:/new"}) })
		r.within(2*time.Second, "all runs again", func() bool { return r.vm1.isServing() && r.vm1.unitsRun() })
	})
}

func TestReloadOfAnItemBeforeTheVIPWaitsForASwitchover(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true, OCF: true, VIPAfter: true}, func(r *rig) {
		d := r.vm1.session()
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[1], time.Second)
		r.running.Go(func() { _, _ = d.operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2"}) })
		r.within(time.Second, "the stop begins", func() bool { return d.agent.State().Hook.Running })
		r.vm1.edited.Store(true)
		if got, err := d.operators.Reload(r.t.Context(), control.Reload{}); err != nil || !strings.Contains(strings.Join(got.Warnings, " "), "switchover") {
			r.t.Errorf("got %+v, %v", got, err)
		}
		r.awaitService(r.vm2)
		r.within(2*time.Second, "the change is applied", func() bool { return strings.Contains(d.agent.State().Policy.Items, r.vm1.unitNames()[2]) })
	})
}

func TestVIPIsNotBoundIfAnEarlierItemFails(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true, VIPAfter: true}, func(r *rig) {
		r.vm2.touchUnits()
		r.vm2.units.systemd.Break(r.vm2.unitNames()[0], true)
		r.moveTo(r.vm2)
		d := r.vm2.session()
		if r.awaitService(r.vm1); !d.agent.State().Addresses.Since.IsZero() {
			r.t.Error("vm2 has announced the VIP")
		}
	})
}

func TestStopOfAGroupThatHasFailedIsProof(t *testing.T) {
	wired(t, fencedThree, func(r *rig) {
		web := r.vm1.group
		r.awaitService(web)
		r.failGroup(web)
		r.awaitAnyService(web, 0)
	}, twoGroups)
}

// The failed group has no agent any more that could stop the item.
func TestItemOfAGroupThatHasFailedMovesToAnother(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true, Roaming: true}, func(r *rig) {
		web := r.vm1.group
		r.awaitService(web)
		r.failGroup(web)
		r.vm1.rewrites(func(c *config.Config) {
			last := len(c.Groups[0].Services) - 1
			c.Services, c.Groups[0].Services = slices.Concat(c.Services, c.Groups[0].Services[last:]), c.Groups[0].Services[:last]
		})
		r.vm1.reloads(r.t)
		r.within(3*time.Second, "the item runs", func() bool { return r.vm1.runsItem(roamingUnit) })
	}, laidOut(layout{"": {inside}, "web": {outside}}))
}

func TestRestartedStandbyFinishesAFailedStop(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true}, func(r *rig) {
		app := r.vm1.unitNames()[1]
		r.vm1.touchUnits()
		r.vm1.units.systemd.Leave(app, systemd.Remains{Process: 4711})
		r.moveTo(r.vm2)
		r.throughout(time.Second, "nobody serves", r.nobodyServes)
		r.restart(r.vm1)
		r.vm1.units.systemd.Clean(app)
		r.awaitService(r.vm2)
	})
}
