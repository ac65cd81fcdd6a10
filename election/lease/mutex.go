package lease

import (
	"sync"
	"sync/atomic"

	"github.com/vipd/vipd/internal/wait"
)

// Mutex is a mutex that also works in simulations on virtual time (testing/synctest). A simulation may pause a goroutine
// that holds it, in the middle of a rule or a write to the gate. Virtual time advances while goroutines wait on a
// channel, but not while one waits on a sync.Mutex.
//
// Unlock wakes a waiter, but does not pass the mutex to it. On a busy host that goroutine may not run for a long time, and
// a batch of heartbeats, which needs the mutex of every group, would wait that long for each.
type Mutex struct {
	// held is the lock itself. Whoever changes it from false to true owns the mutex.
	held atomic.Bool
	// waiters counts the goroutines that have found the mutex held and are still in Lock. Unlock skips the channel
	// while it is 0.
	waiters atomic.Int32
	// made creates freed when the first goroutine has to wait, so that the zero value is an unlocked mutex.
	made sync.Once
	// freed wakes one waiter, which then competes for held again. It keeps one token, so an Unlock between a waiter's
	// attempt and its receive is not lost.
	freed wait.Signal
}

// Lock acquires the mutex.
func (m *Mutex) Lock() {
	if m.tryLock() {
		return
	}
	m.made.Do(func() { m.freed = wait.NewSignal() })
	m.waiters.Add(1) // before the attempt, so that an Unlock after it sees this waiter
	defer m.waiters.Add(-1)
	for !m.tryLock() {
		<-m.freed
	}
}

// IsHeld reports whether any goroutine holds the mutex at this moment.
func (m *Mutex) IsHeld() bool { return m.held.Load() }

// tryLock acquires the mutex if it is free.
func (m *Mutex) tryLock() bool { return m.held.CompareAndSwap(false, true) }

// Unlock unlocks the mutex.
func (m *Mutex) Unlock() {
	m.held.Store(false)
	if m.waiters.Load() > 0 {
		m.freed.Send()
	}
}
