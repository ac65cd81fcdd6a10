package witness

import (
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// This file slows down requests to an object store that is failing, since stores charge for each request and throttle
// clients that send too many.

// backoff is an exponential backoff after failures. It only delays requests,
// which no lease rule forbids.
type backoff struct {
	immediate    int           // number of consecutive failures that are retried immediately
	first, limit time.Duration // the first delay, which doubles with each failure, and the longest

	failures int           // since the last success
	next     lease.Instant // the earliest time for the next attempt; 0 for at once
}

// note records the result of an attempt that ended at now.
func (b *backoff) note(now lease.Instant, err error) {
	b.failures++
	if err == nil {
		b.failures = 0
	}
	b.next = 0
	if b.failures > b.immediate {
		b.next = now.Add(wait.Backoff(b.failures-b.immediate-1, b.first, b.limit))
	}
}

// wait returns how long the next attempt has to wait.
func (b *backoff) wait(now lease.Instant) time.Duration {
	if b.next == 0 {
		return 0
	}
	return max(0, b.next.Sub(now))
}
