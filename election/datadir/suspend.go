package datadir

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file holds writes back while `vipd restart` replaces the process. execve(2) waits for a thread that is inside a
// flush, and the lease would run out meanwhile. It could also end a write before its flush, and the next process would
// then have to flush before it may believe what it reads.

// Suspend keeps further writes from beginning until resume is called, and waits for those that have begun, until
// the disk counts as hung or ctx is done.
func (s *Store) Suspend(ctx context.Context) (resume func()) {
	w := s.health.watchdog
	suspended := make(chan struct{})
	w.lockUnlessSuspended()
	w.suspended = suspended
	<-w.lock
	for !s.IsSynced() && !s.Condition().Hangs && wait.Sleep(ctx, time.Millisecond) {
	}
	return func() {
		w.lock <- struct{}{}
		defer func() { <-w.lock }()
		w.suspended = nil
		close(suspended)
	}
}

// IsSynced reports whether writes are suspended, and all earlier ones have succeeded.
func (s *Store) IsSynced() bool {
	w := s.health.watchdog
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	return w.suspended != nil && w.pending == 0
}

// lockUnlessSuspended takes the lock at a moment when writes may begin.
func (w *watchdog) lockUnlessSuspended() {
	for {
		w.lock <- struct{}{}
		suspended := w.suspended
		if suspended == nil {
			return
		}
		<-w.lock
		<-suspended
	}
}
