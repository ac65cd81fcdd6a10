package simulate

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

func TestResourceOnTwoHostsIsAViolation(t *testing.T) {
	for name, c := range map[string]struct {
		fenced, handedOver, violated bool
	}{
		"after a switchover":            {false, true, true},
		"after a failover with fencing": {true, false, true},
		"after a failover without":      {false, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 2, Detect: time.Second, Units: true, OCF: true, Fenced: c.fenced})
				old, next := w.hosts[0], w.hosts[1].spawn()
				old.note(func(t *tenure) { t.handedOver = c.handedOver })
				old.resources.agents.Set(ocftest.ID(old.resource()), true)
				old.units.systemd.Queue(old.unitNames()[0], true)
				old.roaming.systemd.Queue(roamingUnit, true)
				time.Sleep(time.Second)
				for _, item := range []string{old.resource().Name, old.unitNames()[0], roamingUnit} {
					w.broken = nil
					if w.checkItemStart(next, item); w.failed() != c.violated {
						t.Errorf("%s: violations: %q", item, w.broken)
					}
				}
			})
		})
	}
}

func TestCensusCountsALeftServiceUntilAGroupOfItsHostServesItsVIP(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		web := r.vm1.in("web")
		r.place(web)
		if !r.countsLeftService(web, []string{another}) {
			r.t.Error("a left service at another VIP does not count as running")
		}
		if r.countsLeftService(web, web.provides()) {
			r.t.Error("a left service at the group's VIP still counts as running")
		}
	}, twoGroups)
}

func TestCensusKeepsCountingALeftServiceThatAWatchdogGuards(t *testing.T) {
	wired(t, watchedThree, func(r *rig) {
		web := r.vm1.in("web")
		r.place(web)
		if !r.countsLeftService(web, web.provides()) {
			r.t.Error("another group has adopted a guarded service")
		}
	}, twoGroups)
}

// countsLeftService lets the default group leave the file of vm1 while the daemon is dead, so that its hook's service
// runs on at vips. It reports whether the census still counts that service once it has seen the VIPs of web.
func (r *rig) countsLeftService(web *host, vips []string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, was := r.vm1.layout.Swap(&layout{"web": {inside}}), r.vm1.tenure()
	defer r.vm1.layout.Store(before)
	defer r.vm1.note(func(t *tenure) { *t = was })
	dead := &process{}
	dead.dead.Store(true)

	r.vm1.note(func(t *tenure) { *t = tenure{service: true, unstopped: true, starter: dead, provides: vips} })
	web.noteAddresses()
	return r.vm1.tenure().service
}

func TestUnitOverlapIsExcusedAfterACrashButNotAfterATransfer(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true}, defaults, func(t *testing.T, w *world, first *host) {
		if _, err := w.daemonOf(first).operators.Transfer(t.Context(), control.Transfer{}); err != nil {
			t.Fatal(err)
		}
		second, unit := w.serving(true), first.unitNames()[0]
		w.mu.Lock()
		first.units.systemd.Queue(unit, true) // as if vipd had not stopped it
		w.checkItemStart(second, unit)
		if len(w.broken) != 1 {
			t.Errorf("after a transfer, the violations are %q", w.broken)
		}
		w.broken, second.host.down = nil, true
		w.mu.Unlock()
		time.Sleep(unitActionTime)
		second.kill("is killed", false)
		time.Sleep(4 * w.detect)
		if w.tally.uses[exUnfencedFailover.index].Load() == 0 {
			t.Error("the units of a killed daemon are not seen to run")
		}
	})
}
