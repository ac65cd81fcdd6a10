package simulate

import (
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// Steady has the permanent faults of some networks and hosts. The holder should stay the same
// under them. There are no other faults, and the clocks run alike.
var Steady = map[string]Profile{
	"loss":       {Nodes: 3, Detect: 500 * time.Millisecond, Loss: 0.05},
	"starvation": {Nodes: 3, Detect: 500 * time.Millisecond, Starvation: &starved},
}

// Starvation says how long a daemon waits for the CPU. Each duration is drawn again.
//
// A goroutine waits at some of its steps (see process). Its thread is ready, but another thread
// runs for one or several slices of the scheduler (3 ms on Linux). Most of these waits are short,
// so they are exponentially distributed.
//
// Now and then the whole process stalls, because something keeps all threads from running at
// once. Examples are a control group that has used up its quota (for the rest of a period of 100
// ms), a hypervisor that runs another guest, and a page that must be read from the disk. Many of
// these stops are short and some are long, so they follow a Pareto distribution, up to a bound. A
// holder that stalls for longer than its lease loses the lease in any case.
type Starvation struct {
	OneIn    int           // one step in so many waits
	Wait     time.Duration // average wait of a step
	MostWait time.Duration // longest wait of a step
	Every    time.Duration // average time between two stops of the process
	Stop     time.Duration // shortest stop
	MostStop time.Duration // longest stop
	Tail     float64       // Pareto's exponent: the smaller, the more stops are long
}

var starved = Starvation{
	OneIn: 3, Wait: 3 * time.Millisecond, MostWait: 50 * time.Millisecond,
	Every: 2 * time.Second, Stop: 10 * time.Millisecond, MostStop: 200 * time.Millisecond, Tail: 1.1,
}

// wait draws how long a step waits.
func (s *Starvation) wait(c *random) time.Duration {
	if !c.in(s.OneIn) {
		return 0
	}
	return min(c.exponential(s.Wait), s.MostWait)
}

// stop draws how long a process stalls.
func (s *Starvation) stop(c *random) time.Duration {
	least := math.Pow(float64(s.Stop)/float64(s.MostStop), s.Tail) // the part of the tail that is beyond the bound
	return time.Duration(float64(s.Stop) * math.Pow(1-c.unit()*(1-least), -1/s.Tail))
}

// Steadiness is what was seen of the lease of a holder that should stay.
type Steadiness struct {
	Virtual  time.Duration
	Changes  int           // changes of the holder
	Lapses   int           // lapses of the lease after which the same host, or no host, got a lease
	Renewals int           // renewals of a running lease
	Gap      time.Duration // longest time between two renewals
	Least    time.Duration // shortest time that was left of a lease at a renewal
	Broken   []string      // the violated invariants
	Timeline string

	holder *host
	last   time.Time // when the lease of the holder began or was last renewed
}

// String returns the result in one line.
func (s Steadiness) String() string {
	return fmt.Sprintf("%.1f simulated hours: %d changes of holder, %d lapses of the lease; %d renewals, at most %s apart, with at least %s left",
		s.Virtual.Hours(), s.Changes, s.Lapses, s.Renewals, s.Gap.Round(time.Millisecond), s.Least.Round(time.Millisecond))
}

// stored notes a store to the gate of h. Before the store the gate would have stayed open for was,
// now for left.
func (s *Steadiness) stored(h *host, was, left time.Duration) {
	switch {
	case left <= 0:
		return // a next lease will be counted when it begins
	case s.holder == nil:
	case s.holder != h:
		s.Changes++
	case was <= 0:
		s.Lapses++
	default:
		s.Renewals++
		s.Gap = max(s.Gap, time.Since(s.last))
		if s.Least == 0 || was < s.Least {
			s.Least = was
		}
	}
	s.holder, s.last = h, time.Now()
}

// RunSteady runs a cluster for a while under a profile without temporary faults, and observes
// whether the holder stays.
func RunSteady(t *testing.T, seed uint64, p Profile, length time.Duration) (s Steadiness) {
	synctest.Test(t, func(*testing.T) {
		w := newWorld(seed, p)
		for _, h := range w.hosts {
			h.clock.rate = 1
		}
		w.observe(length)
		w.stop()
		w.mu.Lock()
		defer w.mu.Unlock()
		s = w.steadiness
		s.Virtual, s.Broken, s.Timeline = length, w.broken, w.timeline.String()
		time.Sleep(3*w.detect + time.Minute) // goroutines that wait for an answer give up
	})
	return s
}

// observe founds a cluster, lets it settle, and observes it.
func (w *world) observe(length time.Duration) {
	if !w.formCluster() {
		return
	}
	over := make(chan struct{})
	defer close(over)
	time.Sleep(10 * time.Second)
	w.mu.Lock()
	w.steadiness = Steadiness{}
	w.mu.Unlock()
	if s := w.profile.Starvation; s != nil {
		for _, h := range w.hosts {
			w.running.Go(func() { h.starve(s, over) })
		}
	}
	for end := time.Now().Add(length); time.Now().Before(end) && !w.failed(); time.Sleep(10 * time.Second) {
		w.inspect()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if h := w.steadiness.holder; h == nil || !h.kernel.isOpen(h.clock.now()) {
		w.steadiness.Lapses++
	}
}

// starve stops the daemon of a host now and then.
func (h *host) starve(s *Starvation, over chan struct{}) {
	c := h.world.random
	for {
		select {
		case <-time.After(max(c.exponential(s.Every), s.MostStop)): // two stops in a row would exceed the bound
		case <-over:
			return
		}
		d := h.world.daemonOf(h)
		if d == nil {
			continue
		}
		d.process.stop()
		time.Sleep(s.stop(c))
		d.process.resume()
	}
}
