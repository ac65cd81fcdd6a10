package simulate

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/test/ocftest"
)

var (
	pairWithResource   = Profile{Nodes: 2, Pair: true, Units: true, OCF: true}
	fencedPair         = Profile{Nodes: 2, Pair: true, Units: true, OCF: true, Fenced: true}
	withResource       = Profile{Nodes: 3, Units: true, OCF: true}
	withFencedResource = Profile{Nodes: 3, Units: true, OCF: true, Fenced: true}
)

// breakStop makes the stop of the resource misbehave on h, or work again.
func (h *host) breakStop(fault ocftest.Fault) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.breakAgent("stop", fault)
}

// strand starts the resource by hand on a standby, and waits until vipd has failed to stop it.
func (r *rig) strand(h *host) {
	r.t.Helper()
	h.breakStop(ocftest.Lies)
	h.setResources(true)
	r.within(3*time.Second, "the cluster records the failed stop", func() bool { return h.session().node.RecordedStopFailure() != "" })
}

// runsOnlyOn returns the condition that the resource runs on exactly these hosts.
func (r *rig) runsOnlyOn(hosts ...*host) func() bool {
	return func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool { return len(h.resources.agents.Running()) > 0 != slices.Contains(hosts, h) })
	}
}

func TestResourceWaitsWhileFencingFails(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.strand(r.vm3)
		r.vm2.scripts.fence.fails.Store(true)
		r.moveTo(r.vm2)
		r.throughout(3*time.Second, "the resource runs only where it did not stop", r.runsOnlyOn(r.vm3))
		if calls := r.calls(fence); len(calls) != 1 || calls[0].OldHolder != "vm3" {
			r.t.Errorf("want one attempt to fence vm3, and then a pause: %+v", calls)
		}
		r.vm2.scripts.fence.fails.Store(false)
		r.within(4*time.Second, "the resource moves once fencing works", r.runsOnlyOn(r.vm2))
	})
}

func TestFencingCountsForOneTermOnly(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		for range 2 {
			r.strand(r.vm3)
			r.moveTo(r.vm2)
			r.awaitService(r.vm2)
			if !r.runsOnlyOn(r.vm2)() {
				r.t.Fatalf("after %d fencings the resource runs on %v", r.fencings(), resourceRunsOn(r.world))
			}
			if r.fencings() == 1 {
				r.within(3*r.detect, "vm3 returns", func() bool { return r.vm3.session() != nil })
				r.moveTo(r.vm1)
				r.awaitService(r.vm1)
			}
		}
	})
}

func TestResourceStartsDespiteFailedFencingIfTheFileSaysProceed(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.strand(r.vm3)
		r.vm2.scripts.fence.fails.Store(true)
		r.moveTo(r.vm2)
		time.Sleep(time.Second)
		if calls := r.calls(fence); len(calls) != 1 || !r.runsOnlyOn(r.vm2, r.vm3)() {
			r.t.Errorf("the resource runs on %v, after these fencings: %+v", resourceRunsOn(r.world), calls)
		}
		r.allowUnfenced("vm3")
	}, proceeds)
}

func TestFailedStopOfAHostThatIsDownIsFencedOnce(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.strand(r.vm3)
		r.vm3.retire()
		for _, h := range []*host{r.vm2, r.vm1} {
			r.moveTo(h)
			if r.awaitService(h); len(r.calls(fence)) != 1 {
				r.t.Fatalf("%s serves after these fencings: %+v", h.name, r.calls(fence))
			}
		}
	})
}

func TestFailedStopIsFencedByAHolderWithoutThatResource(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.vm2.rewrites(func(c *config.Config) { c.Services = c.Services[1:] })
		r.vm2.reloads(r.t)
		r.strand(r.vm3)
		r.moveTo(r.vm2)
		if r.awaitService(r.vm2); r.fencings() != 1 || resourceRunsOn(r.world) != nil {
			r.t.Errorf("after %d fencings the resource runs on %v", r.fencings(), resourceRunsOn(r.world))
		}
	})
}

func TestFailedStopIsAwaitedWithoutFencing(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.vm1.breakStop(ocftest.Lies)
		r.moveTo(r.vm2)
		r.throughout(1500*time.Millisecond, "the resource runs only where it did not stop", r.runsOnlyOn(r.vm1))
		if got := r.says(r.vm2, diag.CodeResourceNotStopped); got.Subject != "vm1" || len(r.calls(fence)) > 0 {
			r.t.Errorf("vm2 says %+v, after %d fencings", got, len(r.calls(fence)))
		}
		if running := r.vm2.status(r.t).Hooks.Running; running != "" {
			r.t.Errorf("the wait counts as the hook %s", running)
		}
		if h := r.holding(r.vm1); !strings.Contains(h.Failure, "wait for vm1, where default-disk did not stop") {
			r.t.Errorf("the holder reports %+v", h)
		}
		r.vm1.setResources(false)
		r.awaitService(r.vm2)
		r.wantNoWaitOn(r.vm2)
	})
}

// wantNoWaitOn checks that the status of h says nothing about a wait for resources.
func (r *rig) wantNoWaitOn(h *host) {
	r.t.Helper()
	for _, code := range []diag.Code{diag.CodeResourceNotStopped, diag.ServiceStarting(h.name).Code, diag.ServiceAwaitsResources(h.name, nil).Code} {
		if d := r.says(h, code); d.Code != "" {
			r.t.Errorf("%s says %+v", h.name, d)
		}
	}
}

func TestResourceThatIsStillStoppingIsAwaitedAndNotFenced(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.vm3.breakStop(ocftest.Hangs)
		r.vm3.setResources(true)
		r.within(2*time.Second, "vm3 begins the stop", func() bool { return len(r.vm3.resources.agents.Calls()) > 0 })
		r.moveTo(r.vm2)
		r.throughout(ocftest.Timeout*3/4, "the resource runs only on vm3", r.runsOnlyOn(r.vm3))
		s, h := r.vm2.status(r.t), r.holding(r.vm1)
		if !slices.Contains(s.Diagnostics, diag.ServiceAwaitsResources("vm2", []string{"vm3"})) || s.Hooks.Running != "" || h.Failure != "" {
			r.t.Errorf("vm2 runs the hook %q, reports %+v, and says %q", s.Hooks.Running, h, s.Warnings)
		}
		if len(r.calls(fence)) > 0 {
			r.t.Error("vm3 is fenced before its stop has failed")
		}
	})
}

// shutDown stops the daemon in good order, and keeps it stopped.
func (h *host) shutDown() {
	h.world.mu.Lock()
	h.down = true
	h.world.mu.Unlock()
	h.session().session.Stop()
}

// moveWithoutDescriptors gives h the lease, and then lets it open no connection. So its questions get no answer from
// hosts that acknowledge its heartbeats.
func (r *rig) moveWithoutDescriptors(h *host) {
	r.t.Helper()
	r.delayAll(20 * time.Millisecond)
	r.moveTo(h)
	h.noDescriptors.Store(true)
}

func TestResourceWaitsForAnAnswerOfARunningHost(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.moveWithoutDescriptors(r.vm2)
		r.throughout(10*time.Second, "the resource waits", r.runsOnlyOn())
		r.awaitService(r.vm2)
	})
}

func TestUnitsWithoutAResourceWaitForNoAnswer(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: true, Units: true}, func(r *rig) {
		r.moveWithoutDescriptors(r.vm2)
		r.within(time.Second, "vm2 serves", r.vm2.isServing)
	})
}

func TestResourceGetsItsAnswersOverASlowLink(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.delayAll(100 * time.Millisecond)
		r.moveTo(r.vm2)
		r.within(3*time.Second, "vm2 serves", r.vm2.isServing)
	})
}

func TestResourceOfAnotherGroupIsAwaitedOnlyIfItMovesHere(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		web, item := r.vm2.in("web"), services.Of(r.vm1.resource())
		r.awaitService(r.vm1.in("web"))
		r.moveTo(web)
		r.within(time.Second, "vm2 serves web", web.isServing)
		move := func(h *host) {
			h.rewrites(func(c *config.Config) {
				c.Services, c.Groups[0].Services = c.Services[1:], append(c.Groups[0].Services, item)
			})
			h.reloads(r.t)
		}
		runs := func() bool { return slices.Contains(web.resources.agents.Running(), ocftest.ID(item.OCF)) }
		move(r.vm2)
		r.throughout(2*time.Second, "it runs only in its old group", func() bool { return !runs() })
		move(r.vm1)
		r.within(3*time.Second, "it runs in its new group", runs)
	}, twoGroups)
}

// A new leader takes a silent host for running, for one detect.
func TestResourceWaitsBrieflyForAHostThatHasCrashed(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.vm1.retire()
		r.within(2*r.detect, "another host has the lease", func() bool { return r.serving(false) != nil })
		next := r.serving(false).host
		r.within(r.detect+time.Second/2, "the resource starts", r.runsOnlyOn(next))
	})
}

func TestResourceDoesNotWaitForAHostThatHasShutDown(t *testing.T) {
	wired(t, withResource, func(r *rig) {
		r.vm3.shutDown()
		r.within(time.Second, "vm3 has exited", func() bool { return r.daemonOf(r.vm3) == nil })
		r.network.change(r.vm2.address, r.vm3.address, func(l *link) { l.cut = true }) // so no reset answers
		r.moveTo(r.vm2)
		r.within(time.Second/2, "the resource starts", r.runsOnlyOn(r.vm2))
	})
}

func withoutService(name string, hooksToo bool) func(*host) {
	return func(h *host) {
		if h.name == name {
			h.rewrites(func(c *config.Config) {
				if c.Services = nil; hooksToo {
					c.Hooks.Notify = nil
				}
			})
		}
	}
}

func TestMasterHookDoesNotRunIfTheLeaseEndsDuringTheWait(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.vm1.breakStop(ocftest.Lies)
		r.moveTo(r.vm2)
		time.Sleep(time.Second)
		r.vm1.retire()
		r.throughout(r.detect+time.Second, "only vm1 has had a MASTER hook", func() bool { return len(r.calls("MASTER")) == 1 })
	}, withoutService("vm2", false))
}

func TestHolderWithoutAServiceWaitsForNoResource(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.vm1.breakStop(ocftest.Lies)
		r.moveTo(r.vm2)
		if time.Sleep(time.Second); r.holding(r.vm2).Failure != "" {
			r.t.Errorf("vm2 reports %+v", r.holding(r.vm2))
		}
	}, withoutService("vm2", true))
}

// The agent has tried to fence the previous holder, and proceeds.
func TestHolderWhoseStopFailedIsNotFencedTwice(t *testing.T) {
	wired(t, fencedPair, func(r *rig) {
		r.vm1.breakStop(ocftest.Lies)
		r.vm2.scripts.fence.fails.Store(true)
		r.moveTo(r.vm2)
		if time.Sleep(time.Second); len(r.calls(fence)) != 1 || !r.vm2.isServing() {
			r.t.Errorf("the fencings are %+v", r.calls(fence))
		}
		r.allowUnfenced("vm1")
	}, proceeds, withoutService("vm2", false))
}

func proceeds(h *host) { h.settings.FenceProceeds = true }

// allowUnfenced forgets the violations that `fence_failure: proceed` asks for, with a host that can't be fenced.
func (r *rig) allowUnfenced(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = slices.DeleteFunc(r.broken, func(s string) bool { return strings.Contains(s, name+", which") })
}

// addResource reloads vm1 with all its services; see [withoutService].
func (r *rig) addResource() {
	r.vm1.edit.Store(nil)
	r.vm1.reloads(r.t)
}

func TestFencingThatIsCancelledDoesNotCount(t *testing.T) {
	wired(t, fencedPair, func(r *rig) {
		r.strand(r.vm2)
		r.vm1.scripts.fence.hangs.Store(int64(5 * time.Second))
		for i := range 2 {
			r.addResource()
			r.within(time.Second, "vm1 begins to fence", func() bool { return len(r.calls(fence)) == i+1 })
			withoutService("vm1", false)(r.vm1)
			r.vm1.reloads(r.t)
		}
	}, proceeds, withoutService("vm1", false))
}

func TestResourceWaitsForACommit(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.vm2.diskFull.Store(true)
		r.vm1.touchUnits() // the invariants expect a prompt start
		r.addResource()
		for _, want := range []bool{false, true} {
			r.throughout(750*time.Millisecond, "the resource waits", r.runsOnlyOn())
			if s := r.vm1.status(r.t); slices.Contains(s.Diagnostics, diag.ServiceStarting("vm1")) != want {
				r.t.Errorf("vm1 says %q", s.Warnings)
			}
		}
		r.throughout(10*time.Second, "the resource waits", r.runsOnlyOn())
	}, withoutService("vm1", false))
}

func TestFailedStopWaitsForItsRecordForALimitedTime(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		d := r.vm1.session()
		r.vm1.breakStop(ocftest.Lies)
		r.vm2.retire()
		r.within(2*r.detect, "the stop fails", r.vm1.hasFailedStop)
		if time.Sleep(time.Second); !d.agent.State().Hook.Running || r.vm1.status(r.t).Hooks.Running != "" {
			r.t.Errorf("the stop has ended, or counts as a hook: %+v", d.agent.State().Hook)
		}
		r.within(10*time.Second, "the wait ends", func() bool { return !d.agent.State().Hook.Running })
	})
}

// vm3 answers, but has nothing to say about web.
func TestFailedStopInAGroupThatHasFailedIsAwaitedOrFenced(t *testing.T) {
	for name, p := range map[string]Profile{"without fencing": withResource, "with fencing": withFencedResource} {
		t.Run(name, func(t *testing.T) {
			wired(t, p, func(r *rig) {
				next, failed := r.vm2.group, r.vm3.group
				r.awaitService(r.vm1.group)
				r.strand(failed)
				failed.disk.set(diskFaults{fails: 1})
				r.moveTo(next)
				r.within(2*r.detect, "the group fails", func() bool { return failed.session() == nil })
				r.throughout(2*time.Second, "the resource runs once", func() bool { return len(resourceRunsOn(r.group)) < 2 })
				if next.isServing() != p.Fenced {
					r.t.Errorf("after %d fencings, the resource runs on %v", r.fencings(), resourceRunsOn(r.group))
				}
			}, twoGroups)
		})
	}
}

// vm1 has failed to fence once. Its next question is held up until its lease has ended. Its agent hangs, and so cancels
// nothing.
func TestFailedStopIsFencedOnlyUnderTheLeaseOfTheQuestion(t *testing.T) {
	for name, regains := range map[string]bool{"no lease": false, "a later lease": true} {
		t.Run(name, func(t *testing.T) {
			var kernel snag
			var deaf atomic.Bool
			p := fencedPair
			p.Detect = time.Second / 2
			wired(t, p, func(r *rig) {
				r.vm2.session().pause()
				r.strand(r.vm2)
				r.vm1.scripts.fence.fails.Store(true)
				r.addResource()
				r.within(time.Second, "the first attempt", func() bool { return len(r.calls(fence)) == 1 })
				next := time.Now().Add(5 * time.Second)
				r.hangAgent(&kernel)
				deaf.Store(true)
				time.Sleep(time.Until(next) + time.Second) // the question then has 5 s
				deaf.Store(false)
				r.interruptLease(regains)
				if time.Sleep(time.Until(next) + 6*time.Second); len(r.calls(fence)) != 1 {
					r.t.Errorf("the fencings are %+v", r.calls(fence))
				}
			}, withoutService("vm1", false), kernel.inKernelOfVM1, rewiring(func(d *vipd, cfg *daemon.Config) {
				dial := cfg.Dial
				cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
					if d.host.name == "vm1" && deaf.Load() {
						time.Sleep(10 * time.Second)
					}
					return dial(ctx, address)
				}
			}))
		})
	}
}

func TestResourceOfASingleHostWaitsForNobody(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true, OCF: true}, func(r *rig) {
		r.throughout(1500*time.Millisecond, "the resource runs", r.runsOnlyOn(r.vm1))
		r.wantNoWaitOn(r.vm1)
	})
}
