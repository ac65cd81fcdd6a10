package daemon

import (
	"slices"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/api"
	"github.com/vipd/vipd/internal/daemon/cloudclaim"
	"github.com/vipd/vipd/internal/daemon/drill"
	"github.com/vipd/vipd/internal/daemon/evacuate"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/internal/daemon/reload"
	"github.com/vipd/vipd/internal/daemon/supervisor"
	"github.com/vipd/vipd/internal/daemon/traffic"
)

// This file builds a group from its parts, and decides nothing else. Three things here matter for safety.
//
// The kernel is prepared first, so that the gate is closed, or is the inherited one, before the election runs. The
// election does not get the gate itself, but the group's permit, which passes a deadline on only while the VIPs are
// granted and no other machine has them. And the agent gets the service's wrappers of the holders and the record, by
// which each start waits for proof that the service has stopped elsewhere.

// openGroup prepares the kernel, and opens the election with openNode. The group does not run yet. Some parts refer to
// each other, so they get closures that read fields which are set later.
func (h *host) openGroup(info cluster.GroupInfo, cfg Config, openNode func(election.Config) (*election.Node, error)) (*group, error) {
	previous := h.prepareKernel(info.Name, &cfg)
	c := cfg.settings()
	g := &group{
		host:   h,
		name:   info.Name,
		id:     info.ID,
		cfg:    cfg,
		ending: make(chan struct{}),
	}
	g.vips = placement.New(placement.Config{
		Name:      g.name,
		Settings:  cfg.settings,
		File:      h.cfg.settings,
		Kernel:    cfg.Kernel,
		Segment:   cfg.Segment,
		Pace:      &h.queues,
		Lock:      h.reloads,
		All:       partsOf(h, func(g *group) *placement.Placer { return g.vips }),
		Vouched:   func() bool { return h.vouches(g.name) },
		Stopping:  g.isStopping,
		Ending:    g.ending,
		Log:       cfg.Log,
		Configure: func(want, active *config.Config) { g.features.Configure(want, active) },
		Applied:   func() { g.service.Units.Wake() },
	})
	opened := h.limitInheritance(&cfg, previous)
	node, err := openNode(election.Config{
		Name:      c.Node.Name,
		Address:   c.Node.Address,
		Version:   h.Program.Version,
		Detect:    c.Detect,
		Witness:   c.Node.Witness,
		Settings:  h.membership(g.vips.Now()),
		Disk:      cfg.Disk,
		Machine:   h.Machine.ID,
		Listener:  h.Peers.Listener,
		Dial:      h.Peers.Dial,
		Wire:      h.Peers.Wire,
		Left:      cfg.Previous.Left,
		Gate:      g.vips.Permit,
		Now:       h.Machine.Now,
		TimeOfDay: h.Machine.TimeOfDay,
		Boot:      h.Machine.Boot,
		Alarm:     h.Machine.Alarm,
		Log:       cfg.Log,
		Store:     h.Peers.Store,
		Resume:    previous.election(),
	})
	opened()
	if err != nil {
		return nil, err
	}
	g.node = node
	g.openService()
	g.vips.Attach(node, h.node)
	g.connectNetwork()
	g.openAgent(previous)
	g.connectOperators()
	g.takeover = g.forTakeover()
	if previous != nil {
		g.cloud.Reconciler.Resume(previous.Cloud)
	}
	g.features = g.listFeatures()
	cfg.Services.Checks.SetEnvironment(g.service.Environment)
	cfg.Services.Checks.SetHolding(func() bool { return g.agent.State().Addresses.Complete })
	cfg.Services.Checks.SetLinkTolerance(g.tolerance)
	cfg.Services.Checks.SetRestarts(g.service.Restarted)
	cfg.Services.Checks.Set(slices.Concat(g.features.Checks(c), cfg.Services.Checks.Checks()))
	return g, nil
}

// openService creates the part that runs the hooks and units.
func (g *group) openService() {
	cfg := &g.cfg
	g.service = supervisor.New(supervisor.Config{
		Host:           g.host.services,
		Name:           g.name,
		Node:           g.node,
		Settings:       cfg.settings,
		Active:         g.vips.Active,
		Claimed:        g.vips.Claimed,
		AwaitVIPs:      g.vips.AwaitVIPs,
		Scripts:        cfg.Services.Hooks,
		InTrial:        func() bool { return inTrial(cfg.Kernel) },
		SetUnserved:    g.setUnserved,
		SetInterrupted: g.setInterrupted,
		LastPorts:      func() []uint16 { return g.readiness.LastPorts() },
		Sockets:        g.host.verifier.Sockets,
		Monitor:        cfg.Services.Checks,
		Systemd:        cfg.Services.Systemd,
		OCF:            cfg.Services.Agents,
		Log:            cfg.Log,
	})
}

// connectNetwork creates the parts that deal with clients, neighbours, load balancers and the cloud.
func (g *group) connectNetwork() {
	cfg := &g.cfg
	h := g.host
	g.relay = traffic.RelayKeeper{
		Node:     g.node,
		Host:     h.node,
		GroupID:  g.id,
		Settings: cfg.settings,
		Tunnel:   func() traffic.Tunnel { return cfg.Kernel.Relay() },
		MayServe: g.vips.Permit.Vacant,
		Log:      cfg.Log,
	}
	g.probes = traffic.Timer{
		Node:      g.node,
		Probers:   cfg.Ports.Probers,
		Settings:  cfg.settings,
		State:     func() agent.State { return g.agent.State() },
		Answering: g.vips.Has(placement.Answering),
		Log:       cfg.Log,
	}
	g.responder = &traffic.ProbeResponder{
		Timer:    &g.probes,
		Relay:    &g.relay,
		Stops:    h.stops.Load,
		Imminent: func() bool { return h.azure != nil && h.azure.Imminent() },
		Started:  h.Program.Started,
	}
	g.sender = h.queues.NewSender(lanwatch.SenderConfig{
		VIPs:  cfg.Kernel.Config,
		Send:  cfg.Kernel.SendAnnouncements,
		Term:  func() uint64 { return g.node.Lease().Term },
		Holds: g.vips.Has(placement.Bound),
		Log:   cfg.Log,
	})
	g.conflicts = lanwatch.Conflicts{
		Holds:  g.vips.Has(placement.Permitted),
		Owners: g.probeRivals,
		Log:    cfg.Log,
	}
	g.tickles = traffic.NewTickleQueue(traffic.TickleConfig{
		Tickle:       cfg.Kernel.Tickle,
		Held:         func() bool { return g.node.Lease().Held },
		Introducing:  g.sender.Introducing,
		AwaitService: g.awaitService,
		Resets:       &g.resets,
		Log:          cfg.Log,
	})
	g.readiness = &readiness.GroupCheck{
		Verifier:  h.verifier,
		Name:      g.name,
		Node:      g.node,
		Settings:  cfg.settings,
		All:       g.allFeatures,
		Network:   cfg.Segment,
		UnitPorts: g.service.UnitPorts,
		Serves:    g.serves,
		IsCutOff:  g.vips.IsCutOff,
		Pace:      &h.queues,
		Log:       cfg.Log,

		SetUnreachable: g.setUnreachable,
	}
	g.cloud = cloudclaim.New(cloudclaim.Config{
		Name:        g.name,
		Node:        g.node,
		Settings:    cfg.settings,
		Open:        cfg.Services.Cloud,
		Tenure:      g.vips.Tenure,
		NextTenure:  g.vips.NextTenure,
		Knowledge:   h.verifier.Knowledge,
		Environment: g.service.Environment,
		Updated:     g.reviewTenure,
		Log:         cfg.Log,
	})
}

// openAgent creates the agent, which continues from previous if that is not nil.
func (g *group) openAgent(previous *groupRecord) {
	cfg := &g.cfg
	node := g.node
	s := g.service
	mover := agent.Mover(node.Mover)
	holders := agent.Holders(node.Holders)
	if cfg.Observe != nil {
		mover, holders = cfg.Observe(node)
	}
	k := &agentKernel{
		Kernel:    cfg.Kernel,
		segment:   cfg.Segment,
		vips:      g.vips,
		greet:     g.relay.Greet,
		sender:    g.sender,
		resets:    &g.resets,
		tolerance: g.tolerance,
		settings:  cfg.settings,
	}
	g.agent = agent.New(agent.Config{
		Policy:        feature.Policy(g.vips.Active()),
		Paused:        node.Paused(),
		ServiceFailed: node.Reporter.ServiceFailed(),
		Resume:        g.resume(previous),
		Election:      agentElection{node, node.Reporter, node.Orders, g.setTenure},
		Mover:         reportingMover{mover, &g.resets},
		Holders:       s.Holders(holders),
		Kernel:        k,
		BeforeBind:    k.beforeBind,
		Hooks:         s.Hooks,
		Units:         s.Hooks,
		Place:         s.Hooks,
		Record:        s.Record(),
		CheckService:  s.CheckService,
		ValidFor:      k.lifetime,
		AwaitProbes:   g.probes.AwaitProbes,
		LastHolder:    agentElection{Node: node}.lastHolder,
		OtherHosts:    agentElection{Node: node}.otherHosts,
		Lease:         node.Changed(),
		Drift:         cfg.Kernel.Changed(),
		Alive:         g.noteAlive,
		Log:           cfg.Log,
		HookEnded:     func(h agent.Hook) { g.drills.NoteHook(h) },
	})
	g.vips.Agent = g.agent
	s.Agent = g.agent
	s.ReportCondition()
}

// connectOperators creates the parts that give orders to the agent.
func (g *group) connectOperators() {
	cfg := &g.cfg
	h := g.host
	g.drills = drill.New(drill.Config{
		Node:           g.node,
		Agent:          g.agent,
		Monitor:        cfg.Services.Checks,
		Units:          g.service.Units,
		Settings:       cfg.settings,
		Target:         g.readiness.DrillTarget,
		WatchProbe:     h.Network.WatchProbe,
		WatchClaimants: h.Network.WatchClaimants,
		Forecast:       api.ForecastDrill,
		Previous:       cfg.Previous.Rehearsed,
		Ending:         g.ending,
		Log:            cfg.Log,
		CarriesGroups:  func() bool { return g == h.main && len(h.activeGroups()) > 0 },
	})
	g.evacuation = evacuate.Evacuee{
		Node:     g.node,
		Transfer: g.agent.Transfer,
		Drained:  g.responder.Drained,
		Settings: cfg.settings,
		Log:      cfg.Log,
	}
	g.reload = &reload.Target{
		Name:        g.name,
		Node:        g.node,
		Current:     cfg.Settings,
		VIPs:        g.vips,
		Service:     g.service,
		Features:    g.allFeatures,
		Monitor:     cfg.Services.Checks,
		Listen:      cfg.Ports.Reopen,
		Restartable: g.name != "",
		Stopping:    g.isStopping,
		StopOnce:    g.stopOnce,
		Log:         cfg.Log,
		Level:       h.Program.Level,
		JSON:        h.Program.JSON,
	}
	g.api = &api.GroupServer{
		HostServer: h.api,
		Name:       g.name,
		Node:       g.node,
		Agent:      g.agent,
		Settings:   cfg.settings,
		Features:   g.allFeatures,
		Service:    g.service,
		Driller:    g.drills,
		Readiness:  g.readiness,
		Monitor:    cfg.Services.Checks,
		Recorder:   cfg.Events,
		Log:        cfg.Log,
	}
}
