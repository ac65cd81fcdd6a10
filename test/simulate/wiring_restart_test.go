package simulate

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/daemon/restart"
)

// restart replaces the process of h, and returns the final outcome.
func (r *rig) restart(h *host) (outcome control.Restarted) {
	r.t.Helper()
	r.must(h.session().restart(r.t.Context()))
	return r.outcome(h)
}

// outcome waits until the new process of h knows the outcome of its restart.
func (r *rig) outcome(h *host) (outcome control.Restarted) {
	r.t.Helper()
	r.within(3*r.detect+4*time.Second, "the outcome of the restart is known", func() bool {
		if h.session() == nil {
			return false
		}
		outcome, _ = h.session().operators.Restarted(r.t.Context())
		return !outcome.Pending
	})
	return outcome
}

func TestRestartTwiceKeepsTheUnitsRunning(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true}, func(r *rig) {
		before, probed := r.effects(), time.Now()
		for i := range 2 {
			outcome := r.restart(r.vm1)
			r.throughout(time.Second, "the units run", r.vm1.unitsRun)
			if after := r.effects(); after != before || len(outcome.Kept) != 1 {
				r.t.Fatalf("restart %d: %+v\nbefore: %s\nafter: %s", i+1, outcome, before, after)
			}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.vm1.probed.After(probed) {
			r.t.Error("the gate has waited for a probe for other owners")
		}
	})
}

func TestRestartStartsAUnitThatAnUpgradeHasStoppedBetweenTheProcesses(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true}, func(r *rig) {
		unit := r.vm1.unitNames()[0]
		r.mu.Lock()
		r.vm1.restarted.startTime = r.detect / 2
		r.vm1.units.touched = time.Now()
		r.mu.Unlock()
		time.AfterFunc(r.detect/8, func() { r.vm1.units.systemd.Upgrade(unit, r.detect/8) })
		r.restart(r.vm1)
		r.within(r.detect, "the units run", r.vm1.unitsRun)
	})
}

func TestRestartAppliesTheFileFirst(t *testing.T) {
	var b binary
	wired(t, alone, func(r *rig) {
		b.plan = func(p *restart.Plan) error { p.Version = "next"; return nil }
		r.vm1.edited.Store(true) // adds a unit
		d, added := r.vm1.session(), r.vm1.unitNames()[2]
		outcome, err := r.vm1.session().operators.Restart(r.t.Context(), control.Restart{ID: "7", DryRun: true})
		if r.must(err); outcome.ID != "7" || outcome.Node != "vm1" || outcome.Previous != "simulated" || outcome.Version != "next" || len(outcome.Changes) == 0 {
			r.t.Errorf("a dry run: %+v", outcome)
		}
		r.throughout(200*time.Millisecond, "a dry run has no effect", func() bool { return r.vm1.session() == d && r.vm1.units.systemd.Peek(added).Stopped() })
		if outcome = r.restart(r.vm1); len(outcome.Kept) != 1 || len(outcome.Changes) == 0 || !r.vm1.units.systemd.Peek(added).Running() {
			r.t.Errorf("after the restart: %+v", outcome)
		}
	}, b.install)
}

func TestRestartThatFailsLeavesTheHostAbleToFence(t *testing.T) {
	b := binary{exec: func() error { return errors.New("exec format error") }}
	wired(t, Profile{Nodes: 3, Fenced: true}, func(r *rig) {
		r.refusesRestart(r.vm2, "exec format error")
		r.refusesRestart(r.vm3, "exec format error")
		r.vm1.retire()
		r.within(15*time.Second, "another host fences and serves", r.standbyServes)
	}, b.install)
}

func TestRestartThatFailsChangesNothing(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1, Units: true}, func(r *rig) {
		before := r.effects()
		b.exec = func() error {
			if b.unflushing.Load() != 1 {
				r.t.Error("the events are not flushed")
			}
			return errors.New("exec format error")
		}
		began := time.Now()
		if r.refusesRestart(r.vm1, "exec format error"); time.Since(began) > time.Second || b.unflushing.Load() != 0 {
			r.t.Errorf("it takes %s, and leaves %d flushes in effect", time.Since(began), b.unflushing.Load())
		}
		if r.throughout(2*r.detect, "vm1 serves", r.vm1.isServing); r.effects() != before {
			r.t.Errorf("before: %s\nafter: %s", before, r.effects())
		}
		r.vm1.unhealthy.Store(true)
		r.within(2*time.Second, "the checks and the agent run", func() bool { return r.vm1.session().agent.State().Told.Reason != "" })
		r.refusesRestart(r.vm1, "exec format error")
	}, b.install)
}

func TestRestartOfAHolderIsAwaitedByTheStandbys(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		r.delayAll(20 * time.Millisecond) // the old process has to wait for the delivery of its announcement
		before := r.effects()
		r.slowStart(r.vm1, election.RestartTimeout-400*time.Millisecond) // longer than detect
		outcome := r.restart(r.vm1)
		after := r.effects()
		if before.Openings = after.Openings; after != before || len(outcome.Kept) != 1 || outcome.Pause == 0 {
			r.t.Errorf("%+v\nbefore: %s\nafter: %s", outcome, before, after)
		}
	})
}

// slowStart sets the time that the next process of h needs to start.
func (r *rig) slowStart(h *host, d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h.restarted.startTime = d
}

func TestRestartKeepsTheServiceForItsTimeoutAndTwoDetects(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Detect: time.Second, Units: true}, func(r *rig) {
		r.slowStart(r.vm1, 2*time.Second)
		r.must(r.vm1.session().restart(r.t.Context()))
		r.vm2.retire()
		r.throughout(election.RestartTimeout+3*r.detect/2, "the units run", r.vm1.unitsRun)
		r.within(3*r.detect/2, "the units stop", func() bool { return !r.vm1.unitsRun() })
		if outcome := r.outcome(r.vm1); len(outcome.Lost) != 1 || len(outcome.Kept) > 0 || len(outcome.Warnings) != 1 {
			r.t.Errorf("%+v", outcome)
		}
	})
}

// After so long another machine may have been given the VIPs.
func TestRestartThatIsLateLooksForOtherOwners(t *testing.T) {
	wired(t, Profile{Nodes: 1, Detect: time.Second}, func(r *rig) {
		r.slowStart(r.vm1, election.RestartTimeout+3*r.detect)
		r.must(r.vm1.session().restart(r.t.Context()))
		r.setRival(true)
		r.throughout(election.RestartTimeout+6*r.detect, "no process opens the gate", func() bool { return r.serving(false) == nil })
	})
}

func TestRestartDoesNotForgetAnotherOwner(t *testing.T) {
	wired(t, Profile{Nodes: 1, Detect: time.Second}, func(r *rig) {
		r.returnToRival(r.vm1)
		r.must(r.vm1.session().restart(r.t.Context()))
		r.throughout(3*r.detect, "the gate stays closed", func() bool { return r.serving(false) == nil })
	})
}

func TestRestartKeepsTheResultsOfTheChecks(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.vm1.unhealthy.Store(true) // for fewer runs than fall
		before := r.effects()
		r.restart(r.vm1)
		r.throughout(2*time.Second, "the host is healthy, and nothing happens", func() bool {
			return r.vm1.session().agent.State().Told.Reason == "" && r.effects() == before
		})
	}, writing(func(c *config.Config) { c.Checks[0].Fall = 20 }))
}

func TestRestartDoesNotHealAHost(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.letGo()
		r.vm1.unhealthy.Store(false) // for fewer runs than rise
		time.Sleep(100 * time.Millisecond)
		r.restart(r.vm1)
		r.throughout(2*time.Second, "the host is unhealthy", func() bool { return r.vm1.session().agent.State().Told.Reason != "" })
	}, releasesUnhealthy, writing(func(c *config.Config) { c.Checks[0].Rise = 20 }))
}

// The last stop before the restart has timed out, so the record says that the units may run.
func TestRestartedStandbyStopsAUnitThatIsStartedByHand(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.vm1.touchUnits()
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[1], 1500*time.Millisecond)
		r.letGo()
		stopped := func() bool { return r.vm1.units.systemd.Peek(r.vm1.unitNames()[0]).Stopped() }
		r.within(2*time.Second, "the units stop", r.vm1.unitsRest)
		r.restart(r.vm1)
		r.vm1.units.systemd.Queue(r.vm1.unitNames()[0], true)
		r.within(time.Second, "the unit starts", func() bool { return !stopped() })
		r.within(time.Second, "vipd stops it", stopped)
	}, releasesUnhealthy, quickStopTimeout)
}

// refusingGate is a kernel that can't take over the gate of the previous process.
type refusingGate struct{ daemon.Kernel }

func (refusingGate) Adopt(<-chan struct{}) error { return errKernel }

func TestRestartWithoutTheGateStartsAsAfterACrash(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.slowStart(r.vm1, 10*time.Millisecond)
		r.must(r.vm1.session().restart(r.t.Context()))
		r.mu.Lock()
		r.vm1.forgetRestart() // so that the invariants expect a new series of hooks
		r.mu.Unlock()
		outcome := r.outcome(r.vm1)
		if r.awaitService(r.vm1); len(outcome.Lost) != 1 || len(r.calls(string(agent.Master))) != 2 {
			r.t.Errorf("%+v, after these hooks: %+v", outcome, r.calls(string(agent.Master)))
		}
	}, rewiring(func(_ *vipd, cfg *daemon.Config) { cfg.Kernel = refusingGate{cfg.Kernel} }))
}

func TestRestartOnADiskThatHangsAfterwardsKeepsTheVIP(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Detect: time.Second}, func(r *rig) {
		r.slowStart(r.vm1, 10*time.Millisecond)
		r.must(r.vm1.session().restart(r.t.Context()))
		r.stallDisk(r.vm1)
		r.throughout(time.Minute, "vm1 answers", r.answers)
	})
}

// unreadDisk blocks the reads of numbers until its channel is closed.
type unreadDisk struct {
	datadir.Disk
	hang chan struct{}
}

func (d unreadDisk) GetUint64(key []byte) (uint64, error) {
	<-d.hang
	return d.Disk.GetUint64(key)
}

func TestRestartOnADiskThatCannotBeReadRemovesTheVIPWhenItsWaitEnds(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Detect: time.Second}, func(r *rig) {
		bound := func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.vm1.kernel.has(r.vm1.clock.now())
		}
		hang := make(chan struct{})
		rewiring(func(_ *vipd, cfg *daemon.Config) { cfg.Disk = unreadDisk{cfg.Disk, hang} })(r.vm1)
		r.slowStart(r.vm1, 10*time.Millisecond)
		r.must(r.vm1.session().restart(r.t.Context()))
		r.throughout(election.RestartTimeout+r.detect, "the VIP is bound", bound)
		r.within(3*r.detect/2, "the VIP is removed", func() bool { return !bound() })
		close(hang)
		r.awaitService(r.vm2)
	}, func(h *host) { h.kernel.noExpiry = true })
}

func TestRestartKeepsAllGroups(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.awaitService(r.vm1.in("web"))
		before := r.effects()
		if outcome := r.restart(r.vm1); !slices.Equal(outcome.Kept, []string{"", "web"}) || len(outcome.Lost) > 0 || r.effects() != before {
			r.t.Errorf("%+v\nbefore: %s\nafter: %s", outcome, before, r.effects())
		}
	}, twoGroups)
}

func TestRestartPassesOnTheWarningsOfItsReload(t *testing.T) {
	wired(t, Profile{Nodes: 1, Fenced: true, Agent: true}, func(r *rig) {
		r.vm1.scripts.device.omitted.Store(&r.vm1.name)
		if outcome := r.restart(r.vm1); len(outcome.Warnings) != 1 {
			r.t.Errorf("%+v", outcome)
		}
	})
}

func TestGroupThatFailsAfterARestartTellsItsStopHookTheLastState(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		web := r.vm1.in("web")
		r.awaitService(web)
		r.restart(r.vm1)
		d := r.await(web.session)
		web.failGroup()
		// The world compares each hook's previous state with the last that it has seen.
		r.within(time.Minute, "the STOP hook runs", func() bool { return d.hookState().last == "STOP" })
	}, laidOut(layout{"web": {inside}}))
}
