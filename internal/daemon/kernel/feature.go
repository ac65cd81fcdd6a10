package kernel

import (
	"context"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// This file reports the state of the gate, the routes and the relay in the status and the metrics. The values are read
// from the kernel each time, so that they show what the kernel enforces, and not what the daemon intends.

// Observed is the part of the kernel that [Feature] reports on.
type Observed interface {
	Watch(ctx context.Context, ready func()) error
	Deadline() lease.Instant
	Broken() error
	Routes() route.Status
	RelayUsage() vip.RelayUsage
	Dropped() uint64
	Announced() uint64
}

// Feature watches a group's platform, real or simulated, and reports its gate, routes and relay table.
func Feature(k Observed, now func() lease.Instant) feature.Feature {
	return feature.Feature{
		Name: "kernel", Start: k.Watch,
		Diagnose: func(cluster.Status) []diag.Diagnostic {
			return slices.Concat(relayTableDiagnostics(k.RelayUsage()), k.Routes().Diagnostics)
		},
		Describe: func(_ cluster.Status, status *control.Status) {
			routing := k.Routes()
			status.Gate = gateStatus(k, now())
			status.VIP.Routes = feature.RouteStates(routing.Routes)
			status.VIP.Rules = feature.RouteStates(routing.Rules)
		},
		Measure: func(_ cluster.Status, s *control.Scrape) {
			s.Figures.Dropped = k.Dropped()
			s.Figures.Announced = k.Announced()
			s.Figures.Relay = control.RelayUsage(k.RelayUsage())
		},
	}
}

func gateStatus(k Observed, now lease.Instant) control.Gate {
	left := max(0, k.Deadline().Sub(now))
	g := control.Gate{Open: left > 0, Remaining: control.Millis(left)}
	if err := k.Broken(); err != nil {
		g.Error = err.Error()
	} else {
		g.Armed = true
	}
	return g
}

// relayTableDiagnostics reports a table that is at least 90% full.
func relayTableDiagnostics(u vip.RelayUsage) []diag.Diagnostic {
	if u.Limit == 0 || 10*u.Connections < 9*u.Limit {
		return nil
	}
	return []diag.Diagnostic{diag.RelayTableFull(u.Limit)}
}
