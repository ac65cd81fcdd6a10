package readiness

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services"
)

// This file foresees the start of one group's units on a standby. The holder notes the ports on which they listen, and
// each standby looks whether those are free, and whether its systemd has all that the units need.

// unitsInterval is the time between two looks at a group's units.
const unitsInterval = 15 * time.Second

// UnitsCheck is the self-check of one group's units. All fields are required.
type UnitsCheck struct {
	Settings func() *config.Config // the part of the group's configuration that is in effect
	Systemd  services.Systemd
	Manager  *services.Manager
	// HolderBinds returns [hostreport.SelfCheck.Binds] of the group's holder, and whether that host has reported.
	HolderBinds func() (binds []hostreport.Bind, reported bool)
}

// Feature returns the loop, and its part of the group's report.
func (u UnitsCheck) Feature() feature.Feature {
	w := &watch{interval: unitsInterval}
	w.look = func(ctx context.Context) hostreport.SelfCheck { return u.look(ctx, w.result().Binds) }
	return feature.Feature{Name: "start check", Run: w.run, Verify: w.verify}
}

// look examines the units. known are the binds so far, which a new holder goes on reporting until it has seen its own.
func (u UnitsCheck) look(ctx context.Context, known []hostreport.Bind) hostreport.SelfCheck {
	cfg := u.Settings()
	if !slices.ContainsFunc(cfg.Services, services.Service.IsUnit) {
		return hostreport.SelfCheck{}
	}
	if u.allRun() {
		if binds, err := services.Binds(ctx, u.Systemd, cfg.Services); err == nil {
			return hostreport.SelfCheck{Binds: binds}
		}
	}
	seen := hostreport.SelfCheck{Binds: known}
	if binds, reported := u.HolderBinds(); reported {
		seen.Binds = binds
	}
	if !u.Manager.Stopped() { // an item that starts or stops has the ports itself
		return seen
	}
	isFenceHook := func(s hooks.Script) bool { return s.Name == "fence" && !s.IsAgent() }
	standby := services.Standby{
		Name: cfg.Node.Name, Items: cfg.Services, Binds: seen.Binds,
		Prepared: slices.ContainsFunc(cfg.Hooks.Scripts(), isFenceHook),
	}
	if d, found := services.Foresee(ctx, u.Systemd, standby); found {
		seen.Findings = []hostreport.Problem{{Diagnostic: d, Effect: hostreport.NoService, Groups: []string{cfg.Group}}}
	}
	return seen
}

func (u UnitsCheck) allRun() bool {
	isOut := func(r services.Report) bool { return r.State != services.StateRunning }
	return !slices.ContainsFunc(u.Manager.Reports(), isOut)
}
