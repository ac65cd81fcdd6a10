package election

import (
	"context"
	"sync"
	"time"
)

// broadcast wakes all goroutines that wait for a change. The zero value is ready for use.
type broadcast struct {
	mu   sync.Mutex
	next chan struct{} // closed by send; nil if no goroutine waits
}

// wait returns a channel that the next send closes. Call it before reading the
// state that may change.
func (b *broadcast) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// pollInterval is how often [broadcast.until] rechecks its condition without a
// send. Nothing is sent when a peer acknowledges an entry, a configuration
// arrives or something expires.
const pollInterval = 50 * time.Millisecond

// until blocks until the condition is true, and returns false if ctx is done
// first. It checks immediately, after each send and every pollInterval.
func (b *broadcast) until(ctx context.Context, holds func() bool) bool {
	again := time.NewTicker(pollInterval)
	defer again.Stop()
	for {
		sent := b.wait()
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

// send wakes all waiters. It never blocks, so Raft may call it.
func (b *broadcast) send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}

// signal does a non-blocking send on a channel of capacity one.
func signal(tokens chan struct{}) {
	select {
	case tokens <- struct{}{}:
	default:
	}
}
