package daemon

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/daemon/internal/evacuate"
	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/daemon/internal/spreader"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/services"
)

// host owns the groups and everything that they share: the membership, the
// certificates, the address claims, reloads, the witness and the cloud's
// scheduled events.
type host struct {
	cfg     Config         // its settings are the whole file
	node    *election.Node // the default group's, whose log also carries the state of the cluster
	main    *group         // the default group; the host lives as long as it does
	session *Session       // the [Config.Cluster] of the named groups

	mu     sync.RWMutex
	groups []*group // sorted by name, so the default group is first

	stopping   chan struct{} // closed by the first stop request
	stops      atomic.Int32
	restarting atomic.Bool // a call of Restart is in progress
	starts     lease.Mutex // held by an attempt to restart, so that no group begins that it does not know
	inherited  inheritance
	reloads    reloads
	pending    atomic.Pointer[diag.Diagnostic] // about unapplied changes in the file; nil if there are none
	fileDetect atomic.Int64                    // the detect in the file when it was last read
	failures   groupFailures
	vouched    sync.Map // group name → time.Time, see [host.vouch]
	mtu        netcheck.MTU
	witness    witness
	verifier   verifier
	dirty      *dirty.Keeper
	items      services.Owners
	spreader   *spreader.Spreader
	azure      *evacuate.Evacuator // nil without scheduled events
}

// openHost opens a host with its default group.
func openHost(cfg Config) (*Session, error) {
	h := &host{cfg: cfg, stopping: make(chan struct{}), reloads: make(reloads, 1)}
	h.inherited.load(&cfg)
	g, err := h.openGroup(cfg, func(c election.Config) (_ *election.Node, err error) {
		h.node, err = election.Open(c)
		return h.node, err
	})
	if err != nil {
		_ = cfg.Listener.Close() // the election may have closed it already
		return nil, err
	}
	g.grants.first.pending, g.grants.first.await = h.node.AwaitsFirstGrant, g.awaitFirstGrant
	h.fileDetect.Store(int64(cfg.settings().Detect))
	h.main, h.groups = g, []*group{g}
	for _, part := range cfg.settings().Groups { // before they run, so that a restart keeps their grants
		h.node.Claim(part.Group, addressStrings(part))
	}
	h.witness.cfg, h.witness.node = &h.cfg, h.node
	h.verifier, h.spreader = newVerifier(h), h.newSpreader()
	h.mtu = netcheck.MTU{Own: cfg.settings().Node.Address.Addr(), Status: h.node.Status, LostSize: cfg.LostSize, Log: cfg.Log}
	if cfg.Azure != nil {
		h.azure = evacuate.New(evacuate.Config{Azure: cfg.Azure, Node: h.node, Groups: h.evacuations, Log: cfg.Log})
	} else {
		h.node.SetCloud(cluster.Cloud{})
	}
	h.session = &Session{group: g, stop: h.stop, run: func(ctx context.Context) error {
		defer h.dirty.CloseWatchdog()
		return g.run(ctx, h.runAgents, h.tasks())
	}}
	return h.session, nil
}

// openNamedGroup opens a named group, which is listed in [host.groups] while it
// runs.
func (h *host) openNamedGroup(cfg Config) (*Session, error) {
	if !h.node.HasBegun(cfg.Group) {
		h.spreader.Begin(cfg.Group.Name)
	}
	g, err := h.openGroup(cfg, func(c election.Config) (*election.Node, error) { return h.node.OpenGroup(cfg.Group, c) })
	if err != nil {
		return nil, err
	}
	g.restartable = true
	g.node.SetCloud(cluster.Cloud{})
	runAgent := func(ctx context.Context, _ *errgroup.Group) {
		soon, cancel := context.WithTimeout(ctx, time.Second)
		_ = h.node.AwaitGrant(soon, g.name, addressStrings(g.cfg.settings())) // otherwise the hook would get FAULT whenever a group is added
		cancel()
		g.agent.Run(ctx)
		g.alive.Store(0) // an agent that has ended does not hang
		if err := g.requestFencing(ctx, h.cfg.settings(), g.agent.State().MayRun()); err != nil {
			g.cfg.Log.Error("the service may still run on this host", zap.Error(err), zap.String("hint", "stop it"))
		}
	}
	return &Session{group: g, stop: g.stop, run: func(ctx context.Context) error {
		h.addGroup(g)
		defer h.removeGroup(g)
		h.failures.remove(g.name)
		err := g.run(ctx, runAgent, []task{
			{"configuration", readyAtStart(func(ctx context.Context) error { return h.catchUp(ctx, g) })},
			{"dormancy", readyAtStart(func(ctx context.Context) error { return h.stopWhenDormant(ctx, g) })},
		})
		g.endService(ctx)
		return err
	}}, nil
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

func (h *host) evacuations() (all []*evacuate.Group) {
	for _, g := range h.all() {
		all = append(all, &g.evacuation)
	}
	return all
}

// tasks returns the host-wide tasks.
func (h *host) tasks() []task {
	tasks := []task{{"witness", readyAtStart(h.witness.watch)}, {"packets", readyAtStart(h.mtu.Run)}, {"configuration file", readyAtStart(h.watchFile)}, {"detect", readyAtStart(h.followDetect)}}
	tasks = append(tasks, task{"neighbours", readyAtStart(h.resolvePeers)}, task{"spreading", readyAtStart(h.spreader.Run)}, task{"own record", readyAtStart(h.dirty.Run)})
	tasks = append(tasks, task{"diagnostics", readyAtStart(h.logDiagnostics)}, task{"readiness", readyAtStart(h.verifier.Run)}, task{"restart", readyAtStart(h.awaitResumption)})
	tasks = append(tasks, task{"watchdog", readyAtStart(h.dirty.RunWatchdog)})
	if h.azure != nil {
		tasks = append(tasks, task{"metadata service", readyAtStart(h.azure.Poll)}, task{"scheduled events", readyAtStart(h.azure.Follow)})
	}
	return tasks
}

// runAgents runs the default group's agent and, concurrently, the named groups.
// It returns once all have released their VIPs, because the named groups need
// the host's node until then.
func (h *host) runAgents(ctx context.Context, tasks *errgroup.Group) {
	named, stopNamed := context.WithCancel(context.WithoutCancel(ctx))
	released := make(chan struct{})
	tasks.Go(func() error { defer close(released); h.runNamedGroups(named); return nil })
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
	h.main.endDirty(false, nil)
	h.closeDirty(ctx)
}

// stop is [Session.Stop] for all groups at once.
func (h *host) stop() {
	if h.stops.Add(1) == 1 {
		h.cfg.Notify(systemd.SdNotifyStopping)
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
