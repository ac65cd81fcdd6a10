package datadir

import (
	"fmt"
	"slices"
	"time"
)

// This file notices disk writes that hang. Raft sends heartbeats from other goroutines than the one that writes, so a
// leader with a hung disk would keep its role for ever, and commit nothing. A write cannot be interrupted; the watchdog
// only reports it. It has nothing to do with the watchdog device that resets a host.

// recoveryPeriod is how long after a slow write the disk is considered healthy again.
const recoveryPeriod = 10 * time.Second

// hangLimit returns the time after which a write counts as hung. It is long
// enough for a busy disk, and at least the failure detection timeout.
func hangLimit(detect time.Duration) time.Duration { return max(detect, time.Second) }

// Condition says whether disk writes complete in time. The zero value means
// healthy.
type Condition struct {
	Hangs   bool   // a write is overdue
	Trouble string // empty if healthy; if Hangs is false, a recent write was slow
}

// Writes holds the disk write statistics since startup.
type Writes struct {
	Ended int           // how many have completed, with or without an error
	Took  time.Duration // total duration
	Hangs int           // how often a write was overdue
}

// watchdog detects hung writes. It costs nothing while the disk is idle, and so
// cannot detect that an idle disk hangs.
type watchdog struct {
	limit    time.Duration   // after which a write counts as hung; guarded by lock
	onChange func(Condition) // called for each change, in order; must not block

	// A channel used as the lock for the fields below. A sync.Mutex would stop
	// virtual time (testing/synctest) while [watchdog.onChange] waits.
	lock    chan struct{}
	pending []*time.Time  // start times of the pending writes, oldest first
	ended   time.Time     // when the last slow write completed
	took    time.Duration // how long the last slow write took
	last    Condition     // as last passed to onChange
	count   Writes
	timer   *time.Timer // calls [watchdog.check] at the next time-based change of condition
}

func newWatchdog(limit time.Duration, tell func(Condition)) *watchdog {
	w := &watchdog{limit: limit, onChange: tell, lock: make(chan struct{}, 1)}
	w.timer = time.AfterFunc(time.Hour, w.check)
	w.timer.Stop()
	return w
}

// watch records the start of a write. The caller must call the returned
// function when it completes.
func (w *watchdog) watch() (ended func()) {
	began := time.Now()
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.pending = append(w.pending, &began)
	w.update(began)
	return func() { w.finish(&began) }
}

// finish records the end of a write. The pointer identifies it, since two writes may begin at the same time.
func (w *watchdog) finish(began *time.Time) {
	now := time.Now()
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.pending = slices.DeleteFunc(w.pending, func(b *time.Time) bool { return b == began })
	took := now.Sub(*began)
	if took >= w.limit {
		w.ended = now
		w.took = took
	}
	w.count.Ended++
	w.count.Took += took
	w.update(now)
}

// check runs when the timer fires.
func (w *watchdog) check() {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.update(time.Now())
}

func (w *watchdog) writes() Writes {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	return w.count
}

// stop stops the watchdog without waiting for a hung write.
func (w *watchdog) stop() { w.timer.Stop() }

// update reports a changed condition, and sets the timer for the next change. The caller must hold the lock.
func (w *watchdog) update(now time.Time) {
	c, next := w.condition(now)
	if c != w.last {
		w.last = c
		if c.Hangs {
			w.count.Hangs++
		}
		w.onChange(c)
	}
	w.timer.Stop()
	if next > 0 {
		w.timer.Reset(next)
	}
}

// condition returns the disk's condition and the time until it may change on
// its own, or 0 if only a write can change it.
func (w *watchdog) condition(now time.Time) (c Condition, next time.Duration) {
	if len(w.pending) > 0 {
		next = w.pending[0].Add(w.limit).Sub(now)
		if next <= 0 {
			return Condition{true, "data directory: a write hangs since " + w.pending[0].Format(time.TimeOnly)}, 0
		}
	}
	// A disk counts as troubled for a while after a slow write, so that its host's health does not flap.
	if rest := w.ended.Add(recoveryPeriod).Sub(now); rest > 0 {
		if next == 0 || rest < next {
			next = rest
		}
		return Condition{false, fmt.Sprintf("data directory: a write took %s, at %s", w.took.Round(100*time.Millisecond), w.ended.Format(time.TimeOnly))}, next
	}
	return Condition{}, next
}

// SetDetect replaces the failure detection timeout that [NewStore] got.
func (s *Store) SetDetect(detect time.Duration) {
	w := s.health.watchdog
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.limit = hangLimit(detect)
}
