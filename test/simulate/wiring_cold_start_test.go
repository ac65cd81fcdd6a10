package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
)

// prefersVM2 is a set-up in which vm2 has the highest priority, and nobody preempts.
func prefersVM2(h *host) {
	for _, part := range h.parts() {
		if part.settings.Node.Priority = 100; h.name == "vm2" {
			part.settings.Node.Priority = 150
		}
	}
}

func witnessOnVM3(h *host) {
	if h.name == "vm3" {
		h.settings.Node.Witness = true
	}
}

func (r *rig) cutAllPower() {
	for _, h := range r.hosts {
		h.retire()
	}
	time.Sleep(time.Minute)
}

// startAllBut starts the other hosts.
func (r *rig) startAllBut(absent *host) {
	for _, h := range r.hosts {
		if h != absent {
			h.reinstate()
		}
	}
}

func TestColdStartGivesTheServiceToTheHighestPriority(t *testing.T) {
	clusters := map[string]struct {
		Profile
		setUp func(*host)
	}{
		"three hosts": {Profile{Nodes: 3, Units: true}, func(*host) {}},
		"fencing":     {Profile{Nodes: 3, Units: true, OCF: true, Fenced: true}, func(*host) {}},
		"groups":      {Profile{Nodes: 3}, twoGroups},
		"a store":     {Profile{Nodes: 2, Stored: true}, func(*host) {}},
		"a witness":   {Profile{Nodes: 3}, witnessOnVM3},
	}
	for name, c := range clusters {
		for way, before := range map[string]func(*rig){
			"same log":    func(*rig) {},
			"shorter log": func(r *rig) { r.vm2.retire(); time.Sleep(5 * r.detect); r.extendLog() },
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				wired(t, c.Profile, func(r *rig) {
					time.Sleep(2 * r.detect)
					before(r)
					r.cutAllPower()
					starts := len(r.calls(string(agent.Master)))
					r.startAllBut(r.vm2)
					time.Sleep(r.detect / 2)
					r.vm2.reinstate()
					for _, part := range r.vm2.parts() {
						r.within(time.Minute, "vm2 serves", part.isServing)
					}
					if calls := r.calls(string(agent.Master))[starts:]; len(calls) != 1 {
						r.t.Errorf("the MASTER hooks are %+v", calls)
					}
				}, c.setUp, prefersVM2)
			})
		}
	}
}

// A witness that wins the election chooses its successor while entries are committed, which reach vm2 late.
func TestColdStartPrefersAHostThatLagsByAnEntry(t *testing.T) {
	for interval := 70 * time.Millisecond; interval <= 150*time.Millisecond; interval += 20 * time.Millisecond {
		t.Run(interval.String(), func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				r.cutAllPower()
				r.network.change(r.vm3.address, r.vm2.address, func(l *link) { l.delay = 40 * time.Millisecond })
				r.vm3.reinstate()
				time.Sleep(2 * r.detect)
				r.startOthersUnder(r.vm3)
				log, _ := r.await(r.vm3.session).node.Dirty()
				for end := time.Now().Add(4 * r.detect); time.Now().Before(end); time.Sleep(interval) {
					_, _ = log.Write(r.t.Context(), nil) // it fails during the handover
				}
				if !strings.Contains(r.timeline.whole(), "vm3       handing over") {
					r.t.Error("the witness has not handed over")
				}
				r.within(time.Minute, "vm2 serves", r.vm2.isServing)
			}, witnessOnVM3, prefersVM2)
		})
	}
}

// startOthersUnder starts the two other hosts, and returns once h leads. Until then they can ask nobody for a vote,
// since Raft's random timeouts would otherwise let one of them win now and then.
func (r *rig) startOthersUnder(h *host) {
	others := r.others(h)
	a := others[0].address
	b := others[1].address
	r.closeFirewall(h)
	r.network.change(a, b, func(l *link) { l.cut = true })
	r.startAllBut(h)
	r.within(4*r.detect, h.name+" leads", func() bool { return h.session().node.Status().Leader.Name == h.name })
	r.network.change(a, b, func(l *link) { l.cut = false })
	r.recable(func(c *cabling) { c.firewalled = "" })
}

// extendLog adds entries that change nothing in the end.
func (r *rig) extendLog() {
	r.must(r.vm1.session().operators.Freeze(r.t.Context()))
	r.must(r.vm1.session().operators.Thaw(r.t.Context()))
}

func TestColdStartDoesNotWaitForAHostThatStaysOff(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.cutAllPower()
		r.startAllBut(r.vm2)
		r.within(4*r.detect, "a host leads", func() bool {
			return r.vm1.session() != nil && r.vm1.session().node.Status().Leader.Name != ""
		})
		r.within(r.detect/2, "a host serves", func() bool { return r.serving(true) != nil })
	}, prefersVM2)
}

// A host is a witness in each group that its file lacks, and so cannot know that group's all_unhealthy.
func TestWitnessLeavesAllUnhealthyToTheHosts(t *testing.T) {
	for name, c := range map[string]struct{ hostsRelease, serves bool }{"hold": {false, true}, "release": {true, false}} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				r.vm2.unhealthy.Store(true)
				r.must(r.vm2.session().operators.Pause(r.t.Context(), control.Target{}))
				r.isolate(r.vm2.session())
				r.must(r.vm1.session().operators.Freeze(r.t.Context())) // so that only the witness has the whole log
				r.must(r.vm1.session().operators.Thaw(r.t.Context()))
				r.vm1.retire()
				r.network.heal()
				r.within(8*r.detect, "the witness leads", func() bool { return r.vm3.session().node.Leading() })
				r.must(r.vm2.session().operators.Resume(r.t.Context(), control.Target{}))
				if c.serves {
					r.within(15*time.Second, "vm2 serves", r.vm2.isServing)
				} else {
					r.throughout(15*time.Second, "nobody serves", r.nobodyServes)
				}
			}, witnessOnVM3, func(h *host) { h.settings.ReleaseUnwell = c.hostsRelease || h.name == "vm3" })
		})
	}
}
