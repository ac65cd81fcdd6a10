package relay

import (
	"context"
	"sync"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon/internal/poll"
)

const (
	slowestProbe = 20 * time.Second // a client that probes less often is not considered a load balancer
	propagation  = time.Second      // how long a load balancer may take to act on a failed probe
	holderGap    = time.Second      // how long the holder may be unknown during a drain
)

// Drain tracks whether the load balancers have taken this host out. The zero value is ready for use.
type Drain struct {
	mu      sync.Mutex
	probers map[string]prober // by address
}

type prober struct {
	last     time.Time
	interval time.Duration // between its last two probes; 0 after the first
	refused  time.Time     // since when all its probes have failed; zero if the last one passed
}

// Note records the answer to the probe that has just been handled. probers are the senders of the last probes, the
// newest first.
func (d *Drain) Note(probers []control.Prober, passed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := make(map[string]prober, len(probers))
	for _, seen := range probers {
		p, known := d.probers[seen.Address]
		if seen.Last.After(p.last) {
			if known {
				p.interval = seen.Last.Sub(p.last)
			}
			p.last = seen.Last
			if passed {
				p.refused = time.Time{}
			} else if p.refused.IsZero() {
				p.refused = time.Now()
			}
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
		regular := p.interval <= slowestProbe && time.Since(p.last) < 2*p.interval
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
	for last := time.Now(); !d.Done() && time.Since(last) < holderGap && poll.Sleep(ctx, 20*time.Millisecond); {
		if draining() {
			last = time.Now()
		}
	}
}
