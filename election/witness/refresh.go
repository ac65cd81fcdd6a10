package witness

import (
	"context"
	"time"
)

// While all hosts are up, the witness's object is read only twice a minute. This file reads it on demand, so that an
// operator's status does not show a store as healthy that has just failed. No vote or lease depends on it.

// refreshInterval limits the reads that operators cause, since stores charge for each.
const refreshInterval = 5 * time.Second

// Refresh makes [Voter.Status] current for an operator: it reads the object unless that was just done or tried. It
// waits for the result, but only briefly if the store is known to fail.
func (v *Voter) Refresh(ctx context.Context) {
	v.mu.Lock()
	now := v.Now()
	failing := v.store.lastErr != nil
	due := now.Sub(max(v.began, v.store.answered, v.refreshed)) > refreshInterval && !v.checking.Swap(true)
	if due {
		v.refreshed = now
	}
	v.mu.Unlock()
	if !due {
		return
	}
	done := make(chan struct{})
	go func() { // it ends with [Voter.Run] at the latest
		defer close(done)
		defer v.checking.Store(false)
		_ = v.read(1, func(*object) {}) // the status has the error
	}()
	timeout := storeTimeout + storeTimeout/10
	if failing {
		timeout = storeTimeout / 4
	}
	select {
	case <-done:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
}
