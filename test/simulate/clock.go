package simulate

import (
	"time"

	"github.com/vipd/vipd/election/lease"
)

// clock is CLOCK_BOOTTIME of one host. Each clock starts at a random instant and runs at its own
// rate.
type clock struct {
	began  time.Time // when the run began
	offset lease.Instant
	rate   float64
}

// drift is the greatest difference of a clock's rate from 1. Two clocks then differ by less than 10
// %, as docs/design.md requires.
const drift = 0.047

func (c clock) now() lease.Instant {
	return c.offset.Add(time.Duration(c.rate * float64(time.Since(c.began))))
}
