package group

import (
	"context"
	"sync"
	"time"
)

// This file keeps entries out of the log while a planned election is near. Raft answers no vote request while it writes
// one, and hands over only to a successor that has them all. So clients would wait for the flushes of a health report or
// a statistic, which can just as well go to the next leader. Only what the change of holder itself needs is exempt.

// lulls counts the lulls that have not ended, by the term in which they began. The zero value has none.
type lulls struct {
	mu     sync.Mutex
	inTerm map[uint64]int
}

func (l *lulls) add(term uint64, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inTerm == nil {
		l.inTerm = make(map[uint64]int)
	}
	l.inTerm[term] += n
	if l.inTerm[term] == 0 {
		delete(l.inTerm, term)
	}
}

func (l *lulls) has(term uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inTerm[term] > 0
}

// BeginLull makes [Replicator.Commit] and [Replicator.Barrier] wait. The lull ends some time after the call of end, or with
// this member's leadership.
func (r *Replicator) BeginLull() (end func(after time.Duration)) {
	term := r.group.Raft.CurrentTerm()
	r.lulls.add(term, 1)
	return func(after time.Duration) {
		time.AfterFunc(after, func() {
			r.lulls.add(term, -1)
			r.group.Changed.Send()
		})
	}
}

// awaitLull blocks while this member leads in a lull. It fails if ctx is done first.
func (r *Replicator) awaitLull(ctx context.Context) error {
	isOver := func() bool {
		term := r.group.Raft.CurrentTerm()
		return !r.lulls.has(term) || !r.group.View.Leading(term)
	}
	if isOver() || r.group.Changed.Until(ctx, isOver) {
		return nil
	}
	return ErrNotConfirmed
}

// activity counts the commits and barriers that are under way.
type activity struct {
	mu      sync.Mutex
	running int
	ended   time.Time // when the last one did
}

func (a *activity) begin() (end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running++
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.running--
		a.ended = time.Now()
	}
}

// idleAfter is how long a caller may take between a barrier and the commit that follows from it.
const idleAfter = 5 * time.Millisecond

// IsIdle reports whether this leader is not adding an entry. Raft's last index does not show one that it is still writing.
func (r *Replicator) IsIdle() bool {
	r.busy.mu.Lock()
	defer r.busy.mu.Unlock()
	return r.busy.running == 0 && time.Since(r.busy.ended) >= idleAfter
}
