package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

func TestUnitThatDiesCausesASwitchoverAtOnce(t *testing.T) {
	for name, p := range map[string]Profile{
		"three hosts": {Nodes: 3}, "a witness in a store": {Nodes: 2, Stored: true}, "relay": {Nodes: 3, Relay: true}, "groups": {Nodes: 3, Groups: true},
	} {
		t.Run(name, func(t *testing.T) {
			p.Units = true
			monitored(t, p, defaults, func(t *testing.T, w *world, holder *host) {
				w.mu.Lock()
				holder.units.harmed = true
				w.mu.Unlock()
				holder.units.systemd.Crash(holder.unitNames()[1], false)
				time.Sleep(300 * time.Millisecond) // far less than the interval of a check
				next := w.serving(true)
				if next == nil || next.host == holder {
					t.Fatal("no other host serves")
				}
				if s := holder.status(t); s.Node.Backoff == nil || s.Services[0].State != "stopped" {
					t.Errorf("the failed host: %+v, units %+v", s.Node, s.Services)
				}
				if s := next.host.status(t); len(s.Services) != 2 || !s.Services[1].Running() {
					t.Errorf("the units of the new holder: %+v", s.Services)
				}
			})
		})
	}
}

func TestUnitStartIsCancelledWithTheLease(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true}, defaults, func(t *testing.T, w *world, holder *host) {
		for _, h := range w.hosts {
			if h != holder {
				h.units.systemd.Slow(h.unitNames()[0], time.Minute)
			}
		}
		w.daemonOf(holder).pause()
		time.Sleep(5 * time.Second)
		next := w.serving(false).host
		if s := next.status(t); len(s.Diagnostics) == 0 || s.Diagnostics[0].Code != diag.UnitBusy || s.Hooks.Running != "" {
			t.Errorf("during the start: %+v, %+v", s.Diagnostics, s.Hooks)
		}
		for _, h := range w.hosts {
			h.units.systemd.Slow(h.unitNames()[0], 0)
			w.network.change(h.address, next.address, func(l *link) { l.cut = true })
		}
		time.Sleep(2 * time.Minute) // the invariants notice a late start
		if s := next.status(t); s.Node.State != control.StateBackup || s.Node.Backoff != nil || s.Services[0].State != "stopped" {
			t.Errorf("after the lease: %+v, units %+v", s.Node, s.Services)
		}
	})
}

func TestUnitStopFailureEndsWithTheUnit(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true}, defaults, func(t *testing.T, w *world, holder *host) {
		w.mu.Lock()
		holder.units.touched = time.Now().Add(time.Hour) // the invariants expect prompt stops
		w.mu.Unlock()
		holder.units.systemd.Slow(holder.unitNames()[1], 3*time.Minute)
		w.daemonOf(holder).pause()
		time.Sleep(150 * time.Second)
		warnings := func() string { return strings.Join(w.serving(false).host.status(t).Warnings, "; ") }
		if w.serving(true) != nil || !strings.Contains(warnings(), "the service may still run on "+holder.name+", where default-app.service did not stop") {
			t.Errorf("after stop_timeout: %s", warnings())
		}
		time.Sleep(time.Minute)
		if w.serving(true) == nil || strings.Contains(warnings(), "may still run") {
			t.Errorf("after the unit has stopped: %s", warnings())
		}
	})
}

func TestHookIsNotToldOfAMasterHookThatHasNotRun(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
		time.Sleep(2 * r.detect)
		r.mu.Lock()
		r.vm2.units.harmed, r.vm2.units.broken = true, true
		r.mu.Unlock()
		r.vm2.units.systemd.Break(r.vm2.unitNames()[1], true)
		before := len(r.calls("FAULT"))
		r.moveTo(r.vm2)
		r.within(4*r.detect, "vm2 runs FAULT", func() bool { return len(r.calls("FAULT")) > before })
		if e := r.calls("FAULT")[before]; e.Previous != "BACKUP" {
			r.t.Errorf("after a failed start of the units, the hook gets %+v", e)
		}
	})
}
