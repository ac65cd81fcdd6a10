package agent

import (
	"time"

	"github.com/vipd/vipd/internal/wait"
)

const (
	firstBackoff = 30 * time.Second
	maxBackoff   = time.Hour
	stablePeriod = 5 * time.Minute // uptime of the service that resets the failure count
)

// Backoff delays the next attempt to hold after this host failed to bind the
// VIPs, or to start or run the service. The delay grows with each failure, to
// protect a holder that serves. While nobody does, it ends after [firstBackoff],
// unless the service may only need more time for its start.
type Backoff struct {
	Failure  string    `json:"Failure"`  // why this host could not hold; empty when not backing off
	Until    time.Time `json:"Until"`    // when the backoff ends
	Failures int       `json:"Failures"` // consecutive failures
	Service  bool      `json:"Service"`  // the service failed, and this host has holder checks

	Unserved, SlowStart bool `json:"-"` // see [Observed]
}

// duration returns the backoff duration, which doubles with each consecutive
// failure.
func (b Backoff) duration() time.Duration {
	return wait.Backoff(b.Failures-1, firstBackoff, maxBackoff)
}

// fail starts a backoff after the service has failed to start. service sets Backoff.Service.
func (d *decision) fail(failure string, service bool) {
	d.Risks.noteFailure()
	d.backOff(failure, service)
}

// backOff starts a backoff after a failed attempt to hold. A failure during the backoff extends the backoff, but is not
// counted.
func (d *decision) backOff(failure string, service bool) {
	b := &d.Backoff
	if b.Failure == "" {
		d.Search.restart()
		b.Failures++
	}
	b.Until = d.now.Add(b.duration())
	b.Failure = failure
	b.Service = service
}

// failService starts a backoff after a holder check failed. In a drill the
// backoff lasts only until this host has handed over.
func (d *decision) failService(failure string, counts bool) {
	b := &d.Backoff
	d.Search.restart()
	if counts {
		b.Failures++
	}
	b.Until = d.now
	b.Failure = failure
	b.Service = true
	if !d.Service.Drill {
		d.Risks.noteFailure()
		b.Failures = max(b.Failures, 1)
		b.prolong(d.now)
	}
}

// reword follows a failure whose error has changed.
func (b *Backoff) reword(earlier, present string) {
	if b.Failure == earlier {
		b.Failure = present
	}
}

// prolong restarts the backoff timer at now.
func (b *Backoff) prolong(now time.Time) { b.Until = now.Add(b.duration()) }

// expire makes the next tick end the backoff, and resets the failure count.
func (b *Backoff) expire(now time.Time) {
	b.Failures = 0
	if b.Failure != "" {
		b.Until = now
	}
}

// forgetFailures is called when this host counts as repaired.
func (d *decision) forgetFailures() {
	d.Backoff.expire(d.now)
	d.Risks.forgetFailure()
	if d.Lease.Frozen && d.Service.Failure != "" && !d.Service.Drill && d.Move.Stage == Staying { // no timer would retry it
		d.restartService()
	}
}

// noteOutage takes what is known about the service on the other hosts.
func (d *decision) noteOutage(e Observed) {
	d.Backoff.Unserved = e.Unserved
	d.Backoff.SlowStart = e.SlowStart
	if e.Repaired {
		d.forgetFailures()
	}
}

// BackoffEnd returns when the backoff ends, unless a holder begins or ceases to serve before then.
func (s State) BackoffEnd() time.Time {
	b := s.Backoff
	unserved := b.Unserved || (s.Search.Alone && s.Lease.Leading)
	if unserved && !b.SlowStart {
		return b.Until.Add(firstBackoff - b.duration())
	}
	return b.Until
}

// updateBackoff ends an expired backoff, and resets the failure count once the
// service has been up long enough.
func (d *decision) updateBackoff() {
	b := &d.Backoff
	if b.Failure == "" {
		if d.Lease.Held && d.Addresses.Complete && d.isUp() && d.now.Sub(d.Service.Since) >= stablePeriod {
			b.Failures = 0
		}
		return
	}
	if d.now.Before(d.BackoffEnd()) {
		return
	}
	if d.Service.Failure != "" {
		d.retryService()
		return
	}
	d.endBackoff()
	if d.Hook.Err != "" && d.Hook.Role == Master {
		d.Hook.repeat() // the service did not start
	}
}

// endBindBackoff is called when the VIPs are bound after a failure. The backoff goes on if the start has failed too,
// since only the backoff's end repeats the start.
func (d *decision) endBindBackoff() {
	if h := d.Hook; h.Role != Master || h.Err == "" {
		d.endBackoff()
	} else if d.Backoff.Failure != "" {
		d.Backoff.Failure = h.failure()
		d.Backoff.Service = d.Policy.HolderChecks
	}
}

// endBackoff makes this host eligible again, unless its holder checks still fail.
func (d *decision) endBackoff() {
	if d.Service.Failure != "" {
		return
	}
	d.Backoff.Failure = ""
	d.Backoff.Service = false
	if d.Health.Healthy && d.obstacle() == "" {
		d.Search.restart()
	}
}
