package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestANewVIPIsNoFaultOfAStandby(t *testing.T) {
	restarts := func(_ *testing.T, h *host) {
		h.world.daemonOf(h).kill("is killed", false)
		h.boot()
	}
	reloads := func(t *testing.T, h *host) {
		h.world.network.change(h.address, h.world.hosts[0].address, func(l *link) { l.delay = 100 * time.Millisecond })
		h.reloads(t)
		h.kernel.changed() // a real kernel reports the change of the gate, here before the grant arrives
	}
	for name, test := range map[string]struct {
		vips  []string
		apply func(*testing.T, *host)
	}{
		"added by a reload":    {[]string{outside, another}, reloads},
		"replaced by a reload": {[]string{another}, reloads},
		"added before a start": {[]string{outside, another}, restarts},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				time.Sleep(3 * r.detect)
				before := len(r.calls("FAULT"))
				r.vm2.writes(map[string][]string{"": test.vips})
				test.apply(r.t, r.vm2)
				time.Sleep(3 * r.detect)
				r.vm2.has(r.t, "", test.vips...)
				if faults := r.calls("FAULT")[before:]; len(faults) > 0 {
					r.t.Errorf("FAULT ran: %+v", faults)
				}
			})
		})
	}
}

func TestANewVIPOfAnotherGroupIsAFaultAtOnce(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		time.Sleep(3 * r.detect)
		r.vm2.layout.Store(&layout{"": {inside}, "web": {another}})
		r.vm2.reloads(r.t)
		r.within(r.detect, "vm2 has an obstacle", func() bool {
			return r.daemonOf(r.vm2).agent.State().Addresses.Obstacle != ""
		})
	}, twoGroups)
}

func TestFirstVIPOfAGroupIsNoFault(t *testing.T) {
	for name, before := range map[string]layout{"a new group": {"": {outside}}, "the default group": {"web": {inside}}} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				time.Sleep(3 * r.detect)
				r.delayAll(100 * time.Millisecond)
				faults := func() int { return strings.Count(r.timeline.String(), "notify FAULT begins") }
				earlier := faults()
				for _, h := range r.hosts {
					h.layout.Store(&layout{"": {outside}, "web": {inside}})
					h.reloads(r.t)
					h.kernel.changed() // a real kernel reports the change of the gate, here before the grant arrives
					h.in("web").kernel.changed()
				}
				r.within(time.Minute, "both groups are served", func() bool { return r.unserved(layout{"": {outside}, "web": {inside}}) == "" })
				if faults() > earlier {
					r.t.Error("FAULT has run")
				}
			}, laidOut(before, slices.DeleteFunc([]string{"web"}, before.has)...))
		})
	}
}
