package lease

import "time"

// timing holds the protocol's durations. They tolerate 10 % clock drift: a lease
// of 0.75 T, scaled by 1.1/0.9, is still shorter than a promise of 0.95 T.
//
// All members normally have the same T. While it is being changed, each member's
// bound must be at least every member's T (Rule "detect", model/detect.pml).
type timing struct {
	detect      time.Duration // T: time without contact after which a holder is considered failed
	bound       time.Duration // the longest T that any member may use
	promise     time.Duration // G: how long an acknowledgement binds its sender
	lease       time.Duration // L: lease duration, from the send time of an acknowledged request
	storedLease time.Duration // how long a promise written to the witness covers the leader: 0.75 T'
}

func timingFor(detect, bound time.Duration) *timing {
	return &timing{
		detect: detect, bound: bound, promise: promiseFor(bound), lease: leaseFor(detect), storedLease: leaseFor(StoredDetect(detect)),
	}
}

func promiseFor(detect time.Duration) time.Duration { return detect * 95 / 100 }

func leaseFor(detect time.Duration) time.Duration { return detect * 75 / 100 }

// Detect returns this member's present T.
func (p *Protocol) Detect() time.Duration { return p.times.Load().detect }

// Bound returns the longest T that any member may use. It exceeds Detect only
// while the cluster changes T.
func (p *Protocol) Bound() time.Duration { return p.times.Load().bound }

// SetDetect replaces T and its bound (Rule "detect"). Promises and a quarantine
// that have begun keep their length. The caller must also call
// [Protocol.SetRaftTimers] once Raft runs.
func (p *Protocol) SetDetect(detect, bound time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.times.Store(timingFor(detect, bound))
}
