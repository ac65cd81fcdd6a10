package traffic

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/wait"
)

const (
	slowestProbe = 20 * time.Second // a client that probes less often is not considered a load balancer
	propagation  = time.Second      // how long a load balancer may take to act on a failed probe
	jitter       = propagation / 2  // gaps between probes that differ by less count as equal
	azureProbe   = 5 * time.Second  // Azure's shortest probe interval
	maxGaps      = 64               // per prober
	holderGap    = time.Second      // how long the holder may be unknown during a drain
)

// Drain tracks whether the load balancers have taken this host out. The zero value is ready for use.
type Drain struct {
	mu      sync.Mutex
	probers map[string]prober // by address
}

// prober is one source address. Several load balancers may share it, as all do on Azure.
type prober struct {
	last    time.Time
	gaps    []time.Duration // between its recent probes, the newest first
	failing bool            // its last probe has failed
	pending int             // while failing, how many more probes must fail until each load balancer has seen one
	refused time.Time       // since when each has seen one; zero before
}

// note records a probe that arrived at the given time.
func (p *prober) note(at time.Time, passed bool) {
	if !p.failing || passed {
		p.pending = p.round()
		p.refused = time.Time{}
	}
	if gap := at.Sub(p.last); gap > slowestProbe {
		p.gaps = nil
	} else {
		p.gaps = within(slices.Insert(p.gaps[:min(len(p.gaps), maxGaps-1)], 0, gap), 2*slowestProbe)
	}
	p.last = at
	p.failing = !passed
	if p.failing {
		p.pending--
		if p.pending == 0 {
			p.refused = time.Now()
		}
	}
}

// round returns how many consecutive probes include one of each load balancer: the number after which the gaps
// repeat. Equal gaps may still come from evenly spaced load balancers, so a round lasts for Azure's shortest
// interval unless the probes are too frequent for that explanation.
func (p *prober) round() int {
	equal := func(a, b time.Duration) bool { return (a - b).Abs() < jitter }
	n := 1
	for n < len(p.gaps) && !slices.EqualFunc(p.gaps[n:], p.gaps[:len(p.gaps)-n], equal) {
		n++
	}
	if n == 1 && len(p.gaps) > 0 && p.gaps[0] > propagation+jitter {
		n = int((azureProbe + jitter) / p.gaps[0])
	}
	return max(1, min(n, len(within(p.gaps, slowestProbe))))
}

// within returns the first gaps that together last no longer than span.
func within(gaps []time.Duration, span time.Duration) []time.Duration {
	for i, gap := range gaps {
		span -= gap
		if span < 0 {
			return gaps[:i]
		}
	}
	return gaps
}

// Note records the answer to the probe that has just been handled. probers are the senders of the last probes, the
// newest first.
func (d *Drain) Note(probers []control.Prober, passed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := make(map[string]prober, len(probers))
	for _, seen := range probers {
		p := d.probers[seen.Address]
		if seen.Last.After(p.last) {
			p.note(seen.Last, passed)
		}
		next[seen.Address] = p
	}
	d.probers = next
}

// Done reports whether no load balancer sends new connections to this host: each one that probes regularly has
// seen a probe fail, and has had the time to act on that.
func (d *Drain) Done() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.probers {
		regular := len(p.gaps) > 0 && time.Since(p.last) < 2*slices.Max(p.gaps)
		if regular && (p.refused.IsZero() || time.Since(p.refused) < propagation) {
			return false
		}
	}
	return true
}

// Await blocks until Done, or until it is of no use: ctx has ended, or this host does not drain.
func (d *Drain) Await(ctx context.Context, draining func() bool) {
	ctx, cancel := context.WithTimeout(ctx, slowestProbe+propagation)
	defer cancel()
	last := time.Now()
	for !d.Done() && time.Since(last) < holderGap && wait.Sleep(ctx, 20*time.Millisecond) {
		if draining() {
			last = time.Now()
		}
	}
}
