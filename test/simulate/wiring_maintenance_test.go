package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/systemd"
)

func (r *rig) nothingRuns() bool {
	for _, h := range r.hosts {
		if !h.unitsRest() {
			return false
		}
	}
	return r.nobodyServes()
}

func TestStoppedServiceStaysStoppedThroughAPowerCut(t *testing.T) {
	for name, p := range map[string]Profile{"plain": {Nodes: 3, Units: true}, "fenced": fencedThree, "a store": {Nodes: 2, Units: true, Stored: true}} {
		t.Run(name, func(t *testing.T) {
			wired(t, p, func(r *rig) {
				r.vm1.units.systemd.Slow(r.vm1.unitNames()[0], time.Second)
				if r.must(r.vm2.session().operators.StopService(r.t.Context())); !r.nothingRuns() {
					r.t.Fatal("the command has ended before the service")
				}
				time.Sleep(2 * r.detect)
				if s := r.vm2.status(r.t); s.Critical() || len(s.Diagnostics) != 1 || s.Diagnostics[0].Code != diag.CodeServiceStopped {
					r.t.Errorf("vm2 says %q", s.Warnings)
				}
				r.mu.Lock()
				r.halt = halt{used: true, holds: true}
				r.mu.Unlock()
				for _, h := range r.hosts {
					h.retire()
				}
				for _, h := range r.hosts {
					h.reinstate()
				}
				time.Sleep(20 * time.Second)
				if !r.nothingRuns() || !r.startEverywhere() {
					r.t.Fatal("the order is lost")
				}
				r.awaitAnyService(r.vm1, 0)
			})
		})
	}
}

func TestServiceStopNamesTheHostOnWhichItFails(t *testing.T) {
	for _, asked := range []int{0, 1} {
		wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
			r.vm1.touchUnits()
			r.vm1.units.systemd.Leave(r.vm1.unitNames()[1], systemd.Remains{Process: 4711})
			began := time.Now()
			err := r.hosts[asked].session().operators.StopService(r.t.Context())
			if err == nil || !strings.Contains(err.Error(), "may still run on vm1, where") || time.Since(began) > r.detect {
				r.t.Errorf("after %s: %v", time.Since(began), err)
			}
		})
	}
}

func TestUnmanagedHostKeepsWhatAnOperatorStarts(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		app := r.vm1.unitNames()[1]
		r.mu.Lock()
		r.vm1.units.unmanaged = true
		r.mu.Unlock()
		if r.must(r.vm1.session().operators.UnmanageService(r.t.Context())); !r.vm1.unitsRest() {
			r.t.Fatal("the command has ended before the service")
		}
		r.awaitAnyService(r.vm1, 0)
		r.vm1.touchUnits()
		r.vm1.units.systemd.Queue(app, true)
		r.vm1.session().kill("is killed", false)
		r.vm1.boot()
		r.throughout(5*time.Second, "the unit runs", func() bool { return r.vm1.runsItem(app) })
		r.within(15*time.Second, "vm2 says so", func() bool { return r.says(r.vm2, diag.CodeServiceUnmanaged).Code != "" })
		r.within(time.Second, "vm2 names the unit", func() bool { return strings.HasSuffix(r.says(r.vm2, diag.CodeServiceRunsUnmanaged).Text, app) })
		r.must(r.vm2.session().operators.Resume(r.t.Context(), control.Target{Node: "vm1"}))
		r.within(time.Second, "the unit stops", r.vm1.unitsRest)
	})
}

func TestLastHostIsNotUnmanagedWhileItServes(t *testing.T) {
	wired(t, alone, func(r *rig) {
		m := r.vm1.session().operators
		if err := m.UnmanageService(r.t.Context()); err == nil || !r.vm1.unitsRun() {
			r.t.Errorf("while it serves: %v", err)
		}
		r.must(m.StopService(r.t.Context()))
		r.must(m.UnmanageService(r.t.Context()))
	})
}
