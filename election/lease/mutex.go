package lease

import "sync"

// Mutex is a channel-based mutex for simulations on virtual time
// (testing/synctest). A simulation may pause a goroutine that holds it, in the
// middle of a rule or a write to the gate. Virtual time advances while
// goroutines wait on a channel, but not while one waits on a sync.Mutex.
type Mutex struct {
	made  sync.Once
	token chan struct{}
}

// Lock acquires the mutex.
func (m *Mutex) Lock() {
	m.made.Do(func() { m.token = make(chan struct{}, 1) })
	m.token <- struct{}{}
}

// tryLock acquires the mutex if it is free.
func (m *Mutex) tryLock() bool {
	m.made.Do(func() { m.token = make(chan struct{}, 1) })
	select {
	case m.token <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock unlocks the mutex.
func (m *Mutex) Unlock() { <-m.token }
