package group

import (
	"context"
	"sync"
	"time"
)

// Broadcast wakes all goroutines that wait for a change. The zero value is ready for use.
type Broadcast struct {
	mu   sync.Mutex
	next chan struct{} // closed by send; nil if no goroutine waits
}

// Wait returns a channel that the next send closes. Call it before reading the
// state that may change.
func (b *Broadcast) Wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// pollInterval is how often [Broadcast.Until] rechecks its condition without a
// send. Nothing is sent when a peer acknowledges an entry, a configuration
// arrives or something expires.
const pollInterval = 50 * time.Millisecond

// Until blocks until the condition is true, and returns false if ctx is done
// first. It checks immediately, after each send and every pollInterval.
func (b *Broadcast) Until(ctx context.Context, holds func() bool) bool {
	again := time.NewTicker(pollInterval)
	defer again.Stop()
	for {
		sent := b.Wait()
		if holds() {
			return true
		}
		select {
		case <-sent:
		case <-again.C:
		case <-ctx.Done():
			return false
		}
	}
}

// Send wakes all waiters. It never blocks, so Raft may call it.
func (b *Broadcast) Send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}

// Signal does a non-blocking send on a channel of capacity one.
func Signal(tokens chan struct{}) {
	select {
	case tokens <- struct{}{}:
	default:
	}
}
