package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/api"
	"github.com/vipd/vipd/internal/daemon/evacuate"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/internal/daemon/reload"
	"github.com/vipd/vipd/internal/daemon/spread"
	"github.com/vipd/vipd/internal/daemon/supervisor"
	"github.com/vipd/vipd/internal/daemon/takeover"
	"github.com/vipd/vipd/internal/daemon/thirdvote"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hostreport"
	units "github.com/vipd/vipd/internal/services/systemd"
)

// host owns the groups and everything that they share: the membership, the
// certificates, the address claims, reloads, the witness and the cloud's
// scheduled events.
type host struct {
	*HostConfig
	cfg  Config         // the default group's, whose settings are the whole file
	node *election.Node // the default group's, whose log also carries the state of the cluster
	main *group         // the default group; the host lives as long as it does

	mu     sync.RWMutex
	groups []*group // sorted by name, so the default group is first

	stopping   chan struct{} // closed by the first stop request
	stops      atomic.Int32
	restarting atomic.Bool // a call of Restart is in progress
	starts     lease.Mutex // held by an attempt to restart, so that no group begins that it does not know
	inherited  inheritance
	reloads    placement.Lock
	failures   groupFailures
	sighting   lanwatch.Sighting
	vouched    sync.Map // group name → time.Time, see [host.vouch]

	features   feature.List
	queues     lanwatch.Queues
	duplicates lanwatch.Duplicates
	witness    *thirdvote.Provider
	takeover   *takeover.Watcher
	verifier   *readiness.Verifier
	probes     []hostreport.Probe // those of the verifier
	services   *supervisor.Shared
	reloader   *reload.Reloader
	api        *api.HostServer
	spreader   *spread.Spreader
	azure      *evacuate.Evacuator // nil without scheduled events
}

// Open opens a host with its default group. It arms a closed gate, removes any VIPs left by a previous run, and opens
// the election. If the gate cannot be armed, the session runs but does not hold. Call [Session.Run] next.
func Open(cfg Config) (*Session, error) {
	h := &host{
		HostConfig: cfg.Host,
		cfg:        cfg,
		stopping:   make(chan struct{}),
		reloads:    make(placement.Lock, 1),
		duplicates: lanwatch.Duplicates{Owners: cfg.Host.Network.Owners},
	}
	h.inherited.load(h.Program.Record, h.Machine.Now(), cfg.Log)
	g, err := h.openGroup(cluster.GroupInfo{}, cfg, func(c election.Config) (_ *election.Node, err error) {
		if h.node, err = election.Open(c); err == nil {
			h.connect()
		}
		return h.node, err
	})
	if err != nil {
		_ = h.Peers.Listener.Close() // the election may have closed it already
		return nil, err
	}
	g.vips.ExpectFirstGrant()
	h.main = g
	h.groups = []*group{g}
	h.api.Ending = g.ending
	for _, part := range cfg.settings().Groups { // before they run, so that a restart keeps their grants
		h.node.Claims.Claim(part.Group, config.VIPAddresses(part))
	}
	h.spreader = h.newSpreader()
	if h.Machine.Azure != nil {
		h.azure = evacuate.New(evacuate.Config{
			Azure:  h.Machine.Azure,
			Node:   h.node,
			Groups: partsOf(h, func(g *group) *evacuate.Evacuee { return &g.evacuation }),
			Log:    cfg.Log,
		})
	} else {
		h.node.Reporter.SetCloud(cluster.Cloud{})
	}
	h.features = h.listFeatures()
	return &Session{
		group: g,
		stop:  h.stop,
		run: func(ctx context.Context) error {
			defer h.services.Keeper.CloseWatchdog()
			return g.run(ctx, h.runAgents, h.features)
		},
	}, nil
}

// connect creates the parts that the groups share.
func (h *host) connect() {
	cfg := &h.cfg
	h.witness = &thirdvote.Provider{
		Node:     h.node,
		Settings: cfg.settings,
		TryStore: h.Peers.TryStore,
		Log:      cfg.Log,
	}
	h.verifier = &readiness.Verifier{
		Cluster:     h.node,
		File:        cfg.settings,
		Groups:      partsOf(h, func(g *group) *readiness.GroupCheck { return g.readiness }),
		Dial:        h.Peers.Dial,
		DialService: h.Network.DialService,
		Network:     h.Network.Links,
		Outside:     &lanwatch.Outside{Ping: h.Network.Links.Ping, Knock: h.Network.Links.Knock, Once: h.Network.ProbeOnce},
	}
	obstacles := func(ctx context.Context) []hostreport.Problem { return h.takeover.Obstacles(ctx) }
	h.probes = append(h.Machine.Probes(cfg.settings()), hostreport.Probe{Run: obstacles})
	h.verifier.Open(h.probes)
	h.services = &supervisor.Shared{
		Cluster:   h.node,
		File:      cfg.settings,
		Devices:   fence.NewWatcher(),
		Terminate: h.Program.Terminate,
		NodeOf:    h.nodeOf,
		Fetch:     h.verifier.Fetch,
	}
	h.services.OpenRecord(h.Machine.Boot, h.inherited.Clean, h.Machine.Watchdog, cfg.Log)
	h.connectFencing()
	h.reloader = &reload.Reloader{
		Cluster:      h.node,
		File:         cfg.settings,
		Read:         h.File.Read,
		Fit:          h.File.Fit,
		Groups:       partsOf(h, func(g *group) *reload.Target { return g.reload }),
		Stopping:     h.isStopping,
		StaticRoutes: h.Network.StaticRoutes,
		Duplicates:   h.duplicates,
		Devices:      h.services.Devices,
		TryProbe:     h.Network.ProbeOnce,
		Publish:      h.verifier.Publish,
		Listings:     h.verifier,
		Lock:         h.reloads,
		Log:          cfg.Log,
	}
	h.api = &api.HostServer{
		Reloader:          h.reloader,
		Restarter:         h,
		Comparer:          h.verifier,
		Cluster:           h.node,
		File:              cfg.settings,
		Groups:            partsOf(h, func(g *group) *api.GroupServer { return g.api }),
		Active:            h.activeGroups,
		Shared:            func() feature.List { return h.features },
		Witnesses:         h.witness,
		IsVIP:             h.verifier.IsVIP,
		Version:           h.Program.Version,
		Started:           h.Program.Started,
		Level:             h.Program.Level,
		Log:               cfg.Log,
		CheckNoOtherOwner: h.checkBeforeInit,
		Vouch:             h.vouch,
		CheckClean:        h.services.CheckClean,
		TakeOver:          h.takeover.Confirm,
		TakeOverIdle:      h.takeover.TakeOverIdle,
	}
}

// connectFencing creates the parts that deal with silent hosts.
func (h *host) connectFencing() {
	cfg := &h.cfg
	records, _ := h.node.Dirty()
	h.services.Fencer = fencer.New(fencer.Config{
		Self:     records.Self,
		Pair:     h.node.Pair().Status,
		Detect:   h.node.Detect,
		File:     cfg.settings,
		Records:  h.services.Keeper,
		Board:    records.Fences(),
		Responds: h.node.Responds,
		Agent:    h.fenceAgent,
		Log:      cfg.Log,
	})
	h.takeover = takeover.New(takeover.Config{
		Votes:   h.node.Pair(),
		Changed: h.node.NextChange,
		Detect:  h.node.Detect,
		File:    cfg.settings,
		Groups:  partsOf(h, func(g *group) *takeover.Watched { return g.takeover }),
		Network: h.Network.Links,
		Pace:    h.queues.Await,
		Fencer:  h.services.Fencer,
		Log:     cfg.Log,
	})
}

// fenceAgent returns the device of the first group that has a fence agent.
func (h *host) fenceAgent(target dirty.Identity) (fencer.Device, bool) {
	for _, g := range h.all() {
		if device := g.service.Device(target); device.IsOff != nil {
			return device, true
		}
	}
	return fencer.Device{}, false
}

// partsOf returns a function that lists one part of each running group.
func partsOf[Part any](h *host, of func(*group) Part) func() []Part {
	return func() []Part {
		h.mu.RLock()
		defer h.mu.RUnlock()
		parts := make([]Part, len(h.groups))
		for i, g := range h.groups {
			parts[i] = of(g)
		}
		return parts
	}
}

// nodeOf returns the node of a group, or nil if that does not run.
func (h *host) nodeOf(name string) *election.Node {
	for _, g := range h.all() {
		if g.name == name {
			return g.node
		}
	}
	return nil
}

func (h *host) isStopping() bool { return h.stops.Load() > 0 }

// mustExitNow reports whether the third stop signal has arrived, after which the daemon waits for nothing more.
func (h *host) mustExitNow() bool { return h.stops.Load() >= 3 }

// openNamedGroup opens a named group, which is listed in [host.groups] while it
// runs.
func (h *host) openNamedGroup(info cluster.GroupInfo, cfg Config) (*Session, error) {
	if !h.node.HasBegun(info) {
		h.spreader.Begin(info.Name)
	}
	g, err := h.openGroup(info, cfg, func(c election.Config) (*election.Node, error) {
		return h.node.OpenGroup(info, c)
	})
	if err != nil {
		return nil, err
	}
	g.features = append(g.features, h.namedFeatures(info, g)...)
	g.node.Reporter.SetCloud(cluster.Cloud{})
	runAgent := func(ctx context.Context, _ *errgroup.Group) {
		soon, cancel := context.WithTimeout(ctx, time.Second)
		// Without this wait, the host would be reported as unhealthy whenever a group is added.
		_ = h.node.Claims.AwaitGrant(soon, g.name, config.VIPAddresses(g.cfg.settings()))
		cancel()
		g.agent.Run(ctx)
		g.alive.Store(0) // an agent that has ended does not hang
		if err := g.service.RequestFencing(ctx, h.cfg.settings(), g.agent.State().MayRun()); err != nil {
			g.cfg.Log.Error("the service may still run on this host", zap.Error(err), zap.String("hint", "stop it"))
		}
	}
	return &Session{
		group: g,
		stop:  g.stop,
		run: func(ctx context.Context) error {
			h.addGroup(g)
			defer h.removeGroup(g)
			h.failures.remove(g.name)
			err := g.run(ctx, runAgent, nil)
			g.service.EndNamed(ctx)
			return err
		},
	}, nil
}

func (h *host) addGroup(g *group) {
	h.starts.Lock()
	defer h.starts.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.groups = append(h.groups, g)
	slices.SortStableFunc(h.groups, func(a, b *group) int { return strings.Compare(a.name, b.name) })
}

func (h *host) removeGroup(g *group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.groups = slices.DeleteFunc(h.groups, func(o *group) bool { return o == g })
}

// all returns the running groups: the default group, and then the others by name.
func (h *host) all() []*group {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return slices.Clone(h.groups)
}

// runAgents runs the default group's agent and, concurrently, the named groups.
// It returns once all have released their VIPs, because the named groups need
// the host's node until then.
func (h *host) runAgents(ctx context.Context, tasks *errgroup.Group) {
	named, stopNamed := context.WithCancel(context.WithoutCancel(ctx))
	released := make(chan struct{})
	tasks.Go(func() error {
		defer close(released)
		h.runNamedGroups(named)
		return nil
	})
	tasks.Go(func() error {
		select {
		case <-h.stopping:
		case <-named.Done():
		}
		stopNamed()
		return nil
	})
	h.main.agent.Run(ctx)
	stopNamed()
	<-released
	h.main.service.End(false, nil)
	h.services.Close(ctx)
	if h.isStopping() {
		h.main.service.Dirty.Leave(ctx, h.mustExitNow)
	}
}

// stop is [Session.Stop] for all groups at once.
func (h *host) stop() {
	if h.stops.Add(1) == 1 {
		h.Program.Notify(systemd.SdNotifyStopping)
		h.extendStopTimeout()
		close(h.stopping) // also reaches the groups that are just starting
		h.main.stop()
		return
	}
	for _, g := range h.all() {
		g.stop()
	}
}

// hangTimeout is how long a group's agent may go without a heartbeat before it
// counts as hung. The daemon then stops feeding the watchdog, and is restarted.
const hangTimeout = 10 * time.Second

// alive reports whether no agent hangs.
func (h *host) alive() bool {
	return !slices.ContainsFunc(h.all(), func(g *group) bool {
		last := g.alive.Load()
		return last != 0 && time.Since(time.Unix(last, 0)) > hangTimeout
	})
}

// extendStopTimeout asks systemd for the time that the units may need to stop (sd_notify(3)).
func (h *host) extendStopTimeout() {
	var longest time.Duration
	for _, g := range h.all() {
		if need := g.service.Units.StopTime(); need > 0 {
			longest = max(longest, g.cfg.settings().DrainTime+need)
		}
	}
	if longest > 0 {
		h.Program.Notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", (units.ShippedStopTimeout + longest).Microseconds()))
	}
}
