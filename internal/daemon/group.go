package daemon

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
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
	"github.com/vipd/vipd/internal/daemon/takeover"
	"github.com/vipd/vipd/internal/daemon/traffic"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
)

// group is a set of VIPs that move together, with its Raft log, lease, gate and agent. It only connects its parts, none
// of which knows it or the host.
type group struct {
	host  *host
	name  string // "" for the default group
	id    string // in the cluster's state; "" for the default group
	cfg   Config
	node  *election.Node
	agent *agent.Agent

	ending chan struct{} // closed when the features are cancelled
	stops  atomic.Int32  // number of stop requests
	alive  atomic.Int64  // Unix time of the agent's last heartbeat; 0 before the first

	features   feature.List
	vips       *placement.Placer
	service    *supervisor.Supervisor
	cloud      *cloudclaim.Claimer
	readiness  *readiness.GroupCheck
	drills     *drill.Runner
	probes     traffic.Timer
	responder  *traffic.ProbeResponder
	relay      traffic.RelayKeeper
	conflicts  lanwatch.Conflicts
	resets     lanwatch.Resets
	sender     *lanwatch.Sender
	tickles    *traffic.TickleQueue
	evacuation evacuate.Evacuee
	takeover   *takeover.Watched
	tenure     tenureReport
	reload     *reload.Target
	api        *api.GroupServer
}

func (g *group) isStopping() bool { return g.stops.Load() > 0 }

func (g *group) allFeatures() feature.List { return g.features }

// tolerance returns how long a fault of the network may last without consequences. With a grace period it outlasts
// the lease: a holder that has lost its peers too would otherwise stop its service for a switchover that cannot succeed.
func (g *group) tolerance() time.Duration {
	if g.cfg.settings().Grace > 0 {
		return g.node.Detect()
	}
	return g.node.Detect() / 2
}

// holding returns the VIP and service status that this host reports to members
// and operators.
func (g *group) holding() cluster.Holding {
	state := g.agent.State()
	h := state.Holding(time.Now())
	if rivals := g.rivals(); h.Held && h.Failure == "" && len(rivals) > 0 {
		h.Failure = rivals[0].String()
		h.FailureCode = string(rivals[0].Code)
	}
	if h.Held && h.Failure == "" {
		h.Failure = g.unnoticedFailure(state)
	}
	if i := g.service.Interruptions.Present(); i.Cause != services.Uninterrupted && h.Service == cluster.ServiceUp {
		h.Service = cluster.ServiceStarting
		h.Starting = max(1, time.Since(i.Since))
	}
	if !h.Held && state.AwaitsLog() {
		if silent := g.service.Unanswered(); len(silent) > 0 {
			h.Failure = diag.AwaitsAnswers(silent)
		}
	}
	h.Unserved = h.Held && !g.tenure.isUp.Load()
	return g.cloud.Complete(h)
}

// awaitService waits until the notify script has started the service, and reports false if that
// takes longer than the script may take.
func (g *group) awaitService(ctx context.Context) bool {
	bound := g.vips.Has(placement.Bound)
	if !g.vips.AwaitTenure(ctx, bound) { // a host that stops gives its connections to all others
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, g.cfg.settings().Hooks.Timeout+time.Second)
	defer cancel()
	return g.vips.AwaitTenure(ctx, func() bool { return bound() && g.agent.State().Holding(time.Now()).Starting == 0 })
}

// noteAlive records the agent's heartbeat, and feeds the watchdog unless
// another group's agent hangs.
func (g *group) noteAlive() {
	g.alive.Store(time.Now().Unix())
	if g.host.alive() {
		g.notify(systemd.SdNotifyWatchdog)
	}
}

// notify reports a state to the service manager. Only the default group speaks for the daemon.
func (g *group) notify(state string) {
	if g.name == "" {
		g.host.Program.Notify(state)
	}
}

// run runs the group's features and the extra ones until runAgent has returned or one of them has failed,
// and then releases everything. See [Session.Run] for the result.
func (g *group) run(ctx context.Context, runAgent func(context.Context, *errgroup.Group), extra feature.List) error {
	tasks, running := errgroup.WithContext(ctx)
	running, done := context.WithCancel(running)
	context.AfterFunc(running, func() { close(g.ending) })
	tasks.Go(func() error {
		defer done()
		runAgent(running, tasks)
		g.responder.AwaitDrain(running)
		return nil
	})
	slices.Concat(g.features, extra).Start(running, tasks, g.cfg.Log, func() { g.notify(systemd.SdNotifyReady) })
	err := tasks.Wait()
	if err == nil {
		g.node.Part(ctx)
	}
	member := !errors.Is(err, election.ErrLeft) && g.node.Status().Cluster != ""
	closing := errors.Join(g.node.Close(), g.releaseKernel(member))
	if g.agent.State().Orders.Done {
		g.cfg.Services.Hooks.AwaitLateScripts(ctx) // last, so that nothing else waits for them
	}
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

// stopOnce gracefully stops a group that has left the configuration, unless it is already stopping.
func (g *group) stopOnce() {
	if g.stops.CompareAndSwap(0, 1) {
		g.agent.Report(agent.StopAsked{Removed: true})
	}
}

func (g *group) displayName() string { return feature.DisplayName(g.cfg.settings()) }

// releaseKernel removes the VIPs. A member leaves a closed gate behind, because
// another member may hold and another program may add the VIPs to this host. A
// host without a cluster or without VIPs leaves nothing in the kernel.
func (g *group) releaseKernel(member bool) error {
	if !member || len(g.cfg.settings().VIP.Addresses) == 0 {
		return g.cfg.Kernel.Clear()
	}
	g.cfg.Log.Info("the gate blocks the VIPs on this host while vipd is stopped",
		zap.String("hint", `to use them here without vipd: "Uninstalling" in /usr/share/doc/vipd/docs/install.md`))
	return g.cfg.Kernel.Close()
}

func (g *group) forTakeover() *takeover.Watched {
	return &takeover.Watched{
		Active: g.vips.Active,
		Led:    func() bool { return g.node.Outline().Leader.ID != "" },
		Served: func(ctx context.Context) bool {
			_, held := g.node.Ask(ctx).Holder()
			return held
		},
		Answers:      g.readiness.PeerAnswers,
		ServicePorts: g.readiness.Ports,
		Announce:     func() { _ = g.sender.Announce(g.cfg.Kernel.Config().Addresses) }, // the announcer repeats it
		SetQuiet:     g.sender.SetQuiet,
		SetCutOff:    g.setCutOff,
		SetUnplugged: g.setUnplugged,
		IsStopped:    func() bool { return g.agent.State().Orders.Halted },
		MayStart: func() bool {
			s := g.agent.State()
			return s.Clearance.Granted || !s.Policy.Exclusive
		},
	}
}

// elect runs the group's election. The default group's node also answers the calls that concern the host.
func (g *group) elect(ctx context.Context) error {
	features := g.features
	if g == g.host.main {
		features = slices.Concat(features, g.host.features)
	}
	return g.node.Run(ctx, election.Handlers{
		Move:     g.agent.Transfer,
		Prepare:  g.agent.Prepare,
		Timing:   g.probes.Schedule,
		Inherit:  g.tickles.Inherit,
		Pause:    g.service.SetPaused,
		TryStore: g.host.witness.Try,
		Holding:  g.holding,
		Events:   g.cfg.Events,
		Dirty:    g.service.Handler(),
		Route:    features.Route,
	})
}
