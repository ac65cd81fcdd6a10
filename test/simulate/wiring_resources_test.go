package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

var (
	pairWithResource   = Profile{Nodes: 2, TwoVoters: true, Units: true, OCF: true}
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
	d := h.session()
	r.within(3*time.Second, "the cluster records the failed stop", func() bool { return d.node.RecordedStopFailure() != "" })
}

// runsOnlyOn returns the condition that the resource runs on exactly these hosts.
func (r *rig) runsOnlyOn(hosts ...*host) func() bool {
	return func() bool {
		return !slices.ContainsFunc(r.hosts, func(h *host) bool { return len(h.resources.agents.Running()) > 0 != slices.Contains(hosts, h) })
	}
}

// fenceCallsFor returns how often any host has tried to fence for a leader.
func (r *rig) fenceCallsFor(leader *host) int {
	return len(r.callsThat(func(e hooks.Event) bool { return e.State == fence && e.Leader == leader.name }))
}

func TestResourceWaitsWhileFencingFails(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.failFencing(true)
		r.strand(r.vm3)
		r.moveTo(r.vm2)
		r.throughout(3*time.Second, "the resource runs only where it did not stop", r.runsOnlyOn(r.vm3))
		if r.fenceCallsFor(r.vm2) != 2 {
			r.t.Errorf("want one attempt of vm2 and one of vm1, and then a pause: %+v", r.calls(fence))
		}
		r.failFencing(false)
		r.within(4*time.Second, "the resource moves once fencing works", r.runsOnlyOn(r.vm2))
	})
}

func TestStandbyIsFencedAtOnceAfterEachFailedStop(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		for i := range 2 {
			r.within(3*r.detect, "vm3 runs", func() bool { return r.vm3.session() != nil })
			time.Sleep(r.detect)
			r.vm3.breakStop(ocftest.Lies)
			r.vm3.setResources(true)
			r.within(4*time.Second, "vm3 is fenced", func() bool { return r.fencings() == i+1 })
		}
		if !r.runsOnlyOn(r.vm1)() || len(r.calls("MASTER")) != 1 {
			r.t.Errorf("the resource runs on %v, after these starts: %+v", resourceRunsOn(r.world), r.calls("MASTER"))
		}
	})
}

func TestResourceStartsDespiteFailedFencingIfTheFileSaysProceed(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.failFencing(true)
		r.vm1.breakStop(ocftest.Lies)
		r.moveTo(r.vm2)
		r.within(time.Second, "the resource starts", r.runsOnlyOn(r.vm1, r.vm2))
		r.throughout(3*time.Second, "vm2 and vm3 have each tried once", func() bool { return len(r.calls(fence)) == 2 })
	}, proceeds)
}

func TestFailedStopOfAHostThatIsDownIsFencedOnce(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.failFencing(true)
		r.strand(r.vm3)
		r.vm3.retire()
		r.failFencing(false)
		for _, h := range []*host{r.vm2, r.vm1} {
			r.moveTo(h)
			if r.awaitService(h); r.fencings() != 1 {
				r.t.Fatalf("%s serves after these fencings: %+v", h.name, r.calls(fence))
			}
		}
	})
}

func TestFailedStopIsFencedByAHolderWithoutThatResource(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.vm2.rewrites(func(c *config.Config) { c.Services = c.Services[1:] })
		r.vm2.reloads(r.t)
		r.vm1.breakStop(ocftest.Lies)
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
	for _, code := range []diag.Code{diag.CodeResourceNotStopped, diag.ServiceStarting(h.name).Code} {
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
		if !slices.Contains(s.Diagnostics, diag.ServiceAwaitsResources("vm2", []string{"vm3"})) || s.Hooks.Running != "" ||
			!strings.Contains(h.Failure, "wait for vm3") {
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
		r.within(15*time.Second, "vm2 serves", r.vm2.isServing)
	})
}

func TestUnitsWithoutAResourceWaitForNoAnswer(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true}, func(r *rig) {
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

func proceeds(h *host) { h.settings.FenceProceeds = true }

// addResource reloads vm1 with all its services; see [withoutService].
func (r *rig) addResource() {
	r.vm1.edit.Store(nil)
	r.vm1.reloads(r.t)
}

// The switchover cancels the fence, since the stop must not wait for it.
func TestFencingThatIsCancelledDoesNotCount(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.vm1.scripts.fence.hangs.Store(int64(8 * time.Second))
		r.strand(r.vm3)
		r.within(2*time.Second, "vm1 begins to fence", func() bool { return len(r.calls(fence)) == 1 })
		r.moveTo(r.vm2)
		if r.awaitService(r.vm2); r.fenceCallsFor(r.vm2) != 1 || !r.runsOnlyOn(r.vm2)() {
			r.t.Errorf("the resource runs on %v, after these fencings: %+v", resourceRunsOn(r.world), r.calls(fence))
		}
	}, proceeds)
}

func TestResourceWaitsForACommit(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.vm2.diskFull.Store(true)
		r.vm1.touchUnits() // the invariants expect a prompt start
		r.addResource()
		warns := func() bool { return slices.Contains(r.vm1.status(r.t).Diagnostics, diag.ServiceAwaitsLog("vm1")) }
		r.throughout(750*time.Millisecond, "vm1 does not warn yet", func() bool { return !warns() })
		r.within(2*time.Second, "vm1 warns", warns)
		r.throughout(10*time.Second, "the resource waits", r.runsOnlyOn())
	}, withoutService("vm1", false))
}

func TestFailedStopWaitsForItsRecordForALimitedTime(t *testing.T) {
	wired(t, pairWithResource, func(r *rig) {
		r.vm1.breakStop(ocftest.Lies)
		r.vm2.retire()
		r.vm1.shutDown()
		r.throughout(r.detect+time.Second, "vm1 waits", func() bool { return r.daemonOf(r.vm1) != nil })
		r.within(30*time.Second, "vm1 has exited", func() bool { return r.daemonOf(r.vm1) == nil })
	})
}

// vm3 answers for web although that group has ended there.
func TestFailedStopInAGroupThatHasFailedIsAwaitedOrFenced(t *testing.T) {
	for name, p := range map[string]Profile{"without fencing": withResource, "with fencing": withFencedResource} {
		t.Run(name, func(t *testing.T) {
			wired(t, p, func(r *rig) {
				next, failed := r.vm2.group, r.vm3.group
				r.awaitService(r.vm1.group)
				r.group.failFencing(true)
				r.strand(failed)
				r.failGroup(failed)
				r.moveTo(next)
				r.group.failFencing(false)
				r.throughout(6*time.Second, "the resource runs once", func() bool { return len(resourceRunsOn(r.group)) < 2 })
				if next.isServing() != p.Fenced {
					r.t.Errorf("after %d fencings, the resource runs on %v", r.fencings(), resourceRunsOn(r.group))
				}
			}, twoGroups)
		})
	}
}

func TestFailedFenceIsRepeatedOnlyUnderALease(t *testing.T) {
	wired(t, withFencedResource, func(r *rig) {
		r.failFencing(true)
		r.strand(r.vm3)
		r.within(2*time.Second, "vm1 and vm2 have tried", func() bool { return len(r.calls(fence)) == 2 })
		r.vm2.retire()
		r.isolate(r.vm3.session())
		r.throughout(7*time.Second, "nobody tries again", func() bool { return len(r.calls(fence)) == 2 })
	})
}

func TestResourceOfASingleHostWaitsForNobody(t *testing.T) {
	wired(t, Profile{Nodes: 1, Units: true, OCF: true}, func(r *rig) {
		r.throughout(1500*time.Millisecond, "the resource runs", r.runsOnlyOn(r.vm1))
		r.wantNoWaitOn(r.vm1)
	})
}
