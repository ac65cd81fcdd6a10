package daemon

import (
	"context"

	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/vip"
)

// wired is a [Kernel] on a real network. With any other, there are no neighbours to inform or to ask.
type wired interface {
	netcheck.Wire
	Stations() ([]vip.Station, error)
}

var _ wired = (*kernel)(nil)

// runAnnouncer keeps the neighbours' caches right while this host holds.
func (g *group) runAnnouncer(ctx context.Context) error {
	k, ok := g.cfg.Kernel.(wired)
	if !ok {
		return nil
	}
	return (&netcheck.Announcer{Wire: k, Status: g.node.Status, Changed: g.node.NextChange, Log: g.cfg.Log}).Run(ctx)
}

// runEndToEnd checks the holder's VIPs while this host is a standby.
func (g *group) runEndToEnd(ctx context.Context) error {
	k, ok := g.cfg.Kernel.(wired)
	if !ok {
		return nil
	}
	check := netcheck.Reach{
		Targets: func() ([]vip.Address, string) {
			if cfg := g.cfg.settings(); cfg.VIP.Announce {
				return k.Config().Addresses, cfg.ExplicitDrillProbe()
			}
			return nil, ""
		},
		Status: g.node.Status, Ask: g.node.Ask, Report: g.node.SetReach, Log: g.cfg.Log,
		Network: netcheck.Network{Stations: k.Stations, InSubnet: vip.InSubnet, Neighbours: vip.Neighbours, Resolve: vip.Resolve, Once: health.Once},
	}
	return check.Run(ctx)
}
