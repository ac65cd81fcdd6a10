package simulate

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/holders"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/agent"
)

// The invariants in this file depend on both the agent and the election. So they concern
// the effects of both on the world outside: gate, address, scripts, and the call by which a holder
// hands over.

// observed is the election as the agent of one daemon sees it.
type observed struct {
	*switchover.Mover
	*holders.History
	vipd *vipd
}

// HandOver checks that the host has released the address before the lease is given up.
func (o observed) HandOver(ctx context.Context, to cluster.Member, term uint64) error {
	o.vipd.host.world.checkHandOver(o.vipd)
	if m := o.vipd.agent.State().Move; m.Stage != agent.Staying && m.Cause == cluster.ByItself && m.Request == 0 {
		o.vipd.host.world.checkHandOverRate(o.vipd.host)
	}
	return o.Mover.HandOver(ctx, to, term)
}

func (w *world) checkHandOver(d *vipd) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.process.dead.Load() {
		return
	}
	h := d.host
	bound := h.kernel.has(h.clock.now())
	if bound || !h.kernel.opened.IsZero() {
		w.judgeLocked(invUnboundFirst, !bound).unless(exStuckAddress, bound && !d.keepsAddress()).orFail("%s hands over, and has the address", h.name)
	}
	if bound && h.kernel.stuck {
		w.upheld(invStuckAddress)
	}
	h.noteHandOver(d)
	w.checkServiceAtHandOver(d)
}

// keepsAddress reports whether the host has the address although it could remove it, or although neither a gate
// nor the end of its lifetime is known to silence it. The caller holds world.mu.
func (d *vipd) keepsAddress() bool {
	k, now := &d.host.kernel, d.host.clock.now()
	exposed := k.unarmedFor(now) > d.host.world.tolerance()+3*time.Second && now < k.validUntil
	return k.has(now) && (!k.stuck || exposed)
}

// inspectCleanup checks that a leader which can't remove the address hands over all the same. The caller holds w.mu.
func (w *world) inspectCleanup(d *vipd) {
	s := d.agent.State()
	if stuck := s.Move.Stage == agent.Unbinding && s.Addresses.UnbindErr != "" && s.Gate.Armed; stuck && !d.process.dead.Load() {
		w.judgeLocked(invStuckAddress, false).orFail("%s has an armed gate, and its switchover waits for: %s", d.host.name, s.Addresses.UnbindErr)
	}
}

// checkHandOverRate is called when a host hands over by its own decision. Checks run once a second at most, so
// no host has reason to do so more often. Unhealthy hosts must not pass the lead around with an
// election each time.
func (w *world) checkHandOverRate(h *host) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handOvers = append(slices.DeleteFunc(w.handOvers, func(at time.Time) bool { return time.Since(at) > time.Second }), time.Now())
	most := 2 * len(w.hosts)
	few, oneForEachSilence := len(w.handOvers) <= most, len(w.handOvers) <= int(time.Second/(2*w.detect))
	if w.judgeLocked(invFewHandOvers, few).unless(exStoreElects, !few && w.profile.Stored && oneForEachSilence).
		orFail("%s makes way, and that was the %dth time in a second that a host did; %d are enough", h.name, len(w.handOvers), most) {
		w.handOvers = nil // report the failure only once
	}
}

// Released checks that the host has released everything before the host says so.
func (o observed) Released(term uint64) error {
	o.vipd.host.world.checkRelease(o.vipd)
	return o.History.Released(term)
}

// checkRelease is called when a holder is about to record that it has released everything: after the
// record nobody needs to fence the holder. (If the record fails, a later holder fences this host
// without need.)
func (w *world) checkRelease(d *vipd) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.process.dead.Load() {
		return
	}
	h := d.host
	bound, down := h.kernel.has(h.clock.now()), d.script.down()
	silent := !d.keepsAddress()
	w.judgeLocked(invReleaseIsTrue, !bound && down).unless(exStuckAddress, bound && silent && down).
		unless(exStoppedByHand, silent && !down && d.script.byHand.After(d.script.since)).
		orFail("%s says that it has let go, and has not", h.name)
	if w.profile.Units {
		item := h.runningItem()
		w.judgeLocked(invReleaseOfUnits, item == "").unless(exUnitsTouched, h.units.justTouched() && h.unitRuns() == "").
			unless(exStartedByHand, h.units.unmanaged && h.isStartedByHand(strings.Split(item, ":")[0])).
			orFail("%s says that it has stopped the service, and %s runs", h.name, item)
	}
	h.unreleased = false
}

// checkProbe checks the answer to a load balancer, now or while a script runs. Load balancers may be
// told to use a host only while its gate is open, and never while a script stops the service.
func (w *world) checkProbe(d *vipd, script string, use bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := d.host
	if d.process.dead.Load() {
		return
	}
	if r := agent.Role(script); r == agent.Backup || r == agent.Fault || r == agent.Stop {
		w.judgeLocked(invProbeStopsFirst, !use).orFail("%s: notify %s stops the service, and load balancers are told to use this host", h.name, script)
	}
	if closed := h.kernel.closedFor(h.clock.now()); use {
		w.judgeLocked(invProbeNeedsGate, closed <= w.tolerance()).unlessStalled(h).
			orFail("%s: load balancers are told to use this host, and its gate has been closed for %s", h.name, closed)
	}
}

// reactionTime is how long an undisturbed agent may take to act on an event.
func (w *world) reactionTime() time.Duration { return w.detect/10 + 10*time.Millisecond }

// checkOpen checks whether the host h may open its gate. The caller holds w.mu.
func (w *world) checkOpen(h *host) {
	h.pinned = nil
	if slices.ContainsFunc(w.hosts, func(o *host) bool { return o.settings.Node.Witness }) {
		w.judgeLocked(invWitnessIdle, !h.settings.Node.Witness).orFail("%s is a witness, and opens its gate", h.name)
	}
	if h.clock.now() < h.kernel.leased {
		return // under the lease that the host has already
	}
	if slices.ContainsFunc(w.hosts, (*host).isPaused) {
		w.judgeLocked(invPausedIdle, !h.isPaused() || h.paused.holder == h.daemon).unlessStalled(h).
			orFail("%s begins a lease, and has been paused for %s", h.name, time.Since(h.paused.since))
	}
	h.paused.holder = h.daemon
}

// notePausedHolder follows whether d is the last holder that it knows of. The caller holds w.mu.
func (d *vipd) notePausedHolder(s cluster.Status) {
	if p := &d.host.paused; s.Lease.Held {
		p.holder = d
	} else if s.History.Last().Term > s.Lease.Term && !d.host.kernel.isOpen(d.host.clock.now()) {
		p.holder = nil
	}
}

// isPaused reports whether the host has had time to act on a pause. The caller holds world.mu.
func (h *host) isPaused() bool {
	p := h.paused
	return p.by != nil && p.by == h.disk.contents() && time.Since(p.since) > h.world.reactionTime()
}

// pauseRecord says that a host was told not to hold, and has recorded the pause on a disk.
type pauseRecord struct {
	by     *data // the disk that has recorded it; nil: the host was not paused
	since  time.Time
	holder *vipd // has had the lease since, and knows of no later holder; else nil
}

// checkFenced checks whether the host h may bind the address. The caller holds w.mu.
func (w *world) checkFenced(h *host, now lease.Instant) {
	if h.settings.Node.Witness {
		w.judgeLocked(invWitnessIdle, false).orFail("%s is a witness, and binds the address", h.name)
	}
	if !h.kernel.has(now) {
		w.checkPlaceAtBind(h)
	}
	if !h.fences() || len(h.kernel.gated) == 0 && w.vips != nil {
		return
	}
	h.unreleased, h.daemon.bound = true, true
	if h.kernel.has(now) {
		return
	}
	for _, other := range w.hosts {
		if t := other.tenure(); other != h && t.starter != nil {
			w.judgeLocked(invFencedBeforeBind, !t.service).unless(exFenceProceeds, h.settings.FenceProceeds).
				unless(exBehindClosedGate, !h.kernel.isOpen(now)).
				orFail("%s binds the address, and %s has neither stopped its service nor been fenced", h.name, other.name)
		}
	}
}

// checkClose is called when a host gives up a lease that would run on. In a frozen cluster the lease
// must stay where it is. The caller holds w.mu.
func (w *world) checkClose(h *host) {
	d := h.pinned
	if h.pinned = nil; d == nil || d != h.daemon || w.thawing || d.stopping || !h.kernel.armed {
		return
	}
	if h.parent != nil && d.agent.State().Orders.Stopping {
		return // only the default group knows that the daemon was told to stop
	}
	w.judgeLocked(invFrozenStays, false).unlessStalled(h).unless(exExclusiveCheck, d.agent != nil && d.agent.State().Health.Excluded != "").
		unless(exSplitPair, w.pairing.isSplit()). // the loser must yield
		unless(exRolledBack, w.rolledBack).orFail("%s gives up its lease, and the cluster is frozen", h.name)
}

// trackPinned records which host must keep its lease because the cluster is frozen. That is a host that
// serves, that has known of the freeze long enough to act, that nothing disturbs, and that had not
// begun a hand-over before. The caller holds w.mu.
func (w *world) trackPinned(h *host) {
	d, now := h.daemon, h.clock.now()
	if d == nil || !d.ready.Load() || d.node.Orders.Frozen() == nil {
		if h.pinned != nil && h.pinned == d {
			w.upheld(invFrozenStays)
		}
		h.frozen, h.pinned = time.Time{}, nil
		return
	}
	if h.frozen.IsZero() {
		h.frozen = time.Now()
	}
	serves := h.kernel.isOpen(now) && h.kernel.has(now) && d.script.up && d.script.since.After(h.kernel.opened)
	switch {
	case w.thawing && h.pinned != nil:
		w.upheld(invFrozenStays)
		h.pinned = nil
	case w.thawing, d.stopping, !h.kernel.armed, h.isStalled():
		h.pinned = nil
	case d.agent.State().Health.Excluded != "": // even if the check passes again, a host that has released needs a new term
		h.pinned = nil
	case h.pinned == nil && serves && time.Since(h.frozen) > w.reactionTime() && d.settled():
		h.pinned = d
	}
}

// settled reports whether the agent neither hands over nor is about to. An unhealthy host that
// releases the addresses when no host is healthy never counts as settled, nor does a host that stops.
func (d *vipd) settled() bool {
	s := d.agent.State()
	return s.Move.Stage == agent.Staying && s.Search.Request == nil && !s.Orders.Stopping && (s.Health.Healthy || !s.Policy.Release)
}
