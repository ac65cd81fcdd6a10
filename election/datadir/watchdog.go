package datadir

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file times the writes to the disk, and notices when they hang. Raft sends heartbeats from other goroutines than
// the one that writes, so a leader with a hung disk would keep its role for ever, and commit nothing. A write cannot be
// interrupted; the watchdog only reports it. It has nothing to do with the watchdog device that resets a host.
//
// Writes to one file queue up, so a write may last long on a disk that is only slow. What counts is therefore the
// stall: the time in which writes are pending and none completes. A write that has failed and is being repeated counts
// as hung at once. Its stall lasts until it succeeds, since a full disk may take small writes meanwhile.

// recoveryPeriod is how long after a hang the disk is considered healthy again.
const recoveryPeriod = 10 * time.Second

// hangLimit returns the stall after which a write counts as hung. It is at least the failure detection timeout, and
// covers a write that grows the file on a slow disk: with the journal of ext4, that takes five flushes of up to 600 ms.
func hangLimit(detect time.Duration) time.Duration { return max(detect, 4*time.Second) }

// urgentLimit replaces the limit while clients wait for a switchover, see [Store.SetUrgent].
const urgentLimit = time.Second

// Condition says whether disk writes complete in time. The zero value means
// healthy.
type Condition struct {
	Hangs   bool   // a write is overdue, or has failed and is being repeated
	Failure error  // the error of that write; nil if it is only overdue
	Trouble string // empty if healthy; if Hangs is false, a write has recently hung or failed
}

// Writes holds the disk write statistics since startup.
type Writes struct {
	Ended int           // how many have completed, with or without an error
	Took  time.Duration // total duration
	Hangs int           // how often a write was overdue or failed
}

// Speed says how long writes take, without the time in which they wait for each other.
type Speed struct {
	Stalled time.Time     // since when writes have been pending and none has completed; zero if none is pending
	Limit   time.Duration // the stall after which a write counts as hung
	Slowest time.Duration // the longest among the last three writes and the present stall, but at most Limit
	Typical time.Duration // the median of the last three writes
	Last    time.Time     // when the last write completed
}

// watchdog detects hung writes. It costs nothing while the disk is idle, and so
// cannot detect that an idle disk hangs.
type watchdog struct {
	hungAfter time.Duration   // the result of hangLimit; guarded by lock
	onChange  func(Condition) // called for each change, in order; must not block
	late      wait.Signal     // gets a token while a stall has lasted for half the limit

	// A channel used as the lock for the fields below. A sync.Mutex would stop
	// virtual time (testing/synctest) while [watchdog.onChange] waits.
	lock      chan struct{}
	suspended chan struct{}    // closed when writes may begin again; nil unless [Store.Suspend] holds them back
	urgent    bool             // see [Store.SetUrgent]
	pending   int              // writes that have begun and not completed
	failing   int              // those of them that have failed and are being repeated
	failure   error            // the error with which the first of these began; nil if there is none
	stalled   time.Time        // see [Speed.Stalled]
	recent    [3]time.Duration // the stalls that the last writes have ended, the newest first
	completed time.Time        // when the last write completed
	ended     time.Time        // when the last hang ended
	recovered string           // the trouble that is reported after that hang
	last      Condition        // as last passed to onChange
	count     Writes
	timer     *time.Timer // calls [watchdog.check] at the next time-based change
}

func newWatchdog(limit time.Duration, tell func(Condition)) *watchdog {
	w := &watchdog{hungAfter: limit, onChange: tell, late: wait.NewSignal(), lock: make(chan struct{}, 1)}
	w.timer = time.AfterFunc(time.Hour, w.check)
	w.timer.Stop()
	return w
}

// watch records the start of a write. The caller must call the returned
// function when it completes.
func (w *watchdog) watch() (ended func()) {
	w.lockUnlessSuspended()
	defer func() { <-w.lock }()
	began := time.Now()
	w.pending++
	if w.pending == 1 {
		w.stalled = began
	}
	w.update(began)
	return func() { w.finish(began) }
}

// fail records that a pending write has failed and will be repeated. The caller must call the returned function when the
// repetitions end.
func (w *watchdog) fail(err error) (ended func()) {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.failing++
	if w.failure == nil {
		w.failure = err
	}
	w.update(time.Now())
	return func() {
		w.lock <- struct{}{}
		defer func() { <-w.lock }()
		w.failing--
	}
}

// finish records the end of a write.
func (w *watchdog) finish(began time.Time) {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	now := time.Now()
	w.count.Ended++
	w.count.Took += now.Sub(began)
	w.pending--
	if w.failing == 0 {
		w.endStall(now)
	}
	w.update(now)
}

// endStall ends the stall. Any other pending write begins a new one. The caller must hold the lock.
func (w *watchdog) endStall(now time.Time) {
	stall := now.Sub(w.stalled)
	switch {
	case w.failure != nil:
		w.ended = now
		w.recovered = fmt.Sprintf("data directory: writes failed until %s: %v", now.Format(time.TimeOnly), w.failure)
	case stall >= w.limit():
		w.ended = now
		w.recovered = fmt.Sprintf("data directory: a write took %s, at %s", stall.Round(100*time.Millisecond), now.Format(time.TimeOnly))
	}
	if w.failure == nil { // an outage of the disk says nothing about its speed
		copy(w.recent[1:], w.recent[:])
		w.recent[0] = stall
	}
	w.failure = nil
	w.completed = now
	w.stalled = time.Time{}
	if w.pending > 0 {
		w.stalled = now
	}
}

// limit returns the stall after which a write counts as hung now. The caller must hold the lock.
func (w *watchdog) limit() time.Duration {
	if !w.urgent {
		return w.hungAfter
	}
	return min(max(urgentLimit, 3*w.typical()), w.hungAfter)
}

// typical is [Speed.Typical]. The caller must hold the lock.
func (w *watchdog) typical() time.Duration {
	sorted := w.recent
	slices.Sort(sorted[:])
	return sorted[len(sorted)/2]
}

func (w *watchdog) speed() Speed {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	slowest := slices.Max(w.recent[:])
	if w.pending > 0 {
		slowest = max(slowest, time.Since(w.stalled))
	}
	return Speed{Stalled: w.stalled, Limit: w.limit(), Slowest: min(slowest, w.limit()), Typical: w.typical(), Last: w.completed}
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
	if c.Trouble != w.last.Trouble {
		if c.Hangs && !w.last.Hangs {
			w.count.Hangs++
		}
		w.last = c
		w.onChange(c)
	}
	if w.pending > 0 {
		next = w.signalIfLate(now, next)
	}
	w.timer.Stop()
	if next > 0 {
		w.timer.Reset(next)
	}
}

// signalIfLate signals a stall that has lasted for half the limit. It returns the time until the timer must fire, which
// is next, 0 for never, unless the signal is due before that. The caller must hold the lock.
func (w *watchdog) signalIfLate(now time.Time, next time.Duration) time.Duration {
	if rest := w.stalled.Add(w.limit() / 2).Sub(now); rest > 0 {
		return min(cmp.Or(next, rest), rest)
	}
	w.late.Send()
	return next
}

// condition returns the disk's condition and the time until it may change on
// its own, or 0 if only a write can change it.
func (w *watchdog) condition(now time.Time) (c Condition, next time.Duration) {
	if w.failure != nil {
		return Condition{Hangs: true, Failure: w.failure, Trouble: "data directory: " + w.failure.Error()}, 0
	}
	if w.pending > 0 {
		next = w.stalled.Add(w.limit()).Sub(now)
		if next <= 0 {
			return Condition{Hangs: true, Trouble: "data directory: a write hangs since " + w.stalled.Format(time.TimeOnly)}, 0
		}
	}
	// A disk counts as troubled for a while after a hang, so that its host's health does not flap.
	if rest := w.ended.Add(recoveryPeriod).Sub(now); rest > 0 {
		if next == 0 || rest < next {
			next = rest
		}
		return Condition{Trouble: w.recovered}, next
	}
	return Condition{}, next
}

// SetDetect replaces the failure detection timeout that [NewStore] got.
func (s *Store) SetDetect(detect time.Duration) {
	w := s.health.watchdog
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.hungAfter = hangLimit(detect)
}

// SetUrgent says whether this host holds although its service has failed. Clients then lose by waiting for the disk,
// and have nothing to lose by a failover. So a write counts as hung after a second, or three times the usual if that is
// longer.
func (s *Store) SetUrgent(urgent bool) {
	if s.health == nil {
		return
	}
	w := s.health.watchdog
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	if w.urgent != urgent {
		w.urgent = urgent
		w.update(time.Now())
	}
}
