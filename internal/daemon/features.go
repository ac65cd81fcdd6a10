package daemon

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/api"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/internal/daemon/thirdvote"
	"github.com/vipd/vipd/internal/daemon/traffic"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// listFeatures returns the features that every group has. Among diagnostics of one severity, the earlier feature's
// come first.
func (g *group) listFeatures() feature.List {
	cfg := &g.cfg
	return slices.Concat(
		feature.List{
			{
				Name:      "election",
				Run:       g.elect,
				Configure: func(_, _ *config.Config) { g.node.Set(g.host.membership(g.vips.Now())) },
			},
			{
				Name:      "events", // before a new script runs
				Configure: func(want, _ *config.Config) { cfg.Events.Redact(want.Redact()) },
			},
			{Name: "operators", Run: func(ctx context.Context) error { return cfg.Ports.Serve(ctx, g.api) }},
			{Name: "checks", Start: g.runChecks},
			{
				Name:     "rivals",
				Run:      g.conflicts.Run,
				Diagnose: feature.Local(g.diagnoseRivals),
				Measure: func(_ cluster.Status, s *control.Scrape) {
					s.Rivals = len(g.rivals()) > 0
				},
			},
		},
		g.vips.Features(),
		g.service.Features(),
		feature.List{
			{Name: "agent", Diagnose: g.diagnoseHolding},
			g.cloud.Feature(),
			g.relay.Feature(),
			kernel.Feature(cfg.Kernel, g.host.Machine.Now),
			g.responder.Feature(),
			{Name: "ports", Diagnose: feature.Local(cfg.Ports.Problems)},
			{
				Name:     "resets",
				Run:      g.tickles.Run,
				Diagnose: feature.Local(g.resets.Diagnostics),
			},
			{Name: "announcements", Run: g.runAnnouncer},
			{Name: "drills", Run: g.drills.Run, Route: g.drills.Route},
			{
				Name: "witness log",
				Run: thirdvote.Logger{
					Node:     g.node,
					Settings: cfg.settings,
					Log:      cfg.Log,
				}.Run,
			},
			{
				Name: "appointment",
				Run: api.Scheduler{
					Node:     g.node,
					Agent:    g.agent,
					Settings: cfg.settings,
					Explain:  g.api.ExplainRefusal,
					Log:      cfg.Log,
				}.Run,
			},
			{Name: "spread", Run: g.wakeSpreader},
			{Name: "cutover", Diagnose: feature.Local(g.diagnoseTrial)},
			{Name: "installation", Diagnose: feature.Local(g.diagnoseInstallation)},
		},
		g.watchNeighbours(),
		g.readiness.Features(),
		g.selfChecks(),
	)
}

// namedFeatures returns the further features of a named group.
func (h *host) namedFeatures(info cluster.GroupInfo, g *group) feature.List {
	return feature.List{
		{Name: "configuration", Run: func(ctx context.Context) error { return h.reloader.CatchUp(ctx, g.reload) }},
		{
			Name:     "dormancy",
			Run:      func(ctx context.Context) error { return h.stopWhenDormant(ctx, info, g) },
			Diagnose: h.diagnoseHosts,
		},
	}
}

// listFeatures returns the features of the host.
func (h *host) listFeatures() feature.List {
	mtu := &lanwatch.MTU{
		Own:      h.cfg.settings().Node.Address.Addr(),
		Status:   h.node.Status,
		LostSize: h.Peers.LostSize,
		Log:      h.cfg.Log,
	}
	all := slices.Concat(
		feature.List{
			{Name: "groups", Diagnose: feature.Local(h.failures.diagnostics)},
			{Name: "disputes", Diagnose: feature.Local(h.diagnoseDisputes)},
			{
				Name:     "witness",
				Run:      h.witness.Run,
				Diagnose: feature.Local(h.witness.Diagnostics),
			},
			{Name: "default pair", Run: h.witness.FormDefaultPair},
			h.takeover.Feature(),
			h.services.Fencer.Feature(),
		},
		h.reloader.Features(),
		feature.List{
			{
				Name:     "resources",
				Diagnose: feature.Local(h.Machine.Shortages),
				Measure:  func(_ cluster.Status, s *control.Scrape) { s.Scarce = len(h.Machine.Shortages()) > 0 },
			},
			{
				Name:     "packets",
				Run:      mtu.Run,
				Diagnose: feature.Local(mtu.Diagnostics),
			},
			{Name: "neighbours", Run: h.resolvePeers},
			{Name: "spreading", Run: h.spreader.Run},
			{Name: "own record", Run: h.services.Keeper.Run},
			{Name: "watchdog", Run: h.services.Keeper.RunWatchdog},
			{Name: "fence devices", Run: func(ctx context.Context) error {
				h.services.Devices.Run(ctx)
				return nil
			}},
			{Name: "readiness", Run: h.verifier.Run, Route: h.verifier.Route},
			h.selfCheck(),
			{
				Name: "diagnostics",
				Run: func(ctx context.Context) error {
					h.api.LogDiagnostics(ctx, h.isStopping)
					return nil
				},
			},
			{Name: "restart", Run: h.awaitResumption},
		},
	)
	if h.Machine.HasKeepalived != nil {
		all = append(all, h.keepalivedFeature())
	}
	if h.azure == nil {
		return all
	}
	return append(all,
		feature.Feature{Name: "metadata service", Run: h.azure.Poll},
		feature.Feature{
			Name:     "scheduled events",
			Run:      h.azure.Follow,
			Diagnose: feature.Local(h.azure.Diagnostics),
		},
	)
}

// runChecks runs the checks. It is ready when each check but the holder checks has run once.
func (g *group) runChecks(ctx context.Context, ready func()) error {
	return g.cfg.Services.Checks.Run(ctx, func(v health.Verdict) {
		if v.Known {
			g.agent.Report(feature.HealthChanged(v))
		}
		if !slices.ContainsFunc(v.Checks, func(r health.Result) bool { return !r.Known && !r.Holder }) {
			ready()
		}
	})
}

// watchNeighbours returns the feature that finds the neighbours which have missed a move.
func (g *group) watchNeighbours() feature.List {
	network := g.host.Network
	if network.AwaitSender == nil {
		return nil
	}
	stale := &traffic.StaleNeighbours{
		VIPs:        g.cfg.Kernel.Config,
		Status:      g.node.Outline,
		Dropped:     g.cfg.Kernel.Dropped,
		Links:       network.Links,
		AwaitSender: network.AwaitSender,
		AskHolder:   traffic.AskHolder(g.node.Peers),
	}
	return feature.List{stale.Feature()}
}

// probeRivals probes once for each VIP that this host holds.
func (g *group) probeRivals(ctx context.Context) ([]vip.Owner, error) {
	return g.sender.Probe(ctx, g.host.queues.Charged(g.cfg.Segment.OwnersOf))
}

// runAnnouncer keeps the neighbours' caches right while this host holds.
func (g *group) runAnnouncer(ctx context.Context) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() { g.sender.Run(ctx) })
	return (&lanwatch.Announcer{
		Wire:    g.cfg.Segment,
		Sender:  g.sender,
		Status:  g.node.Outline,
		Changed: g.node.NextChange,
		Log:     g.cfg.Log,
	}).Run(ctx)
}

// wakeSpreader passes on the changes of the group's leader and members.
func (g *group) wakeSpreader(ctx context.Context) error {
	for {
		select {
		case <-g.node.NextChange():
			g.host.spreader.Wake()
		case <-ctx.Done():
			return nil
		}
	}
}

// resolvePeers keeps a brief loss of carrier from silencing the members for longer.
func (h *host) resolvePeers(ctx context.Context) error {
	err := h.Peers.Resolve(ctx, func() (peers []netip.Addr, span time.Duration) {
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

// selfChecks returns the features with which a host examines itself for a group's next failover.
// The default group's report also carries what the features of the host have to tell.
func (g *group) selfChecks() feature.List {
	units := readiness.UnitsCheck{
		Settings:    g.vips.Active,
		Systemd:     g.cfg.Services.Systemd,
		Manager:     g.service.Units,
		HolderBinds: g.readiness.HolderBinds,
	}
	if g.name != "" {
		return feature.List{units.Feature()}
	}
	ofHost := func(p *hostreport.Part) { g.host.features.Verify(p) }
	return feature.List{units.Feature(), {Name: "report of the host", Verify: ofHost}}
}

// selfCheck returns the feature with which it examines what all groups need.
func (h *host) selfCheck() feature.Feature {
	check := readiness.HostCheck{File: h.cfg.settings, Status: h.node.Outline, Systemd: h.main.cfg.Services.Systemd, Files: h.Machine.Files}
	return check.Feature()
}
