package agent

import (
	"slices"
	"sync/atomic"
	"time"
)

// Lap is the duration of one stage of a switchover.
type Lap struct {
	Stage Stage
	Took  time.Duration
}

// laps times the stages of this host's last switchover. Only the Run goroutine
// calls [laps.note].
type laps struct {
	since time.Time // when the current stage began
	done  atomic.Pointer[[]Lap]
}

// note records a step's transition between stages, if any.
func (l *laps) note(before, after Stage) {
	if before == after {
		return
	}
	now, done := time.Now(), []Lap(nil)
	if before != Staying {
		done = append(slices.Clone(l.all()), Lap{before, now.Sub(l.since)})
	}
	l.since = now
	l.done.Store(&done)
}

func (l *laps) all() []Lap {
	if done := l.done.Load(); done != nil {
		return *done
	}
	return nil
}

// Laps returns the durations of the completed stages of this host's last
// switchover, in order. Stages that began and ended within one step are
// omitted. The caller must not modify the slice.
func (a *Agent) Laps() []Lap { return a.laps.all() }
