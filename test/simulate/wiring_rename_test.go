package simulate

import (
	"strings"
	"testing"
	"time"
)

// renameWhileStopFails renames the group that vm1 serves, whose STOP hook may fail there, and lets vm2 take over. The pair
// needs the vote of vm1, so that fence stays due.
func renameWhileStopFails(t *testing.T, from, to string, fails bool, test func(r *rig, fenced func() bool)) {
	t.Helper()
	wired(t, Profile{Nodes: 2, TwoVoters: true, Fenced: true}, func(r *rig) {
		r.awaitService(r.vm1.in(from))
		r.vm1.in(from).scripts.notify.fails.Store(fails)
		r.vm1.in(to).unhealthy.Store(true) // or it might take over its own service, which needs no fencing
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
		r.within(15*time.Second, "vm2 wants to fence vm1", fenced)
	})
}

func TestRenamedDefaultGroupFencesTheHostWhoseStopFailed(t *testing.T) {
	renameWhileStopFails(t, "", "www", true, func(r *rig, fenced func() bool) {
		r.within(15*time.Second, "vm2 wants to fence vm1", fenced)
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
				began := time.Now()
				if warnings := r.reloadWith(layout{"www": {test.next}}); strings.Contains(warnings, "may not fence this host") != test.asks {
					r.t.Errorf("the reload warns: %s", warnings)
				}
				if took := time.Since(began); test.asks && took < 5*time.Second {
					r.t.Errorf("it has stopped asking after %s, before www could have started", took)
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

var (
	beforeRename = layout{"web": {inside}}
	afterRename  = layout{"www": {inside}}
)

// awaitAnyService waits until some host serves in the group of h, and then expects so many fencings.
func (r *rig) awaitAnyService(h *host, fencings int) {
	r.t.Helper()
	if r.within(20*time.Second, "a host serves", func() bool { return h.world.serving(true) != nil }); r.fencings() != fencings {
		r.t.Errorf("%d fencings, want %d", r.fencings(), fencings)
	}
}

// The standbys have the new name already, and the holder never reloads.
func TestRenamedGroupFencesAHolderThatDoesNotReload(t *testing.T) {
	for name, end := range map[string]func(r *rig){
		"its stop fails in a restart": func(r *rig) {
			r.vm1.in("web").scripts.notify.fails.Store(true)
			r.vm1.in("www").unhealthy.Store(true) // or it might take over its own service
			r.vm1.layout.Store(&afterRename)
			r.vm1.session().session.Stop()
		},
		"it hangs and is removed": func(r *rig) {
			r.vm1.abandon()
			r.within(3*r.detect, "another host leads", func() bool { return r.serving(false) != nil })
			r.remove(r.vm1, r.vm2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3, Fenced: true}, func(r *rig) {
				r.awaitService(r.vm1.in("web"))
				time.Sleep(r.detect)
				r.must(r.vm3.deploy(afterRename, nil, nil))
				r.must(r.vm2.deploy(afterRename, nil, nil))
				time.Sleep(2 * r.detect)
				end(r)
				r.awaitAnyService(r.vm2.in("www"), 1)
			}, laidOut(beforeRename, "www"))
		})
	}
}

// vm1 stops its service while it has no quorum, and then its group gets another name.
func TestRenamedGroupFencesNoHostWhoseCleanStopWasNotRecorded(t *testing.T) {
	for name, restart := range map[string]func(*rig, *vipd){
		"by a reload":  nil,
		"by a restart": func(_ *rig, d *vipd) { d.session.Stop() },
		"by vipd restart": func(r *rig, _ *vipd) {
			r.vm1.layout.Store(&beforeRename)
			r.restartTaking(r.t, r.vm1, 0)
			r.vm1.layout.Store(&afterRename)
			r.vm1.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3, Fenced: true}, func(r *rig) {
				r.awaitService(r.vm1.in("web"))
				r.vm1.in("www").unhealthy.Store(true)
				for _, h := range []*host{r.vm2, r.vm3} {
					h.retire()
					h.layout.Store(&afterRename)
				}
				r.within(2*r.detect, "the service stops", func() bool { return !r.vm1.in("web").tenure().service })
				if r.vm1.layout.Store(&afterRename); restart != nil {
					d := r.vm1.session()
					restart(r, d)
					r.within(15*time.Second, "vm1 restarts", func() bool { return r.vm1.session() != d })
				}
				r.vm2.reinstate()
				r.vm3.reinstate()
				r.within(10*r.detect, "vm1 has the new file", func() bool { return r.vm1.deploy(afterRename, nil, nil) == nil })
				r.awaitAnyService(r.vm2.in("www"), 0)
			}, laidOut(beforeRename, "www"))
		})
	}
}

// The hook may have to stop what uses the item.
func TestRenamedGroupLeavesAnItemAloneUntilTheOldHookHasRun(t *testing.T) {
	for name, ocf := range map[string]bool{roamingUnit: false, roamingResource: true} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 1, Units: true, OCF: ocf, Roaming: true}, func(r *rig) {
				web := r.vm1.in("web")
				r.awaitService(web)
				web.scripts.notify.hangs.Store(int64(3 * time.Second))
				r.running.Go(func() { _ = r.vm1.deploy(afterRename, nil, nil) }) // the test looks at the effect
				r.throughout(3*time.Second, "the item runs", func() bool { return r.vm1.runsItem(name) })
				r.within(15*time.Second, "www serves", r.vm1.in("www").isServing)
			}, laidOut(beforeRename, "www"))
		})
	}
}

// The daemon has died as the holder, and started with a file without the default group. vm2 disputes the VIP.
func TestDefaultGroupThatReturnsStopsItsUnitsWithoutAGrant(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		d, renamed := r.vm1.session(), layout{"www": {outside}}
		r.vm1.layout.Store(&renamed)
		d.kill("is killed", false)
		r.vm1.boot()
		r.must(r.vm2.deploy(renamed, nil, nil))
		r.must(r.vm3.deploy(renamed, nil, nil))
		r.vm1.in("www").unhealthy.Store(true)
		r.within(30*time.Second, "vm1 stands by", func() bool { return r.vm1.in("www").session() != nil && r.vm2.in("www").world.serving(true) != nil })
		if r.vm1.unitsRest() {
			r.t.Fatal("the units have not been left")
		}
		r.must(r.vm1.deploy(layout{"": {outside}}, nil, nil))
		r.within(3*time.Second, "the units stop", r.vm1.unitsRest)
	}, laidOut(layout{"": {outside}}, "www"))
}

// The group's record of holders is evidence too. The simulator fails on a release that is not true.
func TestRemovedGroupRecordsNoReleaseAfterAFailedStop(t *testing.T) {
	wired(t, Profile{Nodes: 3, Fenced: true}, func(r *rig) {
		r.vm1.scripts.notify.fails.Store(true)
		r.must(r.vm1.deploy(layout{"web": {inside}}, nil, nil))
		d := r.vm1.session()
		d.session.Stop()
		r.within(20*time.Second, "vm1 ends", d.process.dead.Load)
		r.awaitAnyService(r.vm2, 1)
	}, twoGroups)
}

// vm3 serves web, and only its file has moved a VIP of the default group there. That VIP stays with the default group,
// so the service of web is not that group's service under a new name.
func TestWithheldVIPBlocksNoServiceOfTheGroupThatServesIt(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Fenced: true}, func(r *rig) {
		r.awaitService(r.vm1)
		r.vm3.unhealthy.Store(true)
		r.must(r.vm3.deploy(layout{"": {another}, "web": {inside, outside}}, nil, nil))
		r.vm1.in("web").unhealthy.Store(true)
		r.vm2.in("web").unhealthy.Store(true)
		r.awaitService(r.vm3.in("web"))
		r.vm1.unhealthy.Store(true)
		r.within(20*time.Second, "vm2 runs the service of the default group", r.vm2.isServing)
	}, laidOut(layout{"": {another, outside}, "web": {inside}}))
}
