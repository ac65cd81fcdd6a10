// Package wait has the ways in which vipd's goroutines wait: for a time, for a signal, or for a change.
package wait

import (
	"context"
	"sync"
	"time"
)

// Sleep waits for d, and reports false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Poll paces a loop that runs once a second while its feature is in use. While inUse reports false, it first waits for
// a change. next returns a channel that is closed at the next change that can affect inUse, as [Broadcast.Next] does.
// Poll reports false if ctx ends first.
func Poll(ctx context.Context, next func() <-chan struct{}, inUse func() bool) bool {
	changed := next()
	if !inUse() {
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
	return Sleep(ctx, Coalesced(time.Second))
}

// Tick returns a channel that delivers at the next whole second if wanted is true, and never otherwise.
func Tick(wanted bool) <-chan time.Time {
	if !wanted {
		return nil
	}
	return time.After(Coalesced(time.Second))
}

// Backoff returns the wait after n earlier attempts: first, doubled n times, but at most limit.
func Backoff(n int, first, limit time.Duration) time.Duration {
	for ; n > 0 && first < limit; n-- {
		first *= 2
	}
	return min(first, limit)
}

// IsClosed reports whether c is closed. Nothing may be sent on c.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Signal wakes one goroutine, now or when it next waits. Signals that nobody has received yet count as one.
type Signal chan struct{}

// NewSignal returns a signal that has not been sent.
func NewSignal() Signal { return make(Signal, 1) }

// Send never blocks.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Broadcast wakes all goroutines that wait for a change. The zero value is ready for use.
type Broadcast struct {
	mu   sync.Mutex
	next chan struct{} // nil if no goroutine waits
}

// Next returns a channel that the next Send closes. Call it before reading the state that may change.
func (b *Broadcast) Next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// recheckInterval is how often [Broadcast.Until] checks its condition without a Send.
const recheckInterval = 50 * time.Millisecond

// Until blocks until holds reports true, and reports false if ctx ends first. It checks at once, after each Send, and
// every recheckInterval, so the condition may also depend on changes that nobody announces, such as an expiry.
func (b *Broadcast) Until(ctx context.Context, holds func() bool) bool {
	again := time.NewTicker(recheckInterval)
	defer again.Stop()
	for {
		sent := b.Next()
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

// Send wakes all waiters. It never blocks.
func (b *Broadcast) Send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}

// Coalesced aligns a timer that need not be exact, so that an idle process wakes once a second for all its periodic work.
// Linux does the same with its own timers (round_jiffies in kernel/time/timer.c).
//
// The result differs from d by at most half a second and at most d/2.
// In a loop, every wait after the first lasts d, provided that d is under a second or a whole number of seconds.
func Coalesced(d time.Duration) time.Duration {
	now := time.Now()
	return now.Add(d).Round(min(d, time.Second)).Sub(now.Round(0))
}
