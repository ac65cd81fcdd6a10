package simulate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
)

func TestPairFencesOnlyWhatItMust(t *testing.T) {
	tier.CI(t)
	for name, c := range map[string]struct {
		judges *invariant
		stage  stage
	}{
		"a hang":                  {invOneFence, (*nemesis).fenceOnce},
		"a restart of the switch": {invCleanHostStaysOn, (*nemesis).restartSwitch},
		"a stop":                  {invCleanHostStaysOn, (*nemesis).stopBehindBlockedPort},
		"a booting peer":          {invCleanHostStaysOn, bootBesideBootingPeer},
	} {
		t.Run(name, func(t *testing.T) { staged(t, pairOf(pair.Fence), c.judges, c.stage) })
	}
}

func bootBesideBootingPeer(n *nemesis, holder *host) {
	check := n.checkNoneFenced()
	holder.retire()
	holder.peer().retire()
	holder.peer().reinstate()
	n.checkTakeover(holder.peer(), 4*n.detect, "a power cut")
	check()
}

func TestPairDoesNotFenceAStandbyThatHasAnsweredThatItIsClean(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Fence)), invCleanHostStaysOn, func(n *nemesis, holder *host) {
		check := n.checkNoneFenced()
		successor := holder.peer()
		holder.retire()
		n.closeFirewall(successor) // the old holder can answer, but not record its stop
		holder.reinstate()
		n.checkTakeover(successor, n.takeoverTime(), "a reboot")
		time.Sleep(5 * n.detect) // until it has the casting vote
		n.cutLink(holder, successor)
		time.Sleep(n.takeoverTime())
		check()
	})
}

func TestPairDoesNotFenceAPeerThatReturnsWhileTheRequestIsStored(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Fence)), invCleanHostStaysOn, func(n *nemesis, holder *host) {
		check := n.checkNoneFenced()
		d := holder.session()
		holder.peer().disk.set(diskFaults{delay: 10 * time.Second})
		holder.hangDaemon()
		if !n.waitUntil(func() bool { return strings.Contains(n.timeline.whole(), "switching the other host off") }) {
			t.Error("the standby has not decided to fence")
		}
		d.process.resume()
		time.Sleep(n.detect / 2)
		holder.peer().disk.set(diskFaults{})
		time.Sleep(n.takeoverTime())
		check()
	})
}

// The old holder's copy of the log is not applied after its boot, and so does not show that it is still dirty.
func TestPairLeavesOneHostOnInASplitBeforeItsFirstElection(t *testing.T) {
	for name, swaps := range map[string]bool{"one holder": false, "the other": true} {
		t.Run(name, func(t *testing.T) {
			staged(t, withoutGroups(pairOf(pair.Fence)), invOneStaysOn, func(n *nemesis, holder *host) {
				if swaps {
					holder = holder.peer()
					n.moveTo(holder)
					time.Sleep(5 * n.detect)
				}
				splitAfterUnrecordedFence(n, holder)
			})
		})
	}
}

// splitAfterUnrecordedFence lets the standby lose its power between its takeover and the record of its proof. Both hosts
// then boot, and are split as soon as they have met.
func splitAfterUnrecordedFence(n *nemesis, holder *host) {
	peer := holder.peer()
	peer.disk.set(diskFaults{delay: n.detect / 10})
	holder.retire()
	if !n.waitUntil(func() bool { return strings.Contains(n.timeline.whole(), "takes over without the other") }) {
		n.fail("the standby has not taken over")
	}
	peer.retire()
	peer.disk.set(diskFaults{})
	for _, h := range n.hosts {
		h.scripts.device.takes.Store(int64(n.fenceHorizon() / 2))
		h.reinstate()
	}
	time.Sleep(n.detect / 2)
	n.cutLink(holder, peer)
	time.Sleep(n.takeoverTime())
}

// The new process has nothing to record, and must still make sure that no write of the old one can arrive.
func TestPairStandbyNeedsNoTurnAfterItsDaemonHasStartedAgain(t *testing.T) {
	for name, swaps := range map[string]bool{"one holder": false, "the other": true} {
		t.Run(name, func(t *testing.T) {
			staged(t, withoutGroups(pairOf(pair.Fence)), invPairTakesOver, func(n *nemesis, holder *host) {
				if swaps {
					holder = holder.peer()
					n.moveTo(holder)
					time.Sleep(5 * n.detect)
				}
				standby := holder.peer()
				standby.killForLong()
				standby.reinstate()
				time.Sleep(10 * n.detect)
				holder.hangDaemon()
				time.Sleep(n.fenceHorizon() / 2)
				if !strings.Contains(n.timeline.whole(), "switching the other host off") {
					t.Error("the standby waits for its turn")
				}
				n.checkTakeover(standby, n.takeoverTime(), "a hung daemon")
			})
		})
	}
}

func TestPairLeavesOneHostOnWheneverItsDevicesReturn(t *testing.T) {
	tier.CI(t)
	for _, second := range []time.Duration{0, 14 * time.Second, 30 * time.Second} {
		t.Run(fmt.Sprint(second), func(t *testing.T) {
			staged(t, pairOf(pair.Fence), invOneStaysOn, func(n *nemesis, holder *host) {
				n.group.moveTo(holder.peer().group)
				n.splitUntilDevicesReturn(30*time.Second, second)
			})
		})
	}
}

// withSlowClock returns a pair whose first host's takeovers get lower terms than the other's earlier ones.
func withSlowClock() Profile {
	p := withoutGroups(pairOf(pair.Fence))
	p.ClockLead = -time.Hour
	return p
}

func TestPairKeepsTheDirtyRecordOfADiscardedLog(t *testing.T) {
	staged(t, withSlowClock(), invFencedBeforeBind, yieldWithRunningService)
}

// yieldWithRunningService lets a host lose its log to an older takeover while its service cannot stop.
func yieldWithRunningService(n *nemesis, holder *host) {
	peer := holder.peer()
	n.loseHolder(holder, failures[0])
	peer.retire()
	holder.reinstate()
	n.checkTakeover(holder, n.takeoverTime(), "a power cut")
	time.Sleep(n.detect)
	holder.scripts.notify.fails.Store(true)
	holder.killForLong()
	peer.reinstate()
	time.Sleep(n.detect)
	holder.reinstate()
	time.Sleep(n.takeoverTime())
}

var (
	fencingPair = Profile{Nodes: 2, Pair: pair.Fence, Fenced: true, Agent: true}
	namedGroups = laidOut(layout{"db": {outside}, "web": {inside}})
)

// wiredNamed runs a test on a pair without a top-level VIP, in which vm1 holds db, and web is on the host with that index.
func wiredNamed(t *testing.T, web int, test func(*rig), setUp ...func(*host)) {
	t.Helper()
	arrange := func(r *rig) {
		r.place(r.vm1.in("db"), r.hosts[web].in("web"))
		test(r)
	}
	wired(t, fencingPair, arrange, append(setUp, namedGroups)...)
}

func TestPairStandbyOfAllGroupsNeedsNoTurn(t *testing.T) {
	wiredNamed(t, 0, func(r *rig) {
		for _, holder := range []*host{r.vm1, r.vm2} {
			r.place(holder.in("db"), holder.in("web"))
			time.Sleep(10 * r.detect)
			if !holder.peer().session().node.Pair().Status().PeerIsWhole {
				r.t.Errorf("the standby of %s would wait for its turn to fence", holder.name)
			}
		}
	})
}

func (r *rig) place(parts ...*host) {
	r.t.Helper()
	time.Sleep(5 * r.detect)
	for _, part := range parts {
		part.world.moveTo(part)
		r.awaitService(part)
	}
	time.Sleep(2 * r.detect)
}

func TestPairsClusterLogFollowsTheHolderOfAllGroups(t *testing.T) {
	tier.CI(t)
	wiredNamed(t, 0, func(r *rig) {
		r.place(r.vm2.in("db"), r.vm2.in("web"))
		r.setSplit(true)
		r.vm2.scripts.device.dead.Store(true)
		r.throughout(r.takeoverTime(), "the idle standby stays on", func() bool { return r.fencings() == 0 })
		if lacks := r.vm2.session().node.Pair().Status().Lacks; len(lacks) > 0 {
			t.Errorf("the holder lacks the votes of %q", lacks)
		}
	})
}

func TestPairsSurvivorHasTheHigherPriority(t *testing.T) {
	tier.CI(t)
	for i, name := range []string{"vm1", "vm2"} {
		wiredNamed(t, 1, func(r *rig) {
			r.setSplit(true)
			r.awaitService(r.hosts[i].in("db"))
			r.awaitService(r.hosts[i].in("web"))
		}, writing(func(c *config.Config) {
			if c.Node.Name == name {
				c.Node.Priority = 250
			}
		}))
	}
}

func TestPairTakesACleanShutdownAsProof(t *testing.T) {
	tier.CI(t)
	wiredNamed(t, 0, func(r *rig) {
		r.vm2.retire()
		time.Sleep(2 * r.detect)
		defer r.vm1.attend()()
		r.vm1.in("db").scripts.notify.hangs.Store(int64(hookTimeout - time.Second))
		d := r.vm1.session()
		r.mu.Lock()
		d.stopping = true
		r.mu.Unlock()
		d.session.Stop()
		time.Sleep(2 * r.detect)
		r.vm2.reinstate()
		r.within(2*hookTimeout, "vm1 ends", d.process.dead.Load)
		r.awaitService(r.vm2.in("db"))
		r.awaitService(r.vm2.in("web"))
		if r.fencings() > 0 {
			t.Error("vm1 was fenced")
		}
	})
}

func TestFailoverOfTwoGroupsToTwoHostsCallsTheAgentOnce(t *testing.T) {
	tier.CI(t)
	wired(t, Profile{Nodes: 3, Fenced: true, Agent: true}, func(r *rig) {
		r.place(r.vm1.in("web"))
		r.must(r.vm3.session().operators.Pause(r.t.Context(), control.Target{}))
		r.must(r.vm2.in("web").session().operators.Pause(r.t.Context(), control.Target{}))
		r.vm1.scripts.device.takes.Store(int64(2 * time.Second))
		r.vm1.retire()
		r.awaitService(r.vm2)
		r.awaitService(r.vm3.in("web"))
		if time.Sleep(hookTimeout); r.fencings() != 1 {
			t.Errorf("%d fences", r.fencings())
		}
	}, twoGroups)
}

func TestRequestedFenceIsShownAndKeepsTheServiceAway(t *testing.T) {
	tier.CI(t)
	for name, p := range map[string]Profile{"a pair": fencingPair, "three hosts": {Nodes: 3, Fenced: true, Agent: true}} {
		p.SlowDevices = true
		t.Run(name, func(t *testing.T) { wired(t, p, resumeAfterRequest) })
	}
}

func resumeAfterRequest(r *rig) {
	time.Sleep(2 * r.detect)
	device := &r.vm1.scripts.device
	device.takes.Store(int64(agentLimit - time.Second))
	d := r.vm1.session()
	r.vm1.hangDaemon()
	r.within(4*r.detect, "a fence is requested", func() bool { return len(device.accepted.ofLiving()) > 0 })
	requester := device.accepted.ofLiving()[0].by
	time.Sleep(time.Second)
	d.process.resume()
	r.within(4*r.detect, "another host serves", func() bool { return r.serving(true) != nil && r.serving(true) != d })
	r.must(requester.restart(r.t.Context()))
	time.Sleep(r.detect)
	for _, h := range r.hosts {
		if said := r.says(h, diag.CodeFencePending); said.Subject != "vm1" {
			r.t.Errorf("%s says %+v", h.name, said)
		}
	}
	if _, err := d.operators.Transfer(r.t.Context(), control.Transfer{Node: "vm1"}); !strings.Contains(fmt.Sprint(err), "may still switch it off") {
		r.t.Errorf("a switchover to vm1 ends with %v", err)
	}
	defer r.vm1.attend()()
	r.within(agentLimit, "vm1 is off", d.process.dead.Load)
	r.within(2*r.detect, "the warning ends", func() bool { return r.says(r.vm2, diag.CodeFencePending).Code == "" })
}

// A fence that outlasts its agent proves nothing until the device reports "off". If the host is switched on before the
// next inquiry, it must be fenced again.
func TestPairFencesWithADeviceThatIsSlowerThanTheTimeout(t *testing.T) {
	tier.CI(t)
	p := fencingPair
	p.SlowDevices = true
	wired(t, p, func(r *rig) {
		time.Sleep(2 * r.detect)
		device := &r.vm1.scripts.device
		device.takes.Store(int64(hookTimeout + time.Second)) // between two inquiries
		device.staysOff.Store(true)
		isFenced := func() bool { return len(r.fencedHosts()) == 1 }
		r.setSplit(true)
		r.within(r.takeoverTime(), "vm1 is off", isFenced)

		r.mu.Lock()
		r.vm1.down = false
		r.mu.Unlock()
		r.switchFencedOn()
		r.within(r.takeoverTime(), "vm1 is off again", func() bool { return isFenced() || r.vm2.isServing() })
		if !isFenced() {
			t.Error("vm2 serves, and has never seen vm1 off")
		}
		r.within(3*time.Second+r.detect, "vm2 serves after its next inquiry", r.vm2.isServing)
	})
}

// With so short a detection time, a host that started again by itself would be on before almost every inquiry.
func TestPairServesInASplitWhoseFenceOutlastsItsAgent(t *testing.T) {
	tier.CI(t)
	p := withoutGroups(pairOf(pair.Fence))
	p.SlowDevices = true
	p.Detect = 100 * time.Millisecond
	staged(t, p, invSplitLeavesOne, func(n *nemesis, _ *host) { n.splitUntilDevicesReturn(0, 0) })
}
