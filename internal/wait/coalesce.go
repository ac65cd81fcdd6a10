package wait

import "time"

// This file aligns timers that need not be exact, so that an idle
// process wakes once a second for all its periodic work rather than once per
// task. Linux does the same with its own timers (round_jiffies in
// kernel/time/timer.c).

// Coalesced returns the aligned duration to wait instead of d. It differs from d by
// at most half a second and at most d/2. In a loop, every wait after the first
// lasts d, provided that d is under a second or a whole number of seconds.
func Coalesced(d time.Duration) time.Duration {
	now := time.Now()
	return now.Add(d).Round(min(d, time.Second)).Sub(now.Round(0))
}
