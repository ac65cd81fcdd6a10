package lease

import "time"

// This file has the two values that the lease rules take from their host: the time, and whether the host can serve.

// Instant is a reading of this host's CLOCK_BOOTTIME in nanoseconds (clock_gettime(2)). That is the clock by which the
// kernel expires the gate. Unlike the time of day it never jumps, and unlike Go's monotonic clock it goes on during a
// suspend, so a lease cannot outlive the sleep of its holder. Zero stands for "never".
//
// Instants of two hosts are never compared. Only durations are assumed to agree, within 10 %.
type Instant int64

// Add returns the instant d later.
func (i Instant) Add(d time.Duration) Instant { return i + Instant(d) }

// Sub returns the time from j to i.
func (i Instant) Sub(j Instant) time.Duration { return time.Duration(i - j) }

// Fitness is a member's eligibility to become the holder, which is the leader with the lease on the VIPs. Any level can
// be elected, because the member may be the only one with the complete log.
type Fitness int

// Fitness levels, from worst to best.
const (
	// Unable means that the member cannot hold: its gate is not armed, or it is a
	// witness or paused. It campaigns last, only to keep the log available.
	Unable Fitness = iota
	// Unwell means that the member is unhealthy. It campaigns late, if no better
	// member does. It acquires no lease, but keeps an existing one until it has
	// handed over.
	Unwell
	// LastResort means that the member is unhealthy but no better one is
	// available. It may acquire a lease.
	LastResort
	// Ready means that the member campaigns as soon as the leader fails.
	Ready
)
