package simulate

import (
	"strings"
	"testing"
	"time"
)

// renameWhileStopFails renames the group that vm1 serves, whose STOP hook may fail there, and lets vm2 take over.
func renameWhileStopFails(t *testing.T, from, to string, fails bool, test func(r *rig, fenced func() bool)) {
	t.Helper()
	wired(t, Profile{Nodes: 2, Pair: true, Fenced: true}, func(r *rig) {
		r.awaitService(r.vm1.in(from))
		r.vm1.in(from).scripts.notify.fails.Store(fails)
		r.vm1.in(to).unhealthy.Store(true)           // or it might take over its own service, which needs no fencing
		r.vm2.in(to).scripts.fence.fails.Store(true) // or the pair would lose its quorum
		r.must(r.vm2.deploy(layout{to: {inside}}, nil, nil))
		r.within(6*r.detect, "vm2 leads the new group", func() bool { d := r.vm2.in(to).session(); return d != nil && d.node.Lease().Held })
		time.Sleep(time.Second) // it would have asked whom to fence by then, if it did not wait for the grant
		if warnings := r.reloadWith(layout{to: {inside}}); strings.Contains(warnings, "may not fence this host") {
			r.t.Errorf("the reload warns: %s", warnings)
		}
		test(r, func() bool {
			d := r.vm2.in(to).session()
			return d != nil && len(d.agent.State().Fencing.Unfenced) == 1
		})
	}, laidOut(layout{from: {inside}}, "www"))
}

func TestRenamedGroupFencesTheHostWhoseStopFailed(t *testing.T) {
	renameWhileStopFails(t, "web", "www", true, func(r *rig, fenced func() bool) {
		r.within(15*time.Second, "vm2 tries to fence vm1", fenced)
	})
}

func TestRenamedDefaultGroupFencesTheHostWhoseStopFailed(t *testing.T) {
	renameWhileStopFails(t, "", "www", true, func(r *rig, fenced func() bool) {
		r.within(15*time.Second, "vm2 tries to fence vm1", fenced)
	})
}

func TestRenamedGroupFencesNoHostThatHasStopped(t *testing.T) {
	renameWhileStopFails(t, "", "www", false, func(r *rig, _ func() bool) {
		r.within(15*time.Second, "vm2 serves", r.vm2.in("www").isServing)
	})
}

// A reload removes the default group, whose service does not stop. The group www can't start, so a request to fence this
// host there shows as a warning.
func TestRemovedGroupAsksForFencingOnlyWhereItsVIPGoes(t *testing.T) {
	hookFails := func(r *rig) { r.vm1.scripts.notify.fails.Store(true) }
	for name, test := range map[string]struct {
		next   string // the VIP of www
		before func(*rig)
		asks   bool
	}{
		"the hook fails":       {outside, hookFails, true},
		"a unit does not stop": {outside, func(r *rig) { r.vm1.units.systemd.Slow(r.vm1.unitNames()[1], time.Minute) }, true},
		"another VIP":          {inside, hookFails, false},
		"www does not fence":   {outside, func(r *rig) { hookFails(r); r.vm1.group.settings.Hooks.Fence = nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 1, Units: true, Fenced: true}, func(r *rig) {
				r.vm1.group.diskFull.Store(true)
				r.vm1.touchUnits()
				test.before(r)
				if warnings := r.reloadWith(layout{"www": {test.next}}); strings.Contains(warnings, "may not fence this host") != test.asks {
					r.t.Errorf("the reload warns: %s", warnings)
				}
			}, laidOut(layout{"": {outside}}, "www"), quickStopTimeout)
		})
	}
}

// The service of web does not replace that of the default group. web has failed, so a request would show as a warning.
func TestRemovedGroupAsksNoOlderGroupForFencing(t *testing.T) {
	wired(t, Profile{Nodes: 1, Fenced: true}, func(r *rig) {
		r.awaitService(r.vm1.group)
		r.failGroup(r.vm1.group)
		r.vm1.scripts.notify.fails.Store(true)
		if warnings := r.reloadWith(layout{"web": {outside, inside}}); strings.Contains(warnings, "may not fence this host") {
			r.t.Errorf("the reload warns: %s", warnings)
		}
	}, twoGroups)
}
