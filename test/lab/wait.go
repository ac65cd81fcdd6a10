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

// Eventually calls try until it succeeds, with a pause between two calls. It gives up after the limit or at the end of ctx,
// and its error then includes the last one of try.
func Eventually(ctx context.Context, limit, pause time.Duration, try func() error) error {
	end := time.Now().Add(limit)
	for {
		err := try()
		if err == nil {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("after %v: %w", limit, err)
		}
		Pause(ctx, pause)
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// Until is [Eventually] for a condition, which what describes.
func Until(ctx context.Context, limit, pause time.Duration, what string, done func() bool) error {
	return Eventually(ctx, limit, pause, func() error {
		if !done() {
			return fmt.Errorf("waiting until %s", what)
		}
		return nil
	})
}

// Pause waits for d, or until ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
