package simulate

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
)

// The tests in this file compare the history with the times in which no unit has failed, and clients are refused.

const warmUp = 18 * time.Second

var aloneWithPort = Profile{Nodes: 1, Units: true, Liveness: true}

func (r *rig) setWarmUp(h *host, d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h.units.warmUp = d
}

// wantDowntime fails unless the history has one period, of that kind and reason, which is as long as want.
func (r *rig) wantDowntime(want time.Duration, kind, reason string) {
	r.t.Helper()
	r.checkDowntime()
	all := r.serving(true).host.status(r.t).Downtime
	if len(all) != 1 {
		r.t.Fatalf("the history has %+v", all)
	}
	d := all[0]
	if (d.Lasted.Duration()-want).Abs() > time.Second || d.Kind() != kind || !strings.Contains(d.Reason, reason) {
		r.t.Errorf("the history has %+v, want %s of %s downtime: %s", d, want, kind, reason)
	}
}

func (r *rig) wantNoDowntime() {
	r.t.Helper()
	r.checkDowntime()
	if all := r.serving(true).host.status(r.t).Downtime; len(all) > 0 {
		r.t.Errorf("the history has %+v", all)
	}
}

// reloadUnits gives vm1 the units with those indexes into [host.unitNames].
func (r *rig) reloadUnits(indexes ...int) {
	r.t.Helper()
	r.mu.Lock()
	r.vm1.units.touched = time.Now().Add(time.Minute) // the invariants know only the usual list
	r.mu.Unlock()
	r.vm1.rewrites(func(c *config.Config) {
		c.Services = nil
		for _, i := range indexes {
			c.Services = append(c.Services, r.vm1.withLiveness(services.Default(r.vm1.unitNames()[i])))
		}
	})
	r.vm1.reloads(r.t)
}

func TestSwitchoverLastsUntilTheServerListens(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		time.Sleep(usualLag)
		r.setWarmUp(r.vm2, warmUp)
		moved, err := r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2", Hasty: true})
		r.must(err)
		if took := moved.Took.Duration(); moved.Starting || (took-warmUp).Abs() > time.Second {
			r.t.Errorf("the transfer says %+v, and the port was closed for %s", moved, warmUp)
		}
		r.wantDowntime(warmUp, "planned", "asked for by")
	})
}

func TestSwitchoverToAHostThatHasNeverServedWaitsForThePortOfItsPredecessor(t *testing.T) {
	withoutKey := writing(func(c *config.Config) {
		for i := range c.Services {
			c.Services[i].Liveness = netip.AddrPort{}
		}
	})
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		time.Sleep(time.Minute)
		r.setWarmUp(r.vm2, warmUp)
		r.moveTo(r.vm2)
		time.Sleep(warmUp + time.Second)
		r.wantDowntime(warmUp, "planned", "asked for by")
	}, withoutKey)
}

func TestSwitchoverEndsIfTheServerNeverListens(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Liveness: true}, func(r *rig) {
		r.setWarmUp(r.vm2, time.Hour)
		r.moveTo(r.vm2)
		time.Sleep(services.ListenTimeout - time.Second)
		if r.says(r.vm1, diag.CodeServiceStarting).Code == "" {
			r.t.Errorf("vm1 says %q", r.vm1.status(r.t).Warnings)
		}
		time.Sleep(usualLag)
		if s := r.vm2.status(r.t); s.Holder.Name != "vm2" || s.Holder.Service != control.ServiceUp || len(s.Warnings) == 0 {
			r.t.Errorf("the holder is %+v, with the warnings %q", s.Holder, s.Warnings)
		}
	})
}

func TestDowntimeOfAReloadThatRestartsTheServerIsPlanned(t *testing.T) {
	const slowStart = 5 * time.Second
	wired(t, aloneWithPort, func(r *rig) {
		time.Sleep(usualLag)
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[2], slowStart)
		r.setWarmUp(r.vm1, warmUp)
		r.reloadUnits(0, 2, 1)
		time.Sleep(slowStart + warmUp + time.Second)
		r.wantDowntime(slowStart+warmUp, "planned", diag.ReloadRestartReason)
	})
}

func TestDowntimeLacksAReloadThatLeavesTheServerRunning(t *testing.T) {
	wired(t, aloneWithPort, func(r *rig) {
		time.Sleep(usualLag)
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[2], 5*time.Second)
		r.reloadUnits(0, 1, 2)
		time.Sleep(10 * time.Second)
		r.reloadUnits(0, 1)
		time.Sleep(10 * time.Second)
		r.wantNoDowntime()
	})
}

// The unit that clients have been using runs on, however long an added one waits for its start.
func TestClientsDoNotMissAUnitThatAReloadHasAdded(t *testing.T) {
	const slowStart = 80 * time.Second
	wired(t, Profile{Nodes: 1, Units: true}, func(r *rig) {
		r.reloadUnits(0)
		time.Sleep(time.Minute)
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[2], slowStart)
		r.reloadUnits(0, 2, 1)
		r.mu.Lock()
		r.vm1.units.touched = time.Now().Add(slowStart)
		r.mu.Unlock()
		time.Sleep(2 * slowStart)
		r.wantNoDowntime()
	})
}

func TestDowntimeLacksAReloadThatAddsTheFirstHook(t *testing.T) {
	wired(t, aloneWithPort, func(r *rig) {
		r.vm1.rewrites(func(c *config.Config) { c.Hooks.Notify = nil })
		r.vm1.reloads(r.t)
		time.Sleep(usualLag)
		r.vm1.scripts.notify.hangs.Store(int64(time.Second))
		r.vm1.rewrites(func(*config.Config) {})
		r.vm1.reloads(r.t)
		time.Sleep(10 * time.Second)
		if !slices.ContainsFunc(r.calls("MASTER"), func(e hooks.Event) bool { return e.Previous == "MASTER" }) {
			r.t.Errorf("the new hook has not learned its role: %+v", r.calls("MASTER"))
		}
		r.wantNoDowntime()
	})
}
