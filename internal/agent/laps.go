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

// stageTimer times the stages of this host's last switchover. Only the Run goroutine
// calls [stageTimer.record].
type stageTimer struct {
	since time.Time // when the current stage began
	done  atomic.Pointer[[]Lap]
}

// record records a step's transition between stages, if any.
func (l *stageTimer) record(before, after Stage) {
	if before == after {
		return
	}
	now := time.Now()
	done := []Lap(nil)
	if before != Staying {
		done = append(slices.Clone(l.all()), Lap{before, now.Sub(l.since)})
	}
	l.since = now
	l.done.Store(&done)
}

func (l *stageTimer) all() []Lap {
	if done := l.done.Load(); done != nil {
		return *done
	}
	return nil
}

// Laps returns the durations of the completed stages of this host's last
// switchover, in order. Stages that began and ended within one step are
// omitted. The caller must not modify the slice.
func (a *Agent) Laps() []Lap { return a.stages.all() }
