package simulate

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// preemptTimeout is the longest time until the best host has preempted, once nothing holds the host
// back. The host asks the leader, is refused, and asks again after 10 s (preemptPause in package
// agent). Each time the service is prepared on one host and stopped on the other.
const preemptTimeout = 2 * (10*time.Second + 2*hookTimeout)

// maxPreemptWait is how many detect times a run waits for a host that may not preempt yet. Simulated
// time costs by the heartbeat.
const maxPreemptWait = 20

// awaitBest checks that the host with the highest priority holds when all is healthy, if this host
// preempts.
func (w *world) awaitBest() {
	best := w.best()
	if best == nil || !best.settings.Preempt || !w.isNear() {
		return
	}
	bound := preemptTimeout + best.settings.PreemptDelay + 2*best.settings.DrainTime + boundDetects*w.detect + boundConstant
	for free := time.Now(); !w.failed(); time.Sleep(w.detect / 10) {
		d := w.serving(true)
		if d != nil && d.host == best {
			w.mu.Lock()
			w.totals.Preferred++
			w.mu.Unlock()
			return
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
			w.fail("%s is the best host and preempts, and %s holds after %s", best.name, name(d), bound)
			return
		}
	}
}

// isNear reports whether a holder hears in time that its successor can take over. On a new
// connection the answer takes three round trips, and the holder waits for a quarter of detect, or a
// second (Successor in package election). With longer round trips no holder hands over.
func (w *world) isNear() bool {
	near := w.network.near
	return 6*(near.delay+near.jitter) < min(w.detect/4, time.Second)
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
		switch p := (cluster.Member{Priority: h.settings.Node.Priority}).EffectivePriority(); {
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
		case s.Policy.Witness, !d.node.Status().Member:
			continue
		case !s.Policy.Release:
			return 0
		}
		left := time.Duration(0)
		if s.Backoff.Failure != "" {
			left = time.Until(s.Backoff.Until)
		}
		if least < 0 || left < least {
			least = left
		}
	}
	return max(0, least)
}
