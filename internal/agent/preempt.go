package agent

import (
	"time"

	"github.com/vipd/vipd/election/lease"
)

// preemptRetryInterval is how long a host waits after the leader has refused its request.
const preemptRetryInterval = 10 * time.Second

// Preemption tracks this host's attempt to replace a lower-priority holder.
type Preemption struct {
	Since     time.Time `json:"Since"`     // when this host became preferred; zero while it would not preempt
	Asking    bool      `json:"Asking"`    // a request to the leader is in progress
	NotBefore time.Time `json:"NotBefore"` // when the leader may be asked again
}

// preempt asks the leader to hand over once this host has been preferred for the configured delay.
func (d *decision) preempt() {
	p := &d.Preemption
	if !d.wouldPreempt() {
		p.Since = time.Time{}
		return
	}
	if p.Since.IsZero() {
		p.Since = d.now
	}
	if !p.Asking && d.now.Sub(p.Since) >= d.Policy.PreemptDelay && !d.now.Before(p.NotBefore) {
		p.Asking = true
		d.do(Preempt{d.Lease.Preferred})
	}
}

func (s State) wouldPreempt() bool {
	l := s.Lease
	preferred := s.Policy.Preempt && l.Preferred != ""
	standby := !l.Leading && !l.Held
	eligible := !s.Orders.Paused && !s.Orders.Stopping && s.fitness() == lease.Ready
	return preferred && standby && eligible && !l.Frozen
}

// notePreempted delays the next request only briefly after a success. With weighted checks, preemption is the failover,
// and the next one must not wait.
func (d *decision) notePreempted(e Preempted) {
	wait := time.Second
	if e.Err != nil {
		wait = preemptRetryInterval
	}
	d.Preemption.Asking = false
	d.Preemption.NotBefore = d.now.Add(wait)
}
