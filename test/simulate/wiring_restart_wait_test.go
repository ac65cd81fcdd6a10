package simulate

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
)

// isBusy checks that a restart of h waits, for a reason that contains want.
func (r *rig) isBusy(h *host, want string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), 120*time.Millisecond)
	defer cancel()
	if err := h.session().restart(ctx); err == nil || !strings.Contains(err.Error(), want) || ctx.Err() == nil {
		r.t.Fatalf("the restart of %s ends with %v; want it to wait because %s", h.name, err, want)
	}
}

func TestRestartWaitsForAHookAndRefusesASecondOrder(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		d := r.vm1.session()
		r.vm1.scripts.notify.hangs.Store(int64(2 * time.Second))
		r.letGo()
		b.flushed = func() { r.t.Error("the events are held back while the restart waits") }
		r.isBusy(r.vm1, "hook or its units' jobs are running")
		b.flushed = nil
		r.running.Go(func() { _ = d.restart(r.t.Context()) }) // the new session below shows its success
		time.Sleep(time.Millisecond)
		if err := d.restart(r.t.Context()); err == nil || control.ErrorOf(err).Code != control.CodeFailed || !strings.Contains(err.Error(), "in progress already") {
			r.t.Errorf("a second order ends with %v", err)
		}
		r.within(3*time.Second, "the process is replaced", func() bool { return r.vm1.session() != d })
		if s := d.hookState(); s.running != "" {
			r.t.Errorf("the hook was interrupted: %+v", s)
		}
	}, b.install, releasesUnhealthy)
}

func TestRestartEndsWhenTheDaemonStops(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.vm1.scripts.notify.hangs.Store(int64(2 * time.Second))
		r.vm1.shutDown()
		began := time.Now()
		if r.refusesRestart(r.vm1, "it is stopping"); time.Since(began) > 0 {
			r.t.Errorf("the refusal takes %s", time.Since(began))
		}
	})
}

// A signal that comes at the last moment must not be lost with the process.
func TestRestartYieldsToAStopSignal(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		b.last = r.vm1.shutDown
		r.refusesRestart(r.vm1, "it is stopping")
		r.within(time.Second, "the STOP hook runs", func() bool { return len(r.calls(string(agent.Stop))) == 1 })
	}, b.install)
}

func TestRestartIsAbandonedWithItsCommand(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		ctx, cancel := context.WithCancel(r.t.Context())
		b.flushed = cancel
		if err := r.vm1.session().restart(ctx); !errors.Is(err, context.Canceled) {
			r.t.Errorf("the restart ends with %v", err)
		}
	}, b.install)
}

func TestRestartWaitsForAHookThatBeginsMeanwhile(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		d := r.vm1.session()
		r.vm1.scripts.notify.hangs.Store(int64(time.Second))
		b.flushed = r.letGo
		if r.restart(r.vm1); d.hookState().running != "" || d.hookState().last == string(agent.Master) {
			r.t.Errorf("the hook was interrupted: %+v", d.hookState())
		}
	}, b.install, releasesUnhealthy)
}

func TestRestartWaitsWhileAVIPIsInTwoGroups(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.must(r.vm2.deploy(layout{"": {outside, inside}}, nil, nil))
		time.Sleep(time.Second)
		r.isBusy(r.vm2, "another member has one of its VIPs in another group")
	}, twoGroups)
}

func TestRestartWaitsForADrill(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		_, err := r.vm1.session().operators.Drill(r.t.Context(), control.DrillOrder{Kind: cluster.DrillTransfer})
		r.must(err)
		r.isBusy(r.vm1, "a drill is in progress")
	})
}

// Only the conductor tells the other members that a drill is over.
func TestRestartDoesNotWaitForADrillWhoseConductorHasCrashed(t *testing.T) {
	wired(t, Profile{Nodes: 5}, func(r *rig) {
		conductor := r.hosts[4]
		_, err := conductor.session().operators.Drill(r.t.Context(), control.DrillOrder{Kind: cluster.DrillTransfer, Node: "vm2"})
		r.must(err)
		time.Sleep(time.Second / 2) // the members probe for a second before the move
		r.isBusy(conductor, "a drill is in progress")
		conductor.retire()
		time.Sleep(30 * time.Second) // the holder gives the drill up
		for _, h := range r.hosts[:4] {
			r.restart(h)
		}
	})
}

// The new process takes all items of its file for started.
func TestRestartWaitsForTheStartOfAnAddedResource(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.strand(r.vm2)
		r.vm1.edit.Store(nil)
		r.isBusy(r.vm1, "a unit is starting or stopping")
		r.vm2.setResources(false)
		r.restart(r.vm1)
		r.throughout(time.Second, "vm1 serves with the resource", func() bool { return r.runsOnlyOn(r.vm1)() && r.vm1.isServing() })
	}, withoutService("vm1", false))
}

func TestRestartWaitsTwoMinutesForAUnitThatRestarts(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true, Detect: 10 * time.Second}, func(r *rig) {
		unit := r.vm1.unitNames()[1]
		r.vm1.touchUnits()
		r.vm1.units.systemd.Slow(unit, 3*time.Minute)
		r.vm1.units.systemd.Restart(unit)
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		if r.refusesRestart(r.vm1, "a unit is starting or stopping"); time.Since(began).Round(time.Second) != 2*time.Minute {
			r.t.Errorf("it has waited for %s", time.Since(began))
		}
	}, writing(func(c *config.Config) { c.Services[1].RestartTimeout, c.Services[1].StopTimeout = time.Hour, time.Hour }))
}

// One reload hangs before the restart begins, and one while it waits for a hook.
func TestRestartWaitsForAReloadUntilItsCommandEnds(t *testing.T) {
	var fit snag
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		d := r.vm1.session()
		r.vm1.scripts.notify.hangs.Store(int64(5 * time.Second))
		r.letGo()
		for _, after := range []time.Duration{50 * time.Millisecond, 0} {
			ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
			ended := make(chan error, 1)
			time.AfterFunc(after, func() { ended <- d.restart(ctx) })
			time.AfterFunc(25*time.Millisecond, func() { _ = d.reload(r.t.Context()) }) // catch notices if it does not begin
			release := r.catch(&fit)
			if err := <-ended; err == nil || ctx.Err() == nil {
				r.t.Errorf("the restart ends with %v", err)
			}
			cancel()
			release()
		}
	}, releasesUnhealthy, rewiring(func(_ *vipd, cfg *daemon.Config) {
		cfg.Host.File.Fit = func(context.Context, *config.Config) error { fit.pass(); return nil }
	}))
}

func TestRestartWaitsForTheGrantOfANewGroup(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.must(r.vm2.session().operators.Pause(r.t.Context(), control.Target{})) // so vm1 keeps the lease, under which the hooks wait
		r.must(r.vm1.deploy(layout{"": {inside}}, nil, nil))
		time.Sleep(time.Second)
		r.isBusy(r.vm1, "another member has one of its VIPs in another group")
	}, laidOut(layout{"web": {inside}}))
}

func TestRestartWaitsForAnAgentThatHangs(t *testing.T) {
	var kernel snag
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		r.hangAgent(&kernel)
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
		defer cancel()
		if err := r.vm1.session().restart(ctx); err == nil || !strings.Contains(err.Error(), "the kernel or a check does not answer") {
			r.t.Errorf("the restart ends with %v", err)
		}
	}, kernel.inKernelOfVM1)
}

// The hook of web begins and ends while the default group is being suspended.
func TestRestartTriesAgainIfOneGroupWasNotSuspended(t *testing.T) {
	var b binary
	var kernel snag
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		web, attempts := r.vm1.group, 0
		r.awaitService(web)
		b.flushed = func() {
			if attempts++; attempts == 1 {
				web.scripts.notify.hangs.Store(int64(time.Second / 2))
				web.unhealthy.Store(true)
				r.within(3*time.Second, "a hook runs", func() bool { return web.session().hookState().running != "" })
				time.AfterFunc(time.Second, r.arm(&kernel))
			}
		}
		if r.restart(r.vm1); attempts < 2 {
			r.t.Error("the first attempt has succeeded")
		}
	}, b.install, kernel.inKernelOfVM1, twoGroups, func(h *host) { releasesUnhealthy(h.group) })
}

// The new process could not wait for the script of a check.
func TestRestartEndsTheRunningChecks(t *testing.T) {
	var b binary
	var slow, running atomic.Bool
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		slow.Store(true)
		r.within(2*time.Second, "a check runs", running.Load)
		b.last = func() {
			if running.Load() {
				r.t.Error("the check still runs")
			}
		}
		r.restart(r.vm1)
	}, b.install, rewiring(func(_ *vipd, cfg *daemon.Config) {
		cfg.Services.Checks.RunInstead(func(ctx context.Context, _ health.Check) error {
			if slow.Swap(false) {
				running.Store(true)
				defer running.Store(false)
				<-ctx.Done()
			}
			return ctx.Err()
		})
	}))
}

func TestRestartFollowsARenewalOfTheLeaseIfThereIsOne(t *testing.T) {
	b := binary{exec: func() error { return errors.New("exec format error") }}
	wired(t, Profile{Nodes: 1, Detect: time.Second / 2}, func(r *rig) {
		spare := r.addHost("vm2", b.install)
		time.Sleep(time.Second / 10)
		began := time.Now()
		if r.refusesRestart(spare, "exec format error"); time.Since(began) > 0 {
			r.t.Errorf("a host without a lease waits for %s", time.Since(began))
		}
		b.last = func() {
			if left := r.vm1.session().node.Lease().Left; left < r.detect*7/10 {
				r.t.Errorf("the new process would have %s", left)
			}
		}
		for range 3 {
			time.Sleep(r.detect / 12)
			r.refusesRestart(r.vm1, "exec format error")
		}
	}, b.install)
}

// The restart would kill the group's first hook, and know nothing of its service.
func TestGroupDoesNotBeginDuringARestart(t *testing.T) {
	var b binary
	wired(t, Profile{Nodes: 1, Groups: true}, func(r *rig) {
		h := r.vm1
		r.within(time.Minute, "the group serves", func() bool { return r.group.serving(true) != nil })
		h.session().kill("is killed", false)
		h.group.disk.set(diskFaults{delay: 10 * time.Second})
		h.boot()
		r.within(time.Second, "the default group runs", func() bool { return h.session() != nil })
		begun := func() bool {
			d := h.group.world.daemonOf(h.group)
			return d != nil && d.ready.Load() && d.agent.State().Hook.Role != ""
		}
		b.flushed = func() {
			h.group.disk.set(diskFaults{})
			if time.Sleep(30 * time.Second); begun() {
				r.t.Error("the group has begun")
			}
		}
		b.exec = func() error { return errors.New("exec format error") }
		r.refusesRestart(h, "exec format error")
		r.within(5*time.Second, "the group begins after the restart has failed", begun)
	}, b.install, func(h *host) { h.world.group.allMayHold() })
}

func TestRestartWaitsForTheFenceOfAPair(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Fence)), invPairTakesOver, func(n *nemesis, holder *host) {
		peer := holder.peer()
		d := peer.session()
		fences := func() bool {
			n.mu.Lock()
			defer n.mu.Unlock()
			return d.script.running == fence
		}
		holder.scripts.device.dead.Store(true)
		holder.retire()
		for end := time.Now().Add(n.takeoverTime()); !fences(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the fence agent does not run")
			}
		}
		ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
		defer cancel()
		if err := d.restart(ctx); fences() {
			t.Errorf("the process was replaced while its fence agent ran: %v", err)
		}
		holder.scripts.device.dead.Store(false)
		n.checkTakeover(peer, n.takeoverTime(), "a power cut")
	})
}
