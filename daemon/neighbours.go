package daemon

import (
	"context"

	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/vip"
)

// runAnnouncer keeps the neighbours' caches right while this host holds.
func (g *group) runAnnouncer(ctx context.Context) error {
	return (&netcheck.Announcer{Wire: g.cfg.Platform, Status: g.node.Status, Changed: g.node.NextChange, Log: g.cfg.Log}).Run(ctx)
}

// runEndToEnd checks the holder's VIPs while this host is a standby.
func (g *group) runEndToEnd(ctx context.Context) error {
	k := g.cfg.Platform
	check := netcheck.Reach{
		Targets: func() ([]vip.Address, string) {
			if cfg := g.cfg.settings(); cfg.VIP.Announce {
				return k.Config().Addresses, cfg.ExplicitDrillProbe()
			}
			return nil, ""
		},
		Status: g.node.Status, Ask: g.node.Ask, Report: g.node.SetReach, Log: g.cfg.Log,
		Segments: func(s []readiness.Segment) { g.observed.segments.Store(&s) },
		Network: netcheck.Network{
			Stations: k.Stations, InSubnet: k.InSubnet, Neighbours: k.Neighbours, Resolve: k.Resolve, Once: k.ProbeOnce,
			OwnSubnet: func(a vip.Address) bool { return k.OwnSubnet(a, g.host.verifier.IsVIP) },
		},
	}
	return check.Run(ctx)
}
