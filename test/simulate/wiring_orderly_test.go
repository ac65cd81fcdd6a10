package simulate

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd"
)

// The tests in this file check that a failed stop costs no more than a crash in a group without fencing or storage.

func (r *rig) anotherServes() bool {
	d := r.serving(true)
	return d != nil && d.host != r.vm1
}

// stopForGood stops the daemon of h gracefully, and does not start it again.
func (h *host) stopForGood() {
	h.world.mu.Lock()
	h.down = true
	h.world.mu.Unlock()
	h.session().session.Stop()
}

func failStopHook(r *rig) { r.vm1.scripts.notify.fails.Store(true) }

func leaveProcess(r *rig) { r.vm1.stickLastUnit() }

func TestFailedStopEndsWithItsDaemon(t *testing.T) {
	for name, c := range map[string]struct {
		profile Profile
		fail    func(*rig)
	}{
		"a hook":            {Profile{Nodes: 3}, failStopHook},
		"a hook, in a pair": {Profile{Nodes: 2, Pair: pair.Confirm}, failStopHook},
		"a unit":            {Profile{Nodes: 3, Units: true}, leaveProcess},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, c.profile, func(r *rig) {
				c.fail(r)
				r.vm1.stopForGood()
				r.within(r.detect/2, "another host serves", r.anotherServes)
				r.within(r.detect, "no critical warning stays", func() bool { return r.says(r.vm2, diag.CodeResourceNotStopped).Code == "" })
			})
		})
	}
}

// With storage, a failed stop does not lapse. One that is over must therefore leave the record before the host serves.
func TestStopThatSucceedsWithoutALeaderDoesNotBlockTheNextFailover(t *testing.T) {
	for name, reboots := range map[string]bool{"the leader reboots": true, "the leader stays off": false} {
		for _, phase := range []time.Duration{0, time.Second / 3, 2 * time.Second / 3} {
			t.Run(name, func(t *testing.T) {
				wired(t, Profile{Nodes: 3, Units: true, OCF: true, Detect: 4 * time.Second}, func(r *rig) {
					breakStop := func(fault ocftest.Fault) {
						r.mu.Lock()
						defer r.mu.Unlock()
						r.vm1.breakAgent("stop", fault)
					}
					time.Sleep(phase)
					breakStop(1)
					r.moveTo(r.vm2)
					time.Sleep(1500 * time.Millisecond)
					r.within(0, "all know of the failed stop", r.saysEverywhere(diag.CodeResourceNotStopped, "vm1"))
					r.vm2.retire()
					if reboots {
						r.vm2.reinstate()
					}
					breakStop(ocftest.None) // the next attempt comes before the election

					r.within(2*r.detect, "vm1 serves", r.vm1.isServing)
					r.vm1.retire()
					if !reboots {
						r.vm2.reinstate()
					}
					r.within(10*r.detect, "another host serves", r.anotherServes)
				})
			})
		}
	}
}

func TestFailedStopLapsesWhenItsHostIsOff(t *testing.T) {
	for name, c := range map[string]struct {
		profile Profile
		fail    func(*rig)
	}{
		"a hook":            {Profile{Nodes: 3}, failStopHook},
		"a hook, in a pair": {Profile{Nodes: 2, Pair: pair.Available}, failStopHook},
		"a unit":            {Profile{Nodes: 3, Units: true}, leaveProcess},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, c.profile, func(r *rig) {
				c.fail(r)
				r.moveTo(r.vm2)
				r.throughout(20*time.Second, "nobody serves while vm1 answers", r.nobodyServes)
				r.vm1.retire()
				r.within(4*r.detect, "another host serves", r.anotherServes)
				r.within(r.detect, "no critical warning stays", func() bool { return r.says(r.vm2, diag.CodeResourceNotStopped).Code == "" })
			})
		})
	}
}

// To a host that is cut off, all others are silent.
func TestFailedStopOutlastsTheIsolationOfItsSuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		profile Profile
		fail    func(*rig)
	}{
		"a hook":                {Profile{Nodes: 3}, failStopHook},
		"a hook, with groups":   {Profile{Nodes: 3, Groups: true}, failStopHook},
		"a hook, on slow disks": {Profile{Nodes: 3, Slow: true}, failStopHook},
		"a unit":                {Profile{Nodes: 3, Units: true}, leaveProcess},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, c.profile, func(r *rig) {
				c.fail(r)
				r.moveTo(r.vm2)
				r.throughout(5*time.Second, "nobody serves while vm1 answers", r.nobodyServes)
				r.must(r.vm1.session().operators.Pause(t.Context(), control.Target{})) // or it would take the service back
				r.isolate(r.vm2.session())
				time.Sleep(5 * r.detect)
				r.network.heal()
				r.throughout(20*time.Second, "nobody serves after the isolation", r.nobodyServes)
			})
		})
	}
}

func TestFailedStopCommandCountsOnlyWithFencingOnceTheProcessesHaveEnded(t *testing.T) {
	typo := systemd.Remains{Command: "its ExecStop=/usr/sbin/apachectl exited with 1", HadProcesses: true}
	oneShot := systemd.Remains{Command: typo.Command}
	for name, c := range map[string]struct {
		profile Profile
		remains systemd.Remains
		counts  bool
	}{
		"a daemon":               {Profile{Nodes: 3, Units: true}, typo, false},
		"a one-shot unit":        {Profile{Nodes: 3, Units: true}, oneShot, true},
		"a daemon on storage":    {Profile{Nodes: 3, Units: true, OCF: true}, typo, true},
		"a daemon, with fencing": {Profile{Nodes: 3, Units: true, Fenced: true}, typo, true},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, c.profile, func(r *rig) {
				r.vm1.touchUnits()
				r.vm1.units.systemd.Leave(r.vm1.unitNames()[1], c.remains)
				r.moveTo(r.vm2)
				switch {
				case !c.counts:
					r.within(time.Second, "vm2 serves", r.vm2.isServing)
				case c.profile.Fenced:
					r.within(4*r.detect, "vm1 is fenced", func() bool { return len(r.calls(fence)) > 0 })
				default:
					r.throughout(10*time.Second, "nobody serves", r.nobodyServes)
				}
			})
		})
	}
}

// serverScript returns a set-up whose notify script starts a server. With stops, the script also stops the server, and
// then exits with 1.
func serverScript(stops bool) func(*host) {
	const server = "httpd.service"
	return rewiring(func(d *vipd, cfg *daemon.Config) {
		units := &d.host.units.systemd
		units.Listen(server, "0.0.0.0:80")
		cfg.Services.Hooks.RunInstead(func(ctx context.Context, e hooks.Event) error {
			switch {
			case e.State == string(agent.Master):
				return errors.Join(d.execute(ctx, e), units.Start(ctx, server))
			case stops && units.Peek(server).Running():
				return errors.Join(d.execute(ctx, e), units.Stop(ctx, server), errors.New("exit status 1"))
			}
			return d.execute(ctx, e)
		})
	})
}

func TestFailedStopHookDoesNotCountOnceItsPortIsClosed(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.moveTo(r.vm2)
		r.within(time.Second, "vm2 serves", r.vm2.isServing)
	}, serverScript(true))
}

func TestFailedStopHookDoesNotCountForAServiceThatHasFailed(t *testing.T) {
	wired(t, Profile{Nodes: 3, Monitored: true}, func(r *rig) {
		failStopHook(r)
		r.vm1.killService()
		r.within(10*time.Second, "another host serves", r.anotherServes)
	})
}

func TestFailedStopHookCountsForAFailedServiceWhileItsPortIsOpen(t *testing.T) {
	wired(t, Profile{Nodes: 3, Monitored: true}, func(r *rig) {
		failStopHook(r)
		r.vm1.killService()
		r.within(10*time.Second, "vm1 hands over", func() bool { return !r.vm1.session().node.Lease().Held })
		r.throughout(20*time.Second, "nobody serves", r.nobodyServes)
	}, serverScript(false))
}

func TestFailedStopHookDoesNotCountOnceTheUnitsHaveStopped(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		failStopHook(r)
		r.moveTo(r.vm2)
		r.within(time.Second, "vm2 serves", r.vm2.isServing)
	})
}

func TestHostThatPowersOffLeavesNoWarningOfAFailedStop(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		failStopHook(r)
		r.vm1.units.systemd.ShutDown()
		r.vm1.stopForGood()
		r.within(r.detect/2, "another host serves", r.anotherServes)
		r.throughout(r.detect, "vm2 does not warn", func() bool { return r.says(r.vm2, diag.CodeServiceNotStopped).Code == "" })
	})
}

// A release is proof for a host with fencing, so no mere sign may lead to one.
func TestHostWithGraceAndWithoutFencingRecordsNoRelease(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		failStopHook(r)
		r.moveTo(r.vm2)
		r.awaitService(r.vm2)
		if term := r.vm1.session().agent.State().Release.Recorded; term != 0 {
			r.t.Errorf("vm1 has recorded a release in term %d", term)
		}
	}, func(h *host) { h.settings.Grace = time.Second })
}
