package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/agent"
)

// prefersVM2 is a set-up in which vm2 has the highest priority, and nobody preempts.
func prefersVM2(h *host) {
	for _, part := range h.parts() {
		if part.settings.Node.Priority = 100; h.name == "vm2" {
			part.settings.Node.Priority = 150
		}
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
		"a witness": {Profile{Nodes: 3}, func(h *host) {
			if h.name == "vm3" {
				h.settings.Node.Witness = true
			}
		}},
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
