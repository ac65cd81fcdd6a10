package control

import (
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Prober is a load balancer, or any other host, that has sent a probe.
type Prober struct {
	Address string    `json:"address"` // without a port
	Last    time.Time `json:"last,omitzero"`
}

// maxProbers is how many probers are remembered. Any host on the network may send probes.
const maxProbers = 8

// Probers records the most recent senders of probes. The zero value is ready
// for use.
type Probers struct {
	mu   sync.Mutex
	last []prober // the newest first
}

// prober is a Prober with the intervals between its last three probes; 0 if
// there were fewer.
type prober struct {
	Prober
	gap, gapBefore time.Duration
}

// interval estimates the probe interval, or returns 0 if it is unknown. It
// takes the shorter of the last two, because a lost probe makes one longer.
func (p prober) interval() time.Duration {
	if p.gapBefore == 0 {
		return p.gap
	}
	return min(p.gap, p.gapBefore)
}

// Last returns the last probers, the newest first.
func (p *Probers) Last() []Prober {
	p.mu.Lock()
	defer p.mu.Unlock()
	var last []Prober
	for _, each := range p.last {
		last = append(last, each.Prober)
	}
	return last
}

// ProbeSilence is longer than the usual interval of a load balancer's probes.
const ProbeSilence = 2 * time.Minute

// ProbesAreMissing reports whether a daemon that has run for uptime should have been probed by now. last has the newest
// prober first.
func ProbesAreMissing(last []Prober, now time.Time, uptime time.Duration) bool {
	if len(last) == 0 {
		return uptime > ProbeSilence
	}
	return now.Sub(last[0].Last) > ProbeSilence
}

// Rhythm returns the load balancer's probe schedule: its address, its interval,
// and the time until its next probe. All are zero if no host probes regularly.
// The most frequent prober counts as the load balancer, since monitoring polls
// less often.
func (p *Probers) Rhythm() (address string, interval, next time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, each := range p.last {
		every := each.interval()
		since := time.Since(each.Last)
		if every > 0 && since < every*3/2 && (interval == 0 || every < interval) {
			address = each.Address
			interval = every
			next = max(0, every-since)
		}
	}
	return address, interval, next
}

// note records the sender of a probe.
func (p *Probers) note(r *http.Request) {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return
	}
	now := prober{Address: from.Addr().Unmap().String(), Last: time.Now()}
	same := func(o prober) bool { return o.Address == now.Address }
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.last, same); i >= 0 {
		now.gapBefore = p.last[i].gap
		now.gap = now.Last.Sub(p.last[i].Last)
	}
	others := slices.DeleteFunc(p.last, same)
	p.last = slices.Insert(others[:min(len(others), maxProbers-1)], 0, now)
}
