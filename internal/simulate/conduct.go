package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

// The invariants in this file depend on both the agent and the election. So they concern
// the effects of both on the world outside: gate, address, scripts, and the call by which a holder
// hands over.

// observed is the election as the agent of one daemon sees it.
type observed struct {
	*election.Mover
	*election.Holders
	vipd *vipd
}

// HandOver checks that the host has released the address before the lease is given up.
func (o observed) HandOver(ctx context.Context, to cluster.Member, term uint64) error {
	o.vipd.host.world.handsOver(o.vipd)
	if m := o.vipd.agent.State().Move; m.Stage != agent.Staying && m.Cause == cluster.ByItself && m.Request == 0 {
		o.vipd.host.world.letsGo(o.vipd.host)
	}
	return o.Mover.HandOver(ctx, to, term)
}

func (w *world) handsOver(d *vipd) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if h := d.host; !d.process.dead.Load() && h.kernel.has(h.clock.now()) {
		w.fails("%s hands over, and has the address", h.name)
	}
}

// letsGo is called when a host hands over by its own decision. Checks run once a second at most, so
// no host has reason to do so more often. Unhealthy hosts must not pass the lead around with an
// election each time.
func (w *world) letsGo(h *host) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gone = append(slices.DeleteFunc(w.gone, func(at time.Time) bool { return time.Since(at) > time.Second }), time.Now())
	most := 2 * len(w.hosts)
	if w.profile.Stored { // a host that can't hold is elected whenever the other is silent, and hands over when it is back
		most = max(most, int(time.Second/(2*w.detect)))
	}
	if len(w.gone) > most {
		w.fails("%s makes way, and that was the %dth time in a second that a host did; %d are enough", h.name, len(w.gone), most)
		w.gone = nil // report the failure only once
	}
}

// Released checks that the host has released everything before the host says so.
func (o observed) Released(term uint64) error {
	o.vipd.host.world.releases(o.vipd)
	return o.Holders.Released(term)
}

// releases is called when a holder is about to record that it has released everything: after the
// record nobody needs to fence the holder. (If the record fails, a later holder fences this host
// without need.)
func (w *world) releases(d *vipd) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.process.dead.Load() {
		return
	}
	h := d.host
	if h.kernel.has(h.clock.now()) || !d.script.down() {
		w.fails("%s says that it has let go, and has not", h.name)
	}
	h.owed = false
}

// probed checks the answer to a load balancer, now or while a script runs. Load balancers may be
// told to use a host only while its gate is open, and never while a script stops the service.
func (w *world) probed(d *vipd, script string, use bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := d.host
	if !use || d.process.dead.Load() {
		return
	}
	if r := agent.Role(script); r == agent.Backup || r == agent.Fault || r == agent.Stop {
		w.fails("%s: notify %s stops the service, and load balancers are told to use this host", h.name, script)
	}
	if closed := h.kernel.closedFor(h.clock.now()); closed > w.tolerance() && time.Since(h.disturbed) > w.tolerance() {
		w.fails("%s: load balancers are told to use this host, and its gate has been closed for %s", h.name, closed)
	}
}

// hearing is how long an undisturbed agent may take to act on an event.
func (w *world) hearing() time.Duration { return w.detect/10 + 10*time.Millisecond }

// opensFor checks whether the host h may open its gate. The caller holds w.mu.
func (w *world) opensFor(h *host) {
	h.kept = nil
	if h.settings.Node.Witness {
		w.fails("%s is a witness, and opens its gate", h.name)
	}
	if h.clock.now() < h.kernel.leased {
		return // under the lease that the host has already
	}
	if h.paused.term != 0 && h.daemon.agent.State().Lease.Held && h.daemon.agent.State().Lease.Term == h.paused.term {
		return // the same, but the gate has waited for a grant
	}
	if p := h.paused; p.by != nil && p.by == h.disk.contents() && time.Since(p.since) > w.hearing() && time.Since(h.disturbed) > w.tolerance() {
		w.fails("%s begins a lease, and has been paused for %s", h.name, time.Since(p.since))
	}
}

// pausing says that a host was told not to hold, and has recorded the pause on a disk.
type pausing struct {
	by    *data // the disk that has recorded it; nil: the host was not paused
	since time.Time
	term  uint64 // of the lease that the host had then; 0 if none
}

// bindsFor checks whether the host h may bind the address, and records that h has bound it. From then
// on the next host that binds the address must fence h first, unless h releases it cleanly. A delayed
// goroutine that binds behind a closed gate does not count. The caller holds w.mu.
func (w *world) bindsFor(h *host, now lease.Instant) {
	if h.settings.Node.Witness {
		w.fails("%s is a witness, and binds the address", h.name)
	}
	if len(h.settings.Hooks.Fence) == 0 || h.world.vips != nil && !h.daemon.settings.Load().Hooks.Notifies() { // a default group that is not in the file
		return
	}
	h.owed = true
	if !h.kernel.isOpen(now) || time.Since(h.disturbed) <= w.tolerance() {
		return
	}
	for _, other := range w.hosts {
		if other != h && other.owed {
			w.fails("%s binds the address, and %s, which had it, has neither let go in order nor been fenced", h.name, other.name)
			other.owed = false // report the failure only once
		}
	}
}

// closesFor is called when a host gives up a lease that would run on. In a frozen cluster the lease
// must stay where it is. The caller holds w.mu.
func (w *world) closesFor(h *host) {
	d := h.kept
	if h.kept = nil; d == nil || d != h.daemon || w.thawing || d.stopping || !h.kernel.armed || time.Since(h.disturbed) <= w.tolerance() {
		return
	}
	w.fails("%s gives up its lease, and the cluster is frozen", h.name)
}

// keep records which host must keep its lease because the cluster is frozen. That is a host that
// serves, that has known of the freeze long enough to act, that nothing disturbs, and that had not
// begun a hand-over before. The caller holds w.mu.
func (w *world) keep(h *host) {
	d, now := h.daemon, h.clock.now()
	if d == nil || !d.ready.Load() || d.node.Frozen() == nil {
		h.frozen, h.kept = time.Time{}, nil
		return
	}
	if h.frozen.IsZero() {
		h.frozen = time.Now()
	}
	serves := h.kernel.isOpen(now) && h.kernel.has(now) && d.script.up && d.script.since.After(h.kernel.opened)
	switch {
	case w.thawing, d.stopping, !h.kernel.armed, time.Since(h.disturbed) <= w.tolerance():
		h.kept = nil
	case h.kept == nil && serves && time.Since(h.frozen) > w.hearing() && d.settled():
		h.kept = d
	}
}

// settled reports whether the agent neither hands over nor is about to. An unhealthy host that
// releases the addresses when no host is healthy never counts as settled, nor does a host that stops.
func (d *vipd) settled() bool {
	s := d.agent.State()
	return s.Move.Stage == agent.Staying && s.Search.Request == nil && !s.Orders.Stopping && (s.Health.Healthy || !s.Policy.Release)
}
