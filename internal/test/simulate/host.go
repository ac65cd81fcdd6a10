package simulate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/test/watchdogtest"
	"github.com/vipd/vipd/trust/trusttest"
	"github.com/vipd/vipd/vip"
)

// host is a machine, with everything that outlives its daemon.
type host struct {
	world   *world
	name    string
	address string
	clock   clock
	disk    *disk
	log     *zap.Logger

	recordsEvents bool // the log also feeds `vipd events`, which costs time

	groups   []*host       // this host in the named groups
	group    *host         // the first of groups; nil if there is none
	parent   *host         // in a named group: this host in the default group; else nil
	stopTime time.Duration // the longest time that the STOP hook takes without a fault
	shell    chan struct{} // holds a token while an operator edits the file and reloads

	// guarded by world.mu
	kernel    kernel
	service   service
	units     units
	resources resources
	daemon    *vipd                    // the living daemon; nil if there is none
	opener    *vipd                    // in a named group: the last session that has opened the disk
	probed    time.Time                // when the last probe for another owner ended; a bind may have waited for it
	disturbed time.Time                // until when the host was, or is, stopped, slow or obstructed by its kernel
	off       bool                     // the machine has no power
	down      bool                     // the daemon shall not start
	retired   bool                     // an operator is replacing the host, so no fault restarts its daemon
	fenced    bool                     // it stays off until an operator repairs it, see [Profile.StaysOff]
	attended  int                      // so many operators keep it off
	ids       []string                 // the ids with which this host has joined
	changing  bool                     // an operator is changing the membership of this host
	reached   time.Time                // when a client's packet that came in here got to the holder
	heard     map[netip.Addr]time.Time // when the host got a datagram from each member's tunnel

	unreleased bool // the host has bound the address with fencing, and has neither recorded a release nor been fenced
	restarted  restartState
	paused     pauseRecord // by an operator
	resume     bool        // an operator shall resume the host after the round
	resumes    resumes
	frozen     time.Time // since when the daemon is known to know that the cluster is frozen
	pinned     *vipd     // the daemon that must not hand over because the cluster is frozen

	settings      config.Config                        // the configuration of the daemon, without the checks
	layout        atomic.Pointer[layout]               // the groups in the file; nil: those of settings and group
	portTaken     atomic.Bool                          // a reload fails to move the ports
	edited        atomic.Bool                          // the operator has added hooks.prepare to the file, or taken it out, and taken the holder check out
	edit          atomic.Pointer[func(*config.Config)] // what else the operator has changed in the file; nil: nothing
	neighbour     atomic.Pointer[netip.Addr]           // an address for which another machine answers
	refusesChange atomic.Bool                          // the kernel refuses a change of the addresses
	noDescriptors atomic.Bool                          // the daemon can open no connection
	unhealthy     atomic.Bool
	replica       atomic.Bool // the exclusive check fails
	renamed       atomic.Bool // the operator has renamed the exclusive check
	diskFull      atomic.Bool // for all groups; in a named group, only its log can't be created
	fillsAtChange atomic.Bool // the disk has no space for the next write of a change of members
	weightedFails atomic.Bool // the check with a weight fails

	lacksFencing atomic.Bool // the file has no fencing yet, see [Profile.FencesLater]

	onlyHooks  atomic.Pointer[[]string] // the file has hooks for these states in place of notify; nil: it has notify
	generation atomic.Int64             // how often another machine has taken this one's place

	offSegment atomic.Bool // a router separates the host from the network of the VIPs

	weightedFailed atomic.Bool // it has failed at some time

	byHand sync.Map // the names of the units and resources that an operator has started since vipd last did

	dog     dog
	roaming roaming
	boots   atomic.Int64 // how often the power was cut
	scripts scripts
	azure   daemon.Metadata // nil: the host ignores scheduled events

	rewire func(*vipd, *daemon.Config) // lets a test replace dependencies of the default group; may be nil
}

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
	node      *election.Node // of the session
	agent     *agent.Agent   // of the session
	operators control.Daemon // the API for operators

	truncated  atomic.Bool // the daemon has deleted the end of its log, and not replaced it yet
	diskFailed atomic.Bool // the daemon has written to a faulty disk
	diskClosed atomic.Bool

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
}

func newHost(w *world, i int) *host {
	name, address := fmt.Sprintf("vm%d", i+1), fmt.Sprintf("10.11.12.%d:7600", 4+i)
	h := &host{
		world: w, name: name, address: address,
		clock: clock{w.began, lease.Instant(w.random.upTo(1000 * time.Hour)), 1 + drift*(2*w.random.unit()-1)},
		disk:  &disk{random: w.random, data: newData()}, log: w.timeline.logger(name), settings: w.settings(name, address),
		heard: make(map[netip.Addr]time.Time), shell: make(chan struct{}, 1),
	}
	h.addWatchdog()
	return h
}

// boot starts the daemon, and restarts it whenever it ends by itself, until the daemon is killed.
func (h *host) boot() {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	if !h.mayBoot() {
		return
	}
	d := h.spawn()
	h.world.running.Go(func() { d.live() })
}

// mayBoot reports whether a daemon can start now. The caller holds world.mu.
func (h *host) mayBoot() bool {
	return h.daemon == nil && !h.world.over && !h.down && !h.retired && !h.fenced && h.attended == 0
}

// spawn makes a new process; the caller holds world.mu.
func (h *host) spawn() *vipd {
	p := &process{began: time.Now(), random: h.world.random, starved: h.world.profile.Starvation, killed: make(chan struct{})}
	d := &vipd{host: h, process: p, handle: h.disk.open(p), boot: fmt.Sprint("boot-", h.boots.Load())}
	d.dog = h.dog.Start()
	d.dog.Before = p.pass
	h.kernel.drift = make(chan struct{}, 1)
	h.daemon, h.off = d, false
	d.wasUnmet = h.world.pairing.setUnmet(h, true)
	h.forgetRestart()
	return d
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

// cutPower switches a host off with all its groups, whether or not its daemon runs.
func (h *host) cutPower(how string) {
	w := h.world
	if d := w.daemonOf(h); d != nil && d.kill(how, true) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timeline.add(h.name, "%s", how)
	h.losePower()
	h.dies(true)
}

// losePower clears the state of the kernel. The caller holds world.mu.
func (h *host) losePower() {
	h.boots.Add(1)
	h.off = true
	h.service = service{broken: h.service.broken}
	h.byHand.Clear()
	h.dog.PowerOff()
	h.units.stuck = false
	h.units.systemd.PowerOff()
	h.resources.agents.PowerOff()
	h.roaming.systemd.PowerOff()
	h.roaming.agents.PowerOff()
	h.note((*tenure).endService)
	h.note((*tenure).forgetFailure)
	h.kernel.set(h.clock.now(), 0)
	h.kernel.armed, h.kernel.bound, h.kernel.leased, h.kernel.relay = false, false, 0, nil
	h.world.vips.gateChanged(h)
}

// run runs the daemon until it ends, and returns its error.
func (d *vipd) run() error {
	cfg, w := d.config(d.host.file()), d.host.world
	cfg.Machine, cfg.Listener, cfg.Wire = d.host.machineID(), w.network.listen(d.host.address, d.process), trusttest.Plain{Now: time.Now}
	cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if d.host.noDescriptors.Load() {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.EMFILE}
		}
		conn, err := w.network.dial(ctx, d.process, d.host.address, address)
		if err == nil && w.pairing != nil {
			w.pairing.noteContact(d.host, w.at(netip.MustParseAddrPort(address).Addr()))
		}
		return conn, err
	}
	cfg.Store, cfg.Process, cfg.Record, cfg.Boot = d.openStore, &replacement{vipd: d}, d.record, d.boot
	cfg.Gateway = d.askGateway
	if cfg.Watchdog = d.dog; d.host.group != nil {
		cfg.Environment = d.environment
	}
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
	return daemon.Config{
		Settings: d.settings, Read: func() (*config.Config, error) { return h.file(), nil }, Fit: func(context.Context, *config.Config) error { return nil },
		Listen: h.listen, Owners: h.owners, JSON: new(atomic.Bool),
		Version: "simulated", Started: time.Now(), Left: d.left, Rehearsed: d.rehearsed, Log: log, Level: zap.NewAtomicLevel(), Events: recorder,
		Now: d.now, Platform: platform{calls{h, d.process}, d}, Disk: volume{d.handle, d}, Monitor: monitor,
		Scripts: scripts, Systemd: unitCalls{&h.units.systemd, d}, Azure: h.azure, Probers: new(control.Probers),
		LostSize: func(context.Context, netip.Addr, netip.Addr) (int, error) { return 0, nil },
		TryStore: func(context.Context, string) error { return nil },
		Agents:   agentCalls{&h.resources.agents, d},
		Serve:    d.serve, Notify: func(string) {},
		Observe: func(n *election.Node) (agent.Mover, agent.Holders) {
			o := observed{n.Mover, n.Holders, d}
			return o, o
		},
	}
}

// takenPort belongs to another program on every host.
var takenPort = netip.MustParseAddrPort("10.11.12.1:1")

// listen implements [daemon.Config].Listen.
func (h *host) listen(_ context.Context, next *config.Config) ([]health.Check, error) {
	if next.Probe.Listen != takenPort && !h.portTaken.Load() {
		return nil, nil
	}
	time.Sleep(100 * time.Millisecond)
	return nil, errors.New("address already in use")
}

// owners implements [daemon.Config].Owners.
func (h *host) owners(cfg vip.Config) ([]vip.Owner, error) {
	if a := h.neighbour.Load(); a != nil && slices.Contains(ips(cfg.Addresses), a.String()) {
		return []vip.Owner{{Addr: *a, Interface: "eth0"}}, nil
	}
	return nil, nil
}

// file returns what the configuration file of the host says now.
func (h *host) file() *config.Config {
	c := h.settings
	c.Checks, c.Services, c.Cloud = h.checks(), h.services(), h.cloud()
	if c.Node.Witness {
		c.VIP = vip.Config{}
	}
	if h.edited.Load() && c.Hooks.Prepare == nil {
		c.Hooks.Prepare = []string{"prepare"}
	} else if h.edited.Load() {
		c.Hooks.Prepare = nil
	}
	if h.machine().lacksFencing.Load() {
		c.Hooks.Fence = nil
	}
	if h.world.profile.VIPAfter && len(c.Services) > 0 {
		c.VIPAfter = h.unitNames()[0]
	}
	h.useStateHooks(&c)
	h.useAgent(&c)
	h.useWatchdog(&c)
	if l := h.layout.Load(); l != nil {
		l.applyTo(&c, h)
	} else if h.group != nil && !h.group.settings.Node.Witness {
		c.Groups = []*config.Config{h.group.file()}
	}
	if edit := h.edit.Load(); edit != nil {
		(*edit)(&c)
	}
	return &c
}

// serve makes the API for operators available until the daemon ends or is killed.
func (d *vipd) serve(ctx context.Context, operators control.Daemon) error {
	d.operators = operators
	d.ready.Store(true)
	select {
	case <-d.process.killed:
		return errDead
	case <-ctx.Done():
	}
	d.host.world.mu.Lock()
	defer d.host.world.mu.Unlock()
	d.stopping = true
	return nil
}

// checks returns the checks of the host. Where priorities differ there is a second check, with a
// weight. A witness has no checks.
func (h *host) checks() []health.Check {
	service := health.Check{
		Name: "service", Probe: health.Own{What: "the service"}, Interval: max(time.Second, h.world.detect/4),
		Timeout: 5 * time.Second, Fall: 1, Rise: 1,
	}
	shifting := service
	shifting.Name, shifting.Weight = "weighted", weighted
	if h.settings.Node.Witness {
		return nil
	}
	checks := []health.Check{service}
	if h.world.profile.Varied {
		checks = append(checks, shifting)
	}
	if h.world.profile.Exclusive {
		checks = append(checks, h.exclusiveCheck())
	}
	if h.world.profile.Monitored && !h.edited.Load() {
		checks = append(checks, h.world.holderCheck())
	}
	return checks
}

func (d *vipd) now() lease.Instant {
	now := d.host.clock.now()
	d.process.pass() // the daemon may use the reading late
	return now
}

// check runs in place of the checks' scripts.
func (d *vipd) check(ctx context.Context, c health.Check) error {
	d.process.pass()
	if own, ok := c.Probe.(health.Own); ok && c.Name == "cloud claim" {
		return own.Try(ctx)
	}
	if own, ofUnit := c.Probe.(health.Own); ofUnit && c.Holder {
		return d.checkUnit(ctx, own)
	}
	if c.Exclusive {
		return d.checkPrimary(ctx)
	}
	if c.Holder {
		return d.checkService(ctx)
	}
	if c.Weight == 0 && d.host.unhealthy.Load() || c.Weight != 0 && d.host.weightedFails.Load() {
		d.host.weightedFailed.CompareAndSwap(false, c.Weight != 0)
		return errors.New("exit status 1")
	}
	return ctx.Err()
}

func (h *host) isServing() bool {
	d := h.world.serving(true)
	return d != nil && d.host == h
}
