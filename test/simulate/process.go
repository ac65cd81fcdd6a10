package simulate

import (
	"sync/atomic"
	"time"
)

// process is one process of a daemon. Every effect of the daemon on the outside passes here first,
// and waits while the process is stopped: sending and receiving, writes to the disk, readings of
// the clock and stores to the gate. Computations go on, since code between two such places can't be
// stopped. So a process may act on a reading of the clock any time later.
type process struct {
	random  *random
	starved *Starvation // nil: the process is not starved

	began    time.Time
	killed   chan struct{}                 // closed when the process is dead
	dead     atomic.Bool                   // the process has no effect any more
	stopped  atomic.Pointer[chan struct{}] // closed when the process continues
	stalls   atomic.Int32                  // how many of the next steps are delayed
	maxStall atomic.Int64                  // the longest delay, in nanoseconds
}

// pass delays the calling goroutine while the process is stopped. Sometimes pass delays only this
// goroutine.
func (p *process) pass() {
	for !p.dead.Load() {
		stopped := p.stopped.Load()
		if stopped == nil {
			break
		}
		<-*stopped
	}
	if p.starved != nil && !p.dead.Load() {
		if d := p.starved.wait(p.random); d > 0 {
			time.Sleep(d)
		}
	}
	if p.stalls.Load() > 0 && !p.dead.Load() && p.random.in(3) && p.stalls.Add(-1) >= 0 {
		time.Sleep(p.random.upTo(time.Duration(p.maxStall.Load())))
		p.pass() // the process may have been stopped meanwhile
	}
}

func (p *process) stop() {
	ch := make(chan struct{})
	p.stopped.CompareAndSwap(nil, &ch)
}

func (p *process) resume() {
	if ch := p.stopped.Swap(nil); ch != nil {
		close(*ch)
	}
}
