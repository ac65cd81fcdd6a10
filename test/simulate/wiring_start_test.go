package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/config"
)

// Each of these makes a host dirty only until vipd has stopped something there, or has verified that it does not run.
func TestServiceStartWaitsForAStopInProgress(t *testing.T) {
	for name, disturb := range map[string]func(*rig, *host){
		"a reload removes a unit": func(r *rig, h *host) {
			h.units.systemd.Reexec(time.Second)
			h.rewrites(func(c *config.Config) { c.Services = c.Services[:1] })
			h.reloads(r.t)
		},
		"a unit was started by hand": func(r *rig, h *host) {
			h.units.systemd.Slow(h.unitNames()[0], time.Second)
			h.units.systemd.Queue(h.unitNames()[0], true)
			r.within(time.Second, "vipd notices it", func() bool { return h.session().agent.State().MayRun() })
		},
	} {
		for _, where := range []string{"here", "elsewhere"} {
			t.Run(name+" "+where, func(t *testing.T) {
				wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true, Fenced: true}, func(r *rig) {
					operator, h := r.vm1.session().operators, map[string]*host{"here": r.vm1, "elsewhere": r.vm2}[where]
					r.must(operator.StopService(r.t.Context()))
					h.touchUnits()
					disturb(r, h)
					if r.must(operator.StartService(r.t.Context())); !h.unitsRest() {
						r.t.Error("the command has not waited for the stop")
					}
				})
			})
		}
	}
}

func TestServiceStartIsRefusedIfAStopTakesLong(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Units: true, Fenced: true}, func(r *rig) {
		d := r.vm1.session()
		r.must(d.operators.StopService(r.t.Context()))
		r.vm2.touchUnits()
		r.vm2.units.systemd.Slow(r.vm2.unitNames()[0], 30*time.Second)
		r.vm2.units.systemd.Queue(r.vm2.unitNames()[0], true)
		r.within(time.Second, "vipd notices it", func() bool { return r.vm2.session().agent.State().MayRun() })
		err := d.operators.StartService(r.t.Context())
		if err == nil || !strings.Contains(err.Error(), "on vm2") || !d.node.Orders.Halted() {
			r.t.Errorf("the command ends with %v", err)
		}
	})
}
