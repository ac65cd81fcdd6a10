package simulate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/daemon"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hooks"
)

// world is one run: the hosts, the network between them, and the invariants, which are checked at
// every change.
type world struct {
	profile  Profile
	detect   time.Duration
	began    time.Time
	random   *random // for everything but the schedule of faults
	timeline *timeline
	network  *network
	store    *storage
	provider *provider
	hosts    []*host
	running  sync.WaitGroup

	mu        sync.Mutex // no goroutine waits while it holds mu
	over      bool
	broken    []string    // the invariants that were violated
	overlap   bool        // two gates were open at once
	thawing   bool        // the lease may move again, although the cluster was frozen in this round
	handOvers []time.Time // when hosts handed over by their own decision, within the last second
	announced *host       // the host whose announcement the neighbours have heard last
	ledger    ledger
	totals    Totals
	slowest   time.Duration // the highest latency between two relays

	highestTerm uint64 // see checkTerm
	rival       bool   // a machine outside the cluster has the VIPs

	steadiness Steadiness

	groups []*world  // of the named groups
	group  *world    // the first of groups; nil if there is none
	vips   *vipTable // shared by all groups; nil unless the profile is Operated
	plan   layout    // what the operator wants in all files; used only by the goroutine that plays the rounds
}

// maxLatency is the highest one-way latency at which commands still work; they time out after a few
// seconds.
const maxLatency = 500 * time.Millisecond

func newWorld(seed uint64, p Profile) *world {
	w := &world{profile: p, began: time.Now(), random: newRandom(seed, 1), ledger: newLedger()}
	w.timeline = &timeline{began: w.began}
	w.detect = p.Detect
	if w.detect == 0 {
		w.detect = w.random.between(50*time.Millisecond, time.Minute).Round(time.Millisecond)
	}
	near := link{delay: 100 * time.Microsecond, jitter: 100 * time.Microsecond}
	if p.Far > 0 {
		near = link{jitter: min(time.Duration(p.Far*float64(w.detect)), maxLatency)}
	}
	near.loss = p.Loss
	w.store = &storage{world: w, objects: make(map[string]*object), cutOffHosts: make(map[*host]bool)}
	w.network, w.provider = newNetwork(w.random, near), newProvider(newRandom(seed, 42))
	for i := range p.Nodes {
		w.hosts = append(w.hosts, newHost(w, i))
		w.hosts[i].kernel.noExpiry = seed%2 == 0
	}
	if p.Varied {
		w.vary(newRandom(seed, 4))
	}
	if p.Groups {
		w.addWebGroup(newRandom(seed, 5))
	}
	if p.Operated {
		w.addOperatedGroups(newRandom(seed, 5))
	}
	return w
}

// tolerance is how long a process may act on a lease that has ended. That is twice the longest delay of
// a single goroutine, since a goroutine may be delayed twice.
func (w *world) tolerance() time.Duration { return 2*w.longestStall() + 10*time.Millisecond }

func (w *world) longestStall() time.Duration { return w.detect }

// fails records that an invariant was violated. The caller holds w.mu.
func (w *world) failLocked(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.timeline.add("INVARIANT", "%s", text)
	w.broken = append(w.broken, text)
}

// checkExit checks why a daemon or one of its groups has ended. Neither may end because it was about to open
// its gate against the rules. A daemon ends only when it is asked to, when it has left the cluster, for a
// fault of the disk that has the cluster's log, or as the only voter, which begins a new term that way.
func (w *world) checkExit(d *vipd, err error) {
	alone := d.node != nil && !d.process.dead.Load() && d.node.Status().Needed == 1
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(err, lease.ErrFault) {
		w.failLocked("%v", err)
	}
	h := d.host
	if h.parent != nil {
		w.checkGroupEnd(d, err)
		return
	}
	_, rehearsed := errors.AsType[*daemon.RehearsedError](err)
	asked := rehearsed || errors.Is(err, election.ErrLeft) || errors.Is(err, election.ErrDiverged) && h.restored || d.agent != nil && d.agent.State().Orders.Stopping
	if err != nil && !asked && !alone && !d.process.dead.Load() && !d.diskFailed.Load() {
		w.failLocked("%s: the daemon exits unasked: %v", h.name, err)
	}
}

// checkGates is called at every store that opens a gate or keeps a gate open. Nothing else opens a
// gate. So if two gates are ever open at once, this is true just after one of the stores. The
// caller has w.mu.
func (w *world) checkGates(h *host, opens bool) {
	if opens {
		w.timeline.add(h.name, "gate opens for %s", h.kernel.deadline.Sub(h.clock.now()))
		w.totals.Openings++
		h.kernel.opened = time.Now()
		if h.daemon != nil && h.settings.Grace > 0 && h.kernel.has(h.clock.now()) && h.daemon.script.up {
			w.totals.Regained++
		}
		w.checkOpen(h)
		w.checkNoRival(h)
	}
	var open []string
	for _, other := range w.hosts {
		if now := other.clock.now(); other.kernel.isOpen(now) {
			open = append(open, fmt.Sprintf("%s for another %s", other.name, other.kernel.deadline.Sub(now)))
		}
	}
	if len(open) > 1 && !w.overlap {
		w.overlap = true
		w.failLocked("two gates are open: %s", strings.Join(open, ", "))
	}
}

// checkBind is called whenever an address is bound or renewed. The caller holds w.mu.
func (w *world) checkBind(h *host, now lease.Instant) {
	closed := h.kernel.closedFor(now)
	if closed > h.grace()+w.tolerance() && time.Since(h.disturbed) > w.tolerance() && time.Since(h.probed) > w.tolerance() {
		w.failLocked("%s binds the address, and its gate has been closed for %s", h.name, closed)
	}
	if !h.kernel.has(now) {
		w.timeline.add(h.name, "binds the address")
	}
}

// hookBegins is called when a script starts.
func (w *world) hookBegins(d *vipd, e hooks.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.process.dead.Load() {
		return
	}
	h, s := d.host, &d.script
	w.timeline.add(h.name, "notify %s begins: %s", e.State, e.Reason)
	w.totals.Hooks++
	if s.running != "" {
		w.failLocked("%s: notify %s begins while %s runs", h.name, e.State, s.running)
	}
	s.running = e.State
	w.checkHookAfterRestart(d, e)
	switch e.State {
	case prepare:
		s.warm = true
	case fence:
		if e.OldHolder == h.name {
			w.failLocked("%s fences itself", h.name)
		}
		w.checkFence(h, e)
	default:
		w.roleBegins(d, e)
	}
}

// roleBegins is called when the notify script starts. The caller holds w.mu.
func (w *world) roleBegins(d *vipd, e hooks.Event) {
	h, s := d.host, &d.script
	switch {
	case s.detached:
	case w.profile.Units && e.Previous == string(agent.Master) && s.last != e.Previous: // the units did not start
	case e.State == s.last && !s.warm && (e.State != string(agent.Master) || e.Term < s.term):
		w.failLocked("%s: notify %s comes twice", h.name, e.State)
	case s.last == string(agent.Stop):
		w.failLocked("%s: notify %s comes after STOP", h.name, e.State)
	case e.Previous != s.last:
		w.failLocked("%s: notify %s is told of %q as the state before, it was %q", h.name, e.State, e.Previous, s.last)
	}
	if e.State == string(agent.Master) {
		s.term, s.since, s.failedSinceStart = e.Term, time.Now(), false
		w.checkPrimaryStarts(d)
		w.vips.serviceStarts(d)
		w.checkTerm(h, e)
		closed := h.kernel.closedFor(h.clock.now())
		probes := e.Previous == e.State && closed > 4*w.detect && closed <= h.grace()+w.tolerance() // a service that grace has kept learns the term first
		if closed > w.tolerance() && !probes && time.Since(h.disturbed) > w.tolerance() {
			w.failLocked("%s: notify MASTER, and the gate has been closed for %s", h.name, closed)
		}
	}
	s.up, s.warm, s.detached = false, false, false
}

func (w *world) hookEnds(d *vipd, e hooks.Event, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.process.dead.Load() {
		return
	}
	if d.script.running = ""; e.State != prepare && e.State != fence {
		d.script.last, d.script.up, d.script.failed = e.State, err == nil && e.State == string(agent.Master), err != nil
		d.script.failedSinceStart = d.script.failedSinceStart || err != nil
		if e.State != string(agent.Master) {
			w.vips.serviceStopped(d.host)
		}
		if err == nil {
			d.host.notified(agent.Role(e.State))
		}
	}
	if err != nil {
		w.timeline.add(d.host.name, "notify %s failed: %v", e.State, err)
	}
}

// inspect checks what changes without a call: addresses that should be gone, and what the members
// report.
func (w *world) inspect() {
	for _, g := range w.groups {
		g.inspect()
	}
	w.pollStatus()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		h.enters(packet{entry: h})
		w.trackPinned(h)
		w.inspectService(h)
		w.inspectResources(h)
		w.inspectUnits(h)
		if d := h.daemon; d != nil && d.ready.Load() {
			w.inspectRelease(d)
			w.inspectCleanup(d)
			w.inspectLastResort(d)
			w.inspectNeighbours(d)
		}
		now := h.clock.now()
		if !h.kernel.has(now) || h.daemon == nil || time.Since(h.disturbed) <= 2*time.Second+w.tolerance() {
			continue
		}
		closed, unarmed := h.kernel.closedFor(now), h.kernel.unarmedFor(now)
		if max(closed-h.grace(), unarmed) > 2*time.Second+w.tolerance() {
			w.failLocked("%s still has the address, and its gate has been closed for %s, away for %s", h.name, closed, unarmed)
			h.disturbed = time.Now() // report the failure only once
		}
	}
}

// pollStatus asks each member for its status. It does not wait for a member that does not answer.
func (w *world) pollStatus() {
	for _, d := range w.alive() {
		if d.asked.Swap(true) {
			continue
		}
		w.running.Go(func() {
			asked := time.Now()
			w.checkStatus(d, d.node.Status(), asked)
			w.checkProbe(d, "", d.session.Answering())
			d.asked.Store(false)
		})
	}
}

// checkStatus compares the status of a member with what is known. asked is when the status was requested.
// The status of a dead daemon does not count.
func (w *world) checkStatus(d *vipd, s cluster.Status, asked time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.process.dead.Load() {
		return
	}
	if !d.known {
		d.known = true
		w.timeline.add(d.host.name, "its id is %s", s.ID)
	}
	d.id = s.ID
	for _, problem := range w.ledger.compare(s, asked, d.host.kernel.isOpen(d.host.clock.now())) {
		w.failLocked("%s: %s", d.host.name, problem)
	}
}

// disturb records that a host can't be expected to act for the next d. The caller holds w.mu.
func (h *host) disturb(d time.Duration) {
	until := time.Now().Add(d)
	if !until.After(h.disturbed) {
		return
	}
	h.disturbed = until
	for _, g := range h.groups {
		g.world.mu.Lock()
		g.disturbed = until
		g.world.mu.Unlock()
	}
}

// alive returns the daemons that can be asked.
func (w *world) alive() []*vipd {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.aliveLocked()
}

func (w *world) aliveLocked() []*vipd {
	var ds []*vipd
	for _, h := range w.hosts {
		if d := h.daemon; d != nil && d.ready.Load() && d.process.stopped.Load() == nil {
			ds = append(ds, d)
		}
	}
	return ds
}

// serving returns the daemon whose host serves: the gate is open, the address bound, and the MASTER
// hook has succeeded. If service is false, an open gate is enough.
func (w *world) serving(service bool) *vipd {
	w.mu.Lock()
	defer w.mu.Unlock()
	ds := w.aliveLocked()
	i := slices.IndexFunc(ds, func(d *vipd) bool {
		now := d.host.clock.now()
		return d.host.kernel.isOpen(now) && (!service || d.host.kernel.has(now) && d.script.up && d.script.running == "")
	})
	if i < 0 {
		return nil
	}
	return ds[i]
}

// stop kills all daemons and waits for all goroutines.
func (w *world) stop() {
	w.mu.Lock()
	w.over = true
	w.mu.Unlock()
	for _, g := range w.groups {
		g.mu.Lock()
		g.over = true
		g.mu.Unlock()
	}
	for _, h := range w.hosts {
		h.heal()
		if d := w.daemonOf(h); d != nil {
			d.kill("the run is over", true)
		}
	}
	w.running.Wait()
	for _, g := range w.groups {
		g.running.Wait()
	}
}

func (w *world) daemonOf(h *host) *vipd {
	w.mu.Lock()
	defer w.mu.Unlock()
	return h.daemon
}
