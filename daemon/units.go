package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/systemd"
)

// withUnitChecks returns checks, after a holder check for each unit of c.
func (g *group) withUnitChecks(c *config.Config, checks []health.Check) []health.Check {
	var all []health.Check
	for _, s := range c.Services {
		all = append(all, health.Check{Name: s.Unit, Holder: true, Interval: time.Second, Timeout: time.Minute, Probe: health.Own{
			What: "unit " + s.Unit, Changed: g.units.Changed, Try: func(context.Context) error { return g.units.Check(s.Unit) },
		}})
	}
	return append(all, checks...)
}

// isUnitCheck reports whether the check of that name comes from [group.withUnitChecks].
func (g *group) isUnitCheck(name string) bool {
	return slices.ContainsFunc(g.cfg.settings().Services, func(s config.Service) bool { return s.Unit == name })
}

// unitsOfOthers returns the units that the other groups have in file.
func unitsOfOthers(file *config.Config, group string) (all []config.Service) {
	for _, part := range file.All() {
		if part.Group != group {
			all = append(all, part.Services...)
		}
	}
	return all
}

func (a api) unitsStatus() (all []control.Unit) {
	for _, r := range a.units.Reports() {
		all = append(all, control.Unit{Name: r.Unit, Agent: r.Agent, State: r.State, Since: correctForClockStep(r.Since), Reason: r.Reason})
	}
	return all
}

// shippedStopTimeout is the TimeoutStopSec= of vipd.service, which covers the hooks.
const shippedStopTimeout = 2 * time.Minute

// extendStopTimeout asks systemd for the time that the units may need to stop (sd_notify(3)).
func (h *host) extendStopTimeout() {
	var longest time.Duration
	for _, g := range h.all() {
		if need := g.units.StopTime(); need > 0 {
			longest = max(longest, g.cfg.settings().DrainTime+need)
		}
	}
	if longest > 0 {
		h.cfg.Notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (shippedStopTimeout + longest).Microseconds()))
	}
}

// listedUnits returns the items of all groups.
func listedUnits(file *config.Config) (all []config.Service) {
	for _, part := range file.All() {
		all = append(all, part.Services...)
	}
	return all
}

// checkUnits returns, with their places in the file, the units of c that cannot run on this host.
func checkUnits(ctx context.Context, c *config.Config) error {
	all := config.Errors{Problems: c.CheckResources(ctx)}
	for _, part := range c.All() {
		for i, item := range part.Services {
			if _, err := services.Inspect(ctx, systemd.Host{}, item, listedUnits(c)); err != nil {
				if placed, ok := errors.AsType[*config.Errors](part.ServiceProblem(i, err)); ok {
					all.Problems = append(all.Problems, placed.Problems...)
				}
			}
		}
	}
	if len(all.Problems) == 0 {
		return nil
	}
	return &all
}
