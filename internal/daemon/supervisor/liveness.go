package supervisor

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services/systemd"
)

// This file connects the key liveness to the checks, the other hosts and the disk. That key lets vipd kill a unit whose
// processes are frozen, although systemd calls it active. [services.Manager.CheckLiveness] decides. It needs to know of
// kills on other hosts and before a restart, so that a mistaken diagnosis does not kill the service on one host after
// another.

// livenessCheck returns the holder check of a unit with that key. One failed run is proof, since it has watched the
// processes for [systemd.FrozenPatience]. killedOn is as for services.Manager.CheckLiveness.
func (g *Supervisor) livenessCheck(s config.Service, killedOn func(ctx context.Context, unit string) string) health.Check {
	return health.Check{
		Name: systemd.LivenessCheckName(s.Unit, s.Liveness), Holder: true, Interval: time.Second, Timeout: time.Minute,
		Probe: health.Own{What: "liveness of " + s.Unit, Try: func(ctx context.Context) error {
			return g.Units.CheckLiveness(ctx, s.Unit, func(ctx context.Context) string { return killedOn(ctx, s.Unit) })
		}},
	}
}

// askTimeout limits the questions of [Supervisor.killedElsewhere], which delay the replacement of a frozen unit.
const askTimeout = 500 * time.Millisecond

// killedElsewhere returns another host that has killed a unit, and that no operator has resumed since, or "". It asks
// the hosts, because their regular reports may be from before the kill.
func (g *Supervisor) killedElsewhere(ctx context.Context, unit string) string {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	isKill := func(d diag.Diagnostic) bool { return d.Code == diag.UnitKilled && d.Subject == unit }
	status := g.Node.Status()
	for _, m := range status.Members {
		if m.ID == status.ID || !m.ServiceFailed {
			continue
		}
		parts, _ := g.Host.Fetch(ctx, m.ID) // a silent host reports no kill
		if slices.ContainsFunc(parts[g.Name].Warnings, isKill) {
			return m.Name
		}
	}
	return ""
}

// storeKills keeps the killed units on this host's disk until ctx ends.
func (g *Supervisor) storeKills(ctx context.Context) error {
	stored := g.Node.Reporter.KilledUnits()
	for {
		changed := g.Units.Changed()
		if killed := g.Units.Killed(); !slices.Equal(killed, stored) {
			stored = killed
			if err := g.Node.Reporter.StoreKilledUnits(killed); err != nil {
				g.Log.Debug("cannot note the killed units", zap.Error(err))
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// killObstacles keeps a host with a killed unit from counting as ready.
func (g *Supervisor) killObstacles() []hostreport.Problem {
	killed := g.Units.Killed()
	if len(killed) == 0 {
		return nil
	}
	return feature.Doubt(g.Settings().Node.Name, "has killed "+killed[0]+", and has not started it since")
}
