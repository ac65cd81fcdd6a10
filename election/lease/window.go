package lease

import "time"

// windowMax is the maximum of the durations recorded in the last minute. It
// uses ten-second buckets, so a value may count for up to ten seconds longer.
type windowMax [7]struct {
	last Instant // time of the bucket's last sample; 0 if none
	most time.Duration
}

const windowStep = Instant(10 * time.Second)

// note adds a duration that was measured at now.
func (m *windowMax) note(now Instant, d time.Duration) {
	kept := &m[now/windowStep%Instant(len(m))]
	if kept.last/windowStep != now/windowStep {
		kept.most = 0
	}
	kept.last = now
	kept.most = max(kept.most, d)
}

// maximum returns the maximum, or a negative duration if there are no samples.
func (m *windowMax) maximum(now Instant) time.Duration {
	most := time.Duration(-1)
	for _, kept := range m {
		if kept.last != 0 && now.Sub(kept.last) <= time.Minute {
			most = max(most, kept.most)
		}
	}
	return most
}
