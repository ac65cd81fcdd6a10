package simulate

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/wait"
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
	notReady      atomic.Bool // see readyCheck
	renamed       atomic.Bool // the operator has renamed the exclusive check
	diskFull      atomic.Bool // for all groups; in a named group, only its log can't be created
	staysFailed   atomic.Bool // a named group does not start
	fillsAtChange atomic.Bool // the disk has no space for the next write of a change of members
	weightedFails atomic.Bool // the check with a weight fails
	weighs        atomic.Bool // the file has that check although the profile is not Varied

	lacksFencing atomic.Bool // the file has no fencing yet, see [Profile.FencesLater]

	onlyHooks  atomic.Pointer[[]string] // the file has hooks for these states in place of notify; nil: it has notify
	generation atomic.Int64             // how often another machine has taken this one's place
	losses     atomic.Int64             // how often it was destroyed before a `vipd recover`, less the confirmations of that

	offSegment    atomic.Bool    // a router separates the host from the network of the VIPs
	intents       wait.Broadcast // of the peer
	offers        sync.Map       // the last [offer] for each VIP
	notifications atomic.Int64   // calls of the notify script that have succeeded

	weightedFailed atomic.Bool // it has failed at some time

	byHand sync.Map // the names of the units and resources that an operator has started since vipd last did

	dog     dog
	roaming roaming
	boots   atomic.Int64 // how often the power was cut
	scripts scripts
	azure   daemon.Metadata // nil: the host ignores scheduled events

	rewire func(*vipd, *daemon.Config) // lets a test replace dependencies of the default group; may be nil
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

// takenPort belongs to another program on every host.
var takenPort = netip.MustParseAddrPort("10.11.12.1:1")

// listen implements [daemon.Ports].Reopen.
func (h *host) listen(_ context.Context, next *config.Config) ([]health.Check, error) {
	if next.Probe.Listen != takenPort && !h.portTaken.Load() {
		return nil, nil
	}
	time.Sleep(100 * time.Millisecond)
	return nil, errors.New("address already in use")
}

// owners implements [daemon.Network].Owners.
func (h *host) owners(cfg vip.Config) ([]vip.Owner, error) {
	if a := h.neighbour.Load(); a != nil && slices.Contains(ips(cfg.Addresses), a.String()) {
		return []vip.Owner{{Addr: *a, Interface: "eth0"}}, nil
	}
	return nil, nil
}

func (h *host) isServing() bool {
	d := h.world.serving(true)
	return d != nil && d.host == h
}
