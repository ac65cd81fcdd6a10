package lease

import "time"

// This file derives the protocol's durations from T, the failure detection timeout that the configuration calls detect.
//
// A follower that acknowledges its leader promises not to vote for another member for 0.95 T. The leader's lease lasts
// 0.75 T from when it sent the request. Each host measures with its own clock, and the clocks may drift by 10 %: a
// lease, scaled by 1.1/0.9, is still shorter than a promise.
//
// All members normally have the same T. While it is being changed they do not, so each member also has a bound, which
// must be at least every member's T. Leases follow the member's own T, and promises its bound, so that every promise
// outlasts every lease (Rule "detect", test/model/detect.pml).

// timing holds the protocol's durations. It is replaced as a whole, never modified.
type timing struct {
	detect  time.Duration // T: time without contact after which a holder is considered failed
	bound   time.Duration // the longest T that any member may use; at least detect
	promise time.Duration // G: how long an acknowledgement binds its sender
	lease   time.Duration // L: lease duration, from the send time of an acknowledged request
	// storedLease is how long a promise written to a witness in an object store covers the leader. It is 0.75 of
	// [StoredDetect], since a store is too slow to be written at each heartbeat.
	storedLease time.Duration
}

func timingFor(detect, bound time.Duration) *timing {
	return &timing{
		detect: detect, bound: bound, promise: promiseFor(bound), lease: LengthFor(detect), storedLease: LengthFor(StoredDetect(detect)),
	}
}

// promiseFor returns the length of a promise under a given T.
func promiseFor(detect time.Duration) time.Duration { return detect * 95 / 100 }

// LengthFor returns the length of a lease under a given T.
func LengthFor(detect time.Duration) time.Duration { return detect * 75 / 100 }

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
