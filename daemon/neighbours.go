package daemon

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/daemon/internal/pace"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/vip"
)

// newSender returns the queue for the group's announcements and probes.
func (g *group) newSender() *pace.Sender {
	if g.queues = new(pace.Host); g.host.main != nil {
		g.queues = g.host.main.queues
	}
	return g.queues.NewSender(pace.Config{
		VIPs: g.cfg.Platform.Config, Send: g.cfg.Platform.SendAnnouncements, Log: g.cfg.Log,
		Term:  func() uint64 { return g.node.Lease().Term },
		Holds: g.has(bound),
	})
}

// probeRivals probes once for each VIP that this host holds.
func (g *group) probeRivals(ctx context.Context) ([]vip.Owner, error) {
	if _, bare := g.cfg.Platform.(bareKernel); bare {
		return g.cfg.Kernel.Owners(1)
	}
	return g.sender.Probe(ctx, g.cfg.Platform.OwnersOf)
}

// runAnnouncer keeps the neighbours' caches right while this host holds.
func (g *group) runAnnouncer(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() { g.sender.Run(ctx) })
	return (&netcheck.Announcer{Wire: g.cfg.Platform, Sender: g.sender, Status: g.node.Outline, Changed: g.node.NextChange, Log: g.cfg.Log}).Run(ctx)
}

// resolvePeers keeps a brief loss of carrier from silencing the members for longer.
func (h *host) resolvePeers(ctx context.Context) error {
	err := h.cfg.Platform.ResolvePeers(ctx, func() (peers []netip.Addr, span time.Duration) {
		s := h.node.Status()
		for _, m := range s.Members {
			if address, err := netip.ParseAddrPort(m.Address); err == nil && m.ID != s.ID {
				peers = append(peers, address.Addr())
			}
		}
		return peers, h.node.Detect() / 2
	})
	if err != nil {
		h.cfg.Log.Warn("a brief loss of carrier may cost the lease", zap.Error(err))
	}
	return nil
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
		Status: g.node.Outline, Ask: g.node.Ask, Report: g.node.SetReach, Log: g.cfg.Log,
		Segments: func(s []readiness.Segment) { g.observed.segments.Store(&s) },
		Network: netcheck.Network{
			Stations: k.Stations, InSubnet: k.InSubnet, Neighbours: k.Neighbours, Resolve: k.Resolve, Once: k.ProbeOnce,
			OwnSubnet: func(a vip.Address) bool { return k.OwnSubnet(a, g.host.verifier.IsVIP) },
		},
	}
	return check.Run(ctx)
}
