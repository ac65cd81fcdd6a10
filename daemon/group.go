package daemon

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/daemon/internal/drill"
	"github.com/vipd/vipd/daemon/internal/evacuate"
	"github.com/vipd/vipd/daemon/internal/lbprobe"
	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/daemon/internal/pace"
	"github.com/vipd/vipd/daemon/internal/relay"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/permit"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/ocf"
	"github.com/vipd/vipd/internal/services"
	units "github.com/vipd/vipd/internal/systemd"
	"github.com/vipd/vipd/internal/wait"
)

// group is a set of VIPs that move together, with its Raft log, lease, gate, agent, checks, hooks and
// probe. The default group and the named groups differ only in how they are constructed.
type group struct {
	host    *host
	name    string // "" for the default group
	cfg     Config
	node    *election.Node
	agent   *agent.Agent
	permit  *permit.Permit
	grants  *grants
	vacancy *vacancy
	tenures *wait.Broadcast       // see [group.tenure]
	taken   atomic.Pointer[taken] // nil if no VIP is
	hooks   *scripts
	units   *services.Manager
	audit   services.Audit
	agents  *ocf.Set // the OCF resources among units
	dirty   *dirty.Group
	cloud   *cloud.Reconciler

	restartable bool // the host outlives the group, so a reload may stop it and start it again

	claims  claims
	placed  atomic.Pointer[placement] // changed only under host.reloads
	blocked atomic.Pointer[error]     // see transaction.keepBlocked
	recheck wait.Signal               // makes followGrants check the placement

	ending  chan struct{} // closed when the tasks are cancelled
	stops   atomic.Int32  // number of stop requests
	alive   atomic.Int64  // Unix time of the agent's last heartbeat; 0 before the first
	pausing chan struct{} // semaphore: held while a pause is recorded and reported to the agent

	inherited chan []cluster.Connection // the previous holder's client connections, to be reset

	drills     *drill.Runner
	probes     lbprobe.Timer
	relay      relay.Keeper
	drain      relay.Drain
	conflicts  netcheck.Conflicts
	resets     netcheck.Resets
	queues     *pace.Host // shared by all groups
	sender     *pace.Sender
	observed   observations
	evacuation evacuate.Group
}

// openGroup prepares the kernel, and opens the election with openNode.
func (h *host) openGroup(cfg Config, openNode func(election.Config) (*election.Node, error)) (*group, error) {
	previous := h.prepareKernel(&cfg)
	c := cfg.settings()
	tenures := new(wait.Broadcast)
	v := &vacancy{verdicts: tenures, wanted: wait.NewSignal(), left: wait.NewSignal()}
	v.permit = permit.New(cfg.Kernel, v.wanted.Send, tenures.Send)
	k := &grants{allow: v.permit.SetGranted, parts: []*config.Config{c}}
	placed := &placement{want: c, active: c}
	opened := h.limitInheritance(&cfg, previous)
	node, err := openNode(election.Config{
		Name: c.Node.Name, Address: c.Node.Address, Version: cfg.Version, Detect: c.Detect, Witness: c.Node.Witness, Settings: h.membership(placed),
		Disk: cfg.Disk, Machine: cfg.Machine, Listener: cfg.Listener, Dial: cfg.Dial, Wire: cfg.Wire, Left: cfg.Left,
		Gate: v.permit, Now: cfg.Now, Alarm: cfg.Alarm, Log: cfg.Log, Store: cfg.Store, Resume: previous.election(),
	})
	if opened(); err != nil {
		return nil, err
	}
	if cfg.Systemd == nil {
		cfg.Systemd = units.Host{}
	}
	if cfg.Agents == nil {
		cfg.Agents = h.cfg.settings().AgentHost(cfg.Group.Name)
	}
	resources := ocf.NewSet(cfg.Agents, cfg.Log)
	manager := services.NewManager(cfg.Systemd, resources, c.Services, cfg.Log)
	manager.Share(&h.items)
	manager.Unmanage(node.Paused() && node.Maintenance().Unmanaged())
	g := &group{
		host: h, name: cfg.Group.Name, cfg: cfg, node: node, permit: v.permit, grants: k, vacancy: v, tenures: tenures, claims: claims{node: h.node, group: cfg.Group.Name},
		units: manager, agents: resources, recheck: wait.NewSignal(),
		ending: make(chan struct{}), pausing: make(chan struct{}, 1), inherited: make(chan []cluster.Connection, inheritedLists),
	}
	g.hooks = &scripts{g: g}
	g.placed.Store(placed)
	g.openDirty()
	k.granted = func(part *config.Config) error {
		if reason := g.blocked.Load(); reason != nil {
			return *reason
		}
		return g.claims.granted(addressStrings(part))
	}
	g.claim(addressStrings(c))
	mover, holders := agent.Mover(node.Mover), agent.Holders(node.Holders)
	if cfg.Observe != nil {
		mover, holders = cfg.Observe(node)
	}
	g.agent = agent.New(agent.Config{
		Policy: policy(c), Paused: node.Paused(), Resume: g.resume(previous),
		Election: agentElection{node, tenures}, Mover: reportingMover{mover, &g.resets}, Holders: grantedHolders{holders, g}, Kernel: &agentKernel{Kernel: cfg.Kernel, g: g},
		Hooks: g.hooks, Units: g.hooks, Place: g.hooks, Record: serviceRecord{g}, ValidFor: func() time.Duration { return addressLifetime(g.cfg.settings().Detect) },
		AwaitProbes: g.probes.AwaitProbes, CheckService: g.checkService, Lease: node.Changed(), Drift: cfg.Kernel.Changed(), Alive: g.noteAlive, Log: cfg.Log,
		HookEnded: func(h agent.Hook) { g.drills.NoteHook(h) },
	})
	g.keepStopFailure()
	cfg.Monitor.SetEnvironment(g.checkEnvironment)
	cfg.Monitor.SetHolding(func() bool { return g.agent.State().Addresses.Complete })
	cfg.Monitor.SetLinkTolerance(g.tolerance)
	cfg.Monitor.SetRestarts(manager.Restarted)
	cfg.Monitor.Set(g.withUnitChecks(c, g.withCloudCheck(c, cfg.Monitor.Checks())))
	if g.addFeatures(); previous != nil {
		g.cloud.Resume(previous.Cloud)
	}
	return g, nil
}

// addFeatures wires up the group's features.
func (g *group) addFeatures() {
	cfg := &g.cfg
	g.drills = drill.New(drill.Config{
		Node: g.node, Agent: g.agent, Monitor: cfg.Monitor, Units: g.units, Settings: cfg.settings, Target: g.drillTarget, Forecast: forecastDrill, Previous: cfg.Rehearsed, Ending: g.ending, Log: cfg.Log,
		CarriesGroups: func() bool { return g == g.host.main && len(g.host.activeGroups()) > 0 },
	})
	g.probes = lbprobe.Timer{Node: g.node, Probers: cfg.Probers, Settings: cfg.settings, State: g.agent.State, Answering: g.has(answering), Log: cfg.Log}
	g.relay = relay.Keeper{Node: g.node, Host: g.host.node, GroupID: cfg.Group.ID, Settings: cfg.settings, Tunnel: func() relay.Tunnel { return cfg.Kernel.Relay() }, MayServe: g.permit.Vacant, Log: cfg.Log}
	g.sender, g.cloud = g.newSender(), g.newReconciler()
	g.setCloud(cfg.settings())
	g.conflicts = netcheck.Conflicts{Holds: g.has(permitted), Owners: g.probeRivals, Log: cfg.Log}
	g.evacuation = evacuate.Group{Node: g.node, Transfer: g.agent.Transfer, Drained: g.drained, Settings: cfg.settings, Log: cfg.Log}
}

// noteAlive records the agent's heartbeat, and feeds the watchdog unless
// another group's agent hangs.
func (g *group) noteAlive() {
	if g.alive.Store(time.Now().Unix()); g.host.alive() {
		g.cfg.Notify(systemd.SdNotifyWatchdog)
	}
}

// run runs the group's tasks and the extra ones until runAgent has returned or a task has failed,
// and then releases everything. See [Session.Run] for the result.
func (g *group) run(ctx context.Context, runAgent func(context.Context, *errgroup.Group), extra []task) error {
	tasks, running := errgroup.WithContext(ctx)
	running, done := context.WithCancel(running)
	context.AfterFunc(running, func() { close(g.ending) })
	tasks.Go(func() error {
		defer done()
		runAgent(running, tasks)
		g.awaitDrain(running)
		return nil
	})
	g.start(running, tasks, append(g.tasks(), extra...))
	err := tasks.Wait()
	if err == nil {
		g.node.Part(ctx)
	}
	member := !errors.Is(err, election.ErrLeft) && g.node.Status().Cluster != ""
	closing := errors.Join(g.node.Close(), g.releaseKernel(member))
	if closing != nil && errors.Is(err, election.ErrLeft) {
		return closing // state is left in the kernel: a new process must start the next session
	}
	if err == nil && closing == nil && g.drills.Restarts() {
		return &RehearsedError{g.drills.Steps(cluster.Drill{Kind: cluster.DrillStop, From: g.cfg.settings().Node.Name})}
	}
	return errors.Join(err, closing)
}

// stop is [Session.Stop] for this group alone.
func (g *group) stop() { g.agent.Report(agent.StopAsked{Hasty: g.stops.Add(1) > 1}) }

// stopOnce stops the group gracefully, unless it is already stopping.
func (g *group) stopOnce() {
	if g.stops.CompareAndSwap(0, 1) {
		g.agent.Report(agent.StopAsked{})
	}
}

// displayName returns the name that operators see. The default group has the name of the file.
func (g *group) displayName() string { return cmp.Or(g.name, g.cfg.settings().Name) }

// releaseKernel removes the VIPs. A member leaves a closed gate behind, because
// another member may hold and another program may add the VIPs to this host. A
// host without a cluster or without VIPs leaves nothing in the kernel.
func (g *group) releaseKernel(member bool) error {
	if !member || len(g.cfg.settings().VIP.Addresses) == 0 {
		return g.cfg.Kernel.Clear()
	}
	g.cfg.Log.Info("the gate blocks the VIPs on this host while vipd is stopped",
		zap.String("hint", `to use them here without vipd: "Uninstalling" in docs/install.md`))
	return g.cfg.Kernel.Close()
}

// elect runs the group's election.
func (g *group) elect(ctx context.Context) error {
	return g.node.Run(ctx, election.Handlers{
		Move: g.agent.Transfer, Prepare: g.agent.Prepare, Timing: g.probes.Schedule, Inherit: g.inherit, Pause: g.setPaused,
		Drill: g.drills.Handle, TryStore: g.host.witness.try, Holding: g.holding, Events: g.cfg.Events, Verifier: g.host.verifier, Dirty: g.dirty,
	})
}
