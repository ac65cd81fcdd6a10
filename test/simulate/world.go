package simulate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/daemon"
)

// world is one run: the hosts, the network between them, and the invariants, which are checked at
// every change.
type world struct {
	seed     uint64
	profile  Profile
	detect   time.Duration
	began    time.Time
	random   *random // for everything but the schedule of faults
	timeline *timeline
	tally    *tally   // shared by all groups
	census   *census  // shared by all groups
	pairing  *pairing // shared by all groups; nil unless the profile has a pair
	network  *network
	store    *storage
	provider *provider
	hosts    []*host
	running  sync.WaitGroup

	mu        sync.Mutex // no goroutine waits while it holds mu
	over      bool
	broken    []string // the invariants that were violated
	overlap   bool     // two gates were open at once
	doubled   bool     // they were so in the last split of a pair
	halt      halt
	harm      harm
	clients   clients
	thawing   bool        // the lease may move again, although the cluster was frozen in this round
	handOvers []time.Time // when hosts handed over by their own decision, within the last second
	announced *host       // the host whose announcement the neighbours have heard last
	ledger    ledger
	totals    Totals
	slowest   time.Duration // the highest latency between two relays

	highestTerm uint64 // see checkTerm
	recordTerm  uint64 // the same without exemptions, since the last procedure of a pair began
	restored    bool   // a host has been restored from a backup
	rolledBack  bool   // see [world.forget]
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
	w := &world{seed: seed, profile: p, began: time.Now(), random: newRandom(seed, 1), ledger: newLedger(), tally: newTally(), census: newCensus()}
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
		w.hosts[i].lacksFencing.Store(p.FencesLater)
	}
	w.census.unfenced = p.FencesLater
	if p.Varied {
		w.vary(newRandom(seed, 4))
	}
	if p.Pair != "" {
		w.pairing = newPairing(p.Pair)
	}
	if p.Optional {
		w.varyPair(newRandom(seed, 4))
	}
	if p.Groups {
		w.addWebGroup(newRandom(seed, 5))
	}
	if p.Groups && p.Spread {
		w.spreadAll()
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

// checkExit checks why a daemon or one of its groups has ended. Neither may end because it was about to open
// its gate against the rules. A daemon ends only when it is asked to, when it has left the cluster, if its
// disk fails before it has started, or as the only voter, which begins a new term that way.
func (w *world) checkExit(d *vipd, err error) {
	alone := d.node != nil && !d.process.dead.Load() && d.node.Status().Needed == 1
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(err, lease.ErrFault) {
		w.judgeLocked(invNoUnaskedExit, false).orFail("%v", err)
	}
	h := d.host
	if h.parent != nil {
		w.checkGroupEnd(d, err)
		return
	}
	_, rehearsed := errors.AsType[*daemon.RehearsedError](err)
	asked := rehearsed || errors.Is(err, election.ErrLeft) || d.agent != nil && d.agent.State().Orders.Stopping
	if !d.process.dead.Load() {
		w.judgeLocked(invNoUnaskedExit, err == nil || asked).unless(exOnlyVoter, alone).
			unless(exFailedDisk, d.diskFailed.Load() && (d.session == nil || d.leaving.Load())).
			unless(exDiverged, errors.Is(err, restore.ErrDiverged) && (w.restored || w.pairing != nil)).
			unless(exStuckAtLeave, d.leaving.Load() && errors.Is(err, errKernel)).
			orFail("%s: the daemon exits unasked: %v", h.name, err)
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
		h.note((*tenure).hold)
		h.noteAddresses()
		if h.daemon != nil && h.settings.Grace > 0 && h.kernel.has(h.clock.now()) && h.daemon.script.up {
			w.totals.Regained++
		}
		w.checkOpen(h)
		w.checkNoRival(h)
	}
	if !opens && !slices.ContainsFunc(w.hosts, func(o *host) bool { return o != h && o.kernel.isOpen(o.clock.now()) }) || w.overlap {
		return
	}
	var open []string
	for _, other := range w.hosts {
		if now := other.clock.now(); other.kernel.isOpen(now) {
			open = append(open, fmt.Sprintf("%s for another %s", other.name, other.kernel.deadline.Sub(now)))
		}
	}
	// No probe can tell that a host leads a group in which it has no VIP, and such a host answers no client.
	if len(open) > 1 && w.vips != nil && slices.ContainsFunc(w.hosts, func(h *host) bool { return len(h.kernel.gated) == 0 }) {
		w.pairing.noteSplit()
	}
	w.doubled = w.doubled || len(open) > 1
	w.overlap = w.judgeLocked(invOneGate, len(open) <= 1).unless(exSplitPair, w.pairing.isSplit()).
		orFail("two gates are open: %s", strings.Join(open, ", "))
}

// checkBind is called whenever an address is bound or renewed. The caller holds w.mu.
func (w *world) checkBind(h *host, now lease.Instant) {
	closed := h.kernel.closedFor(now)
	w.judgeLocked(invBindNeedsLease, closed <= h.grace()+w.tolerance()).unlessStalled(h).unless(exProbing, time.Since(h.probed) <= w.tolerance()).
		orFail("%s binds the address, and its gate has been closed for %s", h.name, closed)
	h.kernel.mustUnbind = true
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
	w.judgeLocked(invHooksSerial, s.running == "").orFail("%s: notify %s begins while %s runs", h.name, e.State, s.running)
	s.running = e.State
	w.checkHookAfterRestart(d, e)
	switch e.State {
	case prepare:
		s.warm = true
	case fence:
		w.judgeLocked(invNoSelfFence, e.OldHolder != h.name).orFail("%s fences itself", h.name)
	default:
		w.roleBegins(d, e)
	}
}

// roleBegins is called when the notify script starts. The caller holds w.mu.
func (w *world) roleBegins(d *vipd, e hooks.Event) {
	h, s := d.host, &d.script
	problem, afterUnits := "", false
	switch {
	case s.last == string(agent.Stop):
		problem = "comes after STOP"
	case e.Previous != s.last:
		problem = fmt.Sprintf("is told of %q as the state before, it was %q", e.Previous, s.last)
	case e.State == s.last && !s.warm && (e.State != string(agent.Master) && !s.failed || e.State == string(agent.Master) && e.Term < s.term):
		problem = "comes twice"
		afterUnits = w.profile.Units && e.State != string(agent.Master) && d.agent.State().Hook.Previous == agent.Master
	}
	w.judgeLocked(invHooksFollow, problem == "").unless(exHooksDetached, s.detached).unless(exUnitsFailedFirst, afterUnits).
		orFail("%s: notify %s %s", h.name, e.State, problem)
	if e.State == string(agent.Master) {
		s.term, s.since = e.Term, time.Now()
		w.checkPrimaryStarts(d)
		w.checkNotRequested(h)
		w.checkServiceStart(d)
		w.checkTerm(h, e)
		closed := h.kernel.closedFor(h.clock.now())
		probes := e.Previous == e.State && closed > 4*w.detect && closed <= h.grace()+w.tolerance()
		w.judgeLocked(invMasterNeedsLease, closed <= w.tolerance()).unless(exGraceLearnsTerm, probes).unlessStalled(h).
			orFail("%s: notify MASTER, and the gate has been closed for %s", h.name, closed)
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
		if e.State != string(agent.Master) {
			d.noteStopHook(err)
		} else {
			d.host.note(func(t *tenure) { t.hasCrashed = err != nil })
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
	isDefault := w.hosts[0].parent == nil
	if isDefault {
		w.inspectReports()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if isDefault {
		w.inspectContacts()
		w.inspectSplit()
	}
	w.inspectVerdicts()
	w.inspectClients()
	for _, h := range w.hosts {
		h.enters(packet{entry: h})
		w.trackPinned(h)
		w.inspectService(h)
		w.inspectTenure(h)
		w.inspectUnits(h)
		if d := h.daemon; d != nil && d.ready.Load() {
			w.inspectRelease(d)
			w.inspectCleanup(d)
			w.inspectLapse(d)
			w.inspectRetries(d)
			w.inspectLastResort(d)
			w.inspectNeighbours(d)
			w.inspectRestart(h)
		}
		w.inspectAddress(h)
	}
}

// inspectAddress checks that a host removes the address soon after its lease has ended. The caller holds w.mu.
func (w *world) inspectAddress(h *host) {
	k, now, limit := &h.kernel, h.clock.now(), 2*time.Second+w.tolerance()
	closed, unarmed := k.closedFor(now), k.unarmedFor(now)
	if k.mustUnbind && h.daemon != nil && min(max(closed-h.grace(), unarmed), time.Since(h.disturbed)) > limit {
		k.mustUnbind = false
		w.judgeLocked(invAddressRemoved, !k.has(now)).orFail("%s still has the address, and its gate has been closed for %s, away for %s", h.name, closed, unarmed)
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
	d.id, d.member = s.ID, s.Member
	d.notePausedHolder(s)
	if len(s.History) > 0 {
		changes := w.ledger.compareHistory(s.History)
		w.ledger.noteShown(d.host, s.History)
		w.judgeLocked(invHistoryStays, changes == "").unless(exRolledBack, w.rolledBack).orFail("%s: %s", d.host.name, changes)
	}
	if s.Lease.Held && d.host.kernel.isOpen(d.host.clock.now()) { // other members may be behind
		changes := w.ledger.compareMembers(s.Members, asked)
		w.judgeLocked(invMembersStay, changes == "").orFail("%s: %s", d.host.name, changes)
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
		return d.host.kernel.isOpen(now) && (!service || d.host.kernel.has(now) && d.script.up && (d.script.running == "" || d.script.running == fence))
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
