package simulate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/trust/trusttest"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/daemon/api"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/watchdog/watchdogtest"
	"github.com/vipd/vipd/internal/wait"
)

// restartDelay is how long systemd waits before it restarts a daemon that has died.
const restartDelay = 100 * time.Millisecond

// vipd is one process of the daemon on a host.
type vipd struct {
	host      *host
	process   *process
	handle    *handle
	dog       *watchdogtest.Process
	boot      string
	settings  *atomic.Pointer[config.Config] // of the session
	record    []byte                         // from the process that this one has replaced
	wasUnmet  bool                           // what [pairing].unmet said of the host before this process
	left      bool                           // the last session ended because the host left its cluster
	rehearsed []cluster.DrillStep            // of the stop drill that ended the previous process
	ended     atomic.Bool                    // the daemon has ended by itself
	leaving   atomic.Bool                    // `vipd leave` runs, or has succeeded
	ready     atomic.Bool                    // the fields below are set
	session   *daemon.Session
	node      *election.Node   // of the session
	agent     *agent.Agent     // of the session
	operators *api.GroupServer // the API for operators

	diskFailed  atomic.Bool // the daemon has written to a faulty disk
	diskClosed  atomic.Bool
	socketFails wait.Signal // ends a named group with [errSocket]; nil in the default group

	restartsBegun, restartsEnded atomic.Int32 // calls of `vipd restart`

	script script
	asked  atomic.Bool // a status query is in flight

	// guarded by world.mu
	known    bool   // id is set
	id       string // the id of the member, as the member itself says
	member   bool   // it says that it is in a cluster
	stopping bool   // the daemon was told to stop, or ends by itself
	bound    bool   // the daemon has bound the address with a fence hook

	excluded time.Time // since when the daemon knows that the exclusive check fails; zero if it passes

	lastResort, announcing, releasing, stoppingService duty

	blind time.Time // see [world.servesBlindly]
}

// live runs the daemon d, and then the daemons that systemd starts after it.
func (d *vipd) live() {
	for {
		err := d.run()
		d.ended.Store(!d.process.dead.Load())
		d.host.world.checkExit(d, err)
		if !d.kill(fmt.Sprintf("ended: %v", err), false) {
			return // the fault that killed the daemon also starts the next
		}
		if !errors.Is(err, election.ErrLeft) {
			time.Sleep(restartDelay)
		}
		w := d.host.world
		w.mu.Lock()
		if !d.host.mayBoot() {
			w.mu.Unlock()
			return
		}
		d = d.host.spawn()
		d.left = errors.Is(err, election.ErrLeft)
		if drill, ok := errors.AsType[*daemon.RehearsedError](err); ok {
			d.rehearsed = drill.Steps
		}
		w.mu.Unlock()
	}
}

// kill ends a daemon at once: from then on the daemon has no effect on network, disk, gate,
// addresses or hooks. Its goroutines end later. kill returns false if the daemon was dead already.
func (d *vipd) kill(how string, power bool) bool {
	h, w := d.host, d.host.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.process.dead.Swap(true) {
		return false
	}
	w.timeline.add(h.name, "%s", how)
	w.network.dropConnections(h.address, d.process, power)
	d.handle.crash()
	d.dog.Kill()
	if power {
		h.losePower()
	}
	h.dies(power)
	h.daemon = nil
	d.process.resume()
	close(d.process.killed)
	return true
}

// run runs the daemon until it ends, and returns its error.
func (d *vipd) run() error {
	cfg := d.config(d.host.file())
	cfg.Host = d.hostConfig()
	if d.host.rewire != nil {
		d.host.rewire(d, &cfg)
	}
	session, err := daemon.Open(cfg)
	if err != nil {
		return err
	}
	d.opened(session)
	return session.Run(context.Background())
}

func (d *vipd) opened(s *daemon.Session) { d.session, d.node, d.agent = s, s.Node(), s.Agent() }

// config returns the configuration of a session, with the simulated host in place of the real one.
func (d *vipd) config(settings *config.Config) daemon.Config {
	h := d.host
	d.settings = new(atomic.Pointer[config.Config])
	d.settings.Store(settings)
	d.inherit(settings)
	if len(settings.Hooks.Notify) == 0 {
		d.detachHooks()
	}
	monitor, scripts := health.NewMonitor(settings.Checks, h.log), hooks.NewRunner(settings.Hooks, zap.NewNop())
	monitor.RunInstead(d.check)
	scripts.RunInstead(d.execute)
	log, recorder := h.log, events.NewRecorder(nil)
	if h.recordsEvents {
		log = log.WithOptions(zap.WrapCore(recorder.Beside))
	}
	p := platform{calls{h, d.process}, d}
	return daemon.Config{
		Settings: d.settings, Log: log, Events: recorder, Disk: volume{d.handle, d}, Kernel: p, Segment: p,
		Previous: daemon.Previous{Left: d.left, Rehearsed: d.rehearsed},
		Services: daemon.Services{
			Checks: monitor, Hooks: scripts, Systemd: unitCalls{&h.units.systemd, d}, Agents: agentCalls{&h.resources.agents, d}, Cloud: p.Cloud,
		},
		Ports: daemon.Ports{Serve: d.serve, Reopen: h.listen, Probers: new(control.Probers), Problems: noDiagnostics},
		Observe: func(n *election.Node) (agent.Mover, agent.Holders) {
			o := observed{n.Mover, n.Holders, d}
			return o, o
		},
	}
}

func noDiagnostics() []diag.Diagnostic { return nil }

// hostConfig returns what the groups of the simulated host share.
func (d *vipd) hostConfig() *daemon.HostConfig {
	h := d.host
	p := platform{calls{h, d.process}, d}
	c := &daemon.HostConfig{
		Program: daemon.Program{
			Version: "simulated", Started: time.Now(), Level: zap.NewAtomicLevel(), JSON: new(atomic.Bool),
			Notify: func(string) {}, Terminate: func() {}, Process: &replacement{vipd: d}, Record: d.record,
		},
		File: daemon.File{
			Read: func() (*config.Config, error) { return h.file(), nil },
			Fit:  func(context.Context, *config.Config) error { return nil },
		},
		Machine: daemon.Machine{
			ID: h.machineID(), Boot: d.boot, Now: d.now, TimeOfDay: h.timeOfDay, Watchdog: d.dog, Probes: p.Probes, Shortages: noDiagnostics, Azure: h.azure,
		},
		Peers: daemon.Peers{
			Listener: h.world.network.listen(h.address, d.process), Dial: d.dial, Wire: trusttest.Plain{Now: time.Now},
			Store: d.openStore, TryStore: func(context.Context, string) error { return nil },
			Resolve: p.ResolvePeers, LostSize: func(context.Context, netip.Addr, netip.Addr) (int, error) { return 0, nil },
		},
		Network: daemon.Network{
			Links: ethernet{d}, Owners: h.owners, Contest: p.Contest, Served: p.Served,
			DialService: p.DialService, ProbeOnce: p.ProbeOnce, StaticRoutes: p.StaticRoutes,
			WatchProbe: p.WatchProbe, WatchClaimants: p.WatchClaimants,
		},
	}
	if h.group != nil {
		c.Environment = d.environment
	}
	return c
}

// dial connects to another host.
func (d *vipd) dial(ctx context.Context, address string) (net.Conn, error) {
	if d.host.noDescriptors.Load() {
		return nil, errNoDescriptors()
	}
	w := d.host.world
	conn, err := w.network.dial(ctx, d.process, d.host.address, address)
	if err != nil {
		return nil, err
	}
	if w.pairing != nil {
		w.pairing.noteContact(d.host, w.at(netip.MustParseAddrPort(address).Addr()))
	}
	return dialedConn{Conn: conn, host: d.host}, nil
}

// serve makes the API for operators available until the daemon ends or is killed.
func (d *vipd) serve(ctx context.Context, operators *api.GroupServer) error {
	d.operators = operators
	d.ready.Store(true)
	var err error
	select {
	case <-d.socketFails:
		err = errSocket
	case <-d.process.killed:
		return errDead
	case <-ctx.Done():
	}
	d.host.world.mu.Lock()
	defer d.host.world.mu.Unlock()
	d.stopping = true
	return err
}

func (d *vipd) now() lease.Instant {
	now := d.host.clock.now()
	d.process.pass() // the daemon may use the reading late
	return now
}
