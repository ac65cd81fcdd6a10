package lab

import (
	"context"
	"fmt"
	"time"
)

// WaitFor calls done until done returns true or an error, or until the limit has passed. It pauses for
// 2 ms between two calls, and for up to 250 ms if a call is expensive, as one that starts a program is:
// waiting must not take the CPU from what is awaited.
func WaitFor(limit time.Duration, done func() (bool, error)) error {
	for end := time.Now().Add(limit); ; {
		began := time.Now()
		ok, err := done()
		if ok || err != nil {
			return err
		}
		if began.After(end) {
			return fmt.Errorf("it did not happen within %v", limit)
		}
		time.Sleep(min(max(2*time.Millisecond, 10*time.Since(began)), 250*time.Millisecond))
	}
}

// Pause waits for d, or until ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
