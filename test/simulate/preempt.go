package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/config"
)

// preemptTimeout is the longest time until the best host has preempted, once nothing holds the host
// back. The host asks the leader, is refused, and asks again after 10 s (preemptRetryInterval in package
// agent). Each time the service is prepared on one host and stopped on the other.
const preemptTimeout = 2 * (10*time.Second + 2*hookTimeout)

// maxPreemptWait is how many detect times a run waits for a host that may not preempt yet. Simulated
// time costs by the heartbeat.
const maxPreemptWait = 20

// awaitBest checks that the host with the highest priority holds when all is healthy, if this host
// preempts.
func (w *world) awaitBest() {
	best := w.best()
	if best == nil || !best.file().Preempt {
		return
	}
	bound := w.preemptBound(best)
	for free, waited := time.Now(), false; !w.failed(); time.Sleep(w.detect / 10) {
		d := w.serving(true)
		if d != nil && d.host == best {
			if waited { // otherwise it may have won an election
				w.upheld(invBestHolds)
			}
			return
		}
		waited = true
		if b := w.daemonOf(best); b != nil && b.ready.Load() && b.agent.State().Risks.ServiceFailed {
			w.resume(best) // its service is repaired, and only an operator can say so
			free = time.Now()
		}
		back := w.waitsUntil(best)
		if time.Until(back) > maxPreemptWait*w.detect {
			return
		}
		if !back.IsZero() {
			free = back
		}
		if rejoinAll(w) {
			free = time.Now()
		}
		if time.Since(free) > bound {
			w.judge(invBestHolds, false).unless(exSlowLink, !w.isNear()).
				orFail("%s is the best host and preempts, and %s holds after %s", best.name, name(d), bound)
			return
		}
	}
}

// promoteStandby makes a standby the best host by a reload, and checks that it preempts. After many faults the host that
// was the best from the start is mostly in a hold-down, or holds already.
func (w *world) promoteStandby() {
	holder, highest := w.serving(true), 0
	var standby *vipd
	for _, h := range w.hosts {
		highest = max(highest, h.priority())
		if d := h.session(); d != nil && d != holder && !h.settings.Node.Witness && w.waitsUntil(h).IsZero() {
			standby = d
		}
	}
	if holder == nil || standby == nil || w.failed() {
		return
	}
	standby.host.edit.Store(new(func(c *config.Config) { c.Node.Priority, c.Preempt = highest+10, true }))
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	w.timeline.add(standby.host.name, "operator: raises its priority, and reloads: %s", orDone(standby.reload(ctx)))
	w.awaitBest()
}

// priority returns the priority in the host's file, with the weight of a failing check.
func (h *host) priority() int {
	return cluster.Priority(h.file().Node.Priority, []cluster.Check{{Weight: weighted, Healthy: !h.weightedFails.Load()}})
}

// outranks reports whether h may take the VIP from holder.
func (h *host) outranks(holder *host) bool {
	return h.file().Preempt && h.priority() > holder.priority()
}

// preemptBound is how long h may take to preempt.
func (w *world) preemptBound(h *host) time.Duration {
	return preemptTimeout + h.settings.PreemptDelay + 2*h.settings.DrainTime + boundDetects*w.detect + boundConstant
}

// awaitRelief makes the holder's weighted check fail. If a healthy host then outranks the holder and preempts, the VIP
// must move, however often that host has flapped before.
func (w *world) awaitRelief() {
	d := w.serving(true)
	if d == nil || w.failed() {
		return
	}
	holder := d.host
	w.timeline.add(holder.name, "its weighted check fails, and all else is healthy")
	holder.weightedFails.Store(true)
	for since := time.Now(); !w.failed(); time.Sleep(w.detect / 10) {
		if w.serving(false) != d {
			w.upheld(invWeightMoves)
			return
		}
		i := slices.IndexFunc(w.hosts, func(h *host) bool {
			other := h.session()
			return h.outranks(holder) && other != nil && other.node.Status().Member && other.agent.State().Told.Fitness == lease.Ready
		})
		if i < 0 {
			return
		}
		if bound := w.preemptBound(w.hosts[i]); time.Since(since) > bound {
			w.judge(invWeightMoves, false).unless(exSlowLink, !w.isNear()).
				orFail("%s holds %s after its weighted check has failed, and %s is better and preempts", holder.name, bound, w.hosts[i].name)
			return
		}
	}
}

// Preempt checks that a host asks for the VIP only if it can start the service at once, and that service is not known
// to be dead.
func (o observed) Preempt(ctx context.Context, reason string) error {
	d, w := o.vipd, o.vipd.host.world
	s := d.agent.State()
	// a back-off followed the last start
	dead := s.Service.Failed && s.Backoff.Failures > 0 && s.Backoff.Until.Sub(s.Service.Since) >= 30*time.Second
	timedOut := slices.ContainsFunc(d.node.Status().Leader.Checks, func(c cluster.Check) bool { return c.Weight != 0 && !c.Healthy }) // as on a stalled host
	w.mu.Lock()
	if h := d.host; !d.process.dead.Load() {
		w.judgeLocked(invNoPreemptInHook, !s.Hook.Running || time.Since(s.Hook.Since) <= 2*time.Second+w.tolerance()).unlessStalled(h).
			orFail("%s preempts, and its %s hook has been running for %s", h.name, s.Hook.Role, time.Since(s.Hook.Since))
		relieves := timedOut || slices.ContainsFunc(w.hosts, func(h *host) bool { return h.weightedFailed.Load() })
		w.judgeLocked(invNoPreemptIfDead, !dead).unlessStalled(h).unless(exDeadServiceRetried, relieves || h.resumes.begun > 0).
			orFail("%s preempts, and its service is known to be dead", h.name)
	}
	w.mu.Unlock()
	return o.Mover.Preempt(ctx, reason)
}

// isNear reports whether vipd supports the healthy links: no round trip is longer than a fifth of detect.
func (w *world) isNear() bool {
	near := w.network.near
	return 2*(near.delay+near.jitter) <= w.detect/5
}

func name(d *vipd) string {
	if d == nil {
		return "nobody"
	}
	return d.host.name
}

// best returns the host with the highest priority; nil if several hosts share it.
func (w *world) best() (best *host) {
	highest := 0
	for _, h := range w.hosts {
		switch p := h.priority(); {
		case h.settings.Node.Witness:
		case p > highest:
			best, highest = h, p
		case p == highest:
			best = nil
		}
	}
	return best
}

// waitsUntil returns until when a host does not preempt: the end of its backoff or of its hold-down,
// whichever is later. The zero time means that the host may preempt.
func (w *world) waitsUntil(h *host) time.Time {
	var until time.Time
	d := w.daemonOf(h)
	if d == nil || !d.ready.Load() {
		return until
	}
	if s := d.agent.State(); s.Backoff.Failure != "" {
		until = s.Backoff.Until
	}
	for _, m := range d.node.Status().Members {
		if m.Name == h.name && m.HoldDown.After(time.Now()) && m.HoldDown.After(until) {
			until = m.HoldDown
		}
	}
	return until
}

// leastBackoff returns the shortest remaining backoff of the members. If a cluster releases the
// addresses when no host is healthy, no member holds before the end of this backoff.
func (w *world) leastBackoff() time.Duration {
	least := time.Duration(-1)
	for _, d := range w.alive() {
		s := d.agent.State()
		switch {
		case s.Policy.Witness, !w.isMember(d):
			continue
		case !s.Policy.Release:
			return 0
		}
		left := time.Duration(0)
		if s.Backoff.Failure != "" {
			left = time.Until(s.BackoffEnd())
		}
		if least < 0 || left < least {
			least = left
		}
	}
	return max(0, least)
}
