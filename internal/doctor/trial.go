package doctor

import (
	"slices"
	"time"
)

// pingInterval is the interval between echo requests to one host. It is the shortest
// heartbeat interval with the smallest candidate detect.
const pingInterval = 10 * time.Millisecond

// trial simulates the lease that this host would have as the holder with one
// value of detect. Echo replies stand in for heartbeat responses. All times are
// relative to the start of the watch.
type trial struct {
	detect time.Duration
	needed int             // how many other hosts must respond for a majority
	newest []time.Duration // by host: the send time of the last request that it answered

	ends   time.Duration // when the lease expires; negative if there was none yet
	lost   bool          // the lease has expired and was not renewed since
	lapses int           // how often it has expired
	spare  time.Duration // minimum time remaining at a renewal
}

func newTrial(detect time.Duration, peers int) *trial {
	const never = -time.Hour
	return &trial{detect: detect, needed: (peers + 1) / 2, newest: slices.Repeat([]time.Duration{never}, peers), ends: never, lost: true, spare: detect}
}

// answered records a host's reply to the request with that number, which was
// sent at sent. Heartbeats are sent at least every fifth of detect (the rule
// "send time" says how they renew the lease), so only requests at that spacing
// count.
func (t *trial) answered(peer, number int, sent, now time.Duration) {
	if number%max(1, int(t.detect/5/pingInterval)) != 0 {
		return
	}
	t.checkExpiry(now)
	if !t.lost {
		t.spare = min(t.spare, t.ends-now)
	}
	t.newest[peer] = max(t.newest[peer], sent)
	times := slices.Sorted(slices.Values(t.newest))
	t.ends = times[len(times)-t.needed] + t.detect*3/4
	t.lost = t.ends <= now
}

// checkExpiry counts a lapse if the lease has expired.
func (t *trial) checkExpiry(now time.Duration) {
	if !t.lost && t.ends <= now {
		t.lost = true
		t.lapses++
	}
}

// suits reports whether the lease never expired or came close: at least a
// quarter of detect was always left. Under ideal conditions half is left.
func (t *trial) suits() bool { return t.lapses == 0 && t.spare >= t.detect/4 }
