package witness

import (
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/hint"
)

// This file keeps track of how the object store answers this host. That feeds the status, and decides whether Raft sees
// the witness as reachable: heartbeats to the witness are answered locally, so Raft would otherwise never notice that
// the store has failed.

// figures holds this host's statistics on the store. [Voter.mu] guards it.
type figures struct {
	answered  lease.Instant   // send time of the last successful request; 0 if there was none
	failing   lease.Instant   // time of the first failure since then; 0 if there was none
	lastErr   error           // the last request's error
	lost      bool            // the object was rolled back; this Voter never uses it again
	latencies []time.Duration // recent write latencies
	size      int             // object size in bytes
}

// maxLatencies is the number of write latencies to keep.
const maxLatencies = 100

// note records the result of a request.
func (f *figures) note(sent, now lease.Instant, err error) {
	f.lastErr = err
	switch {
	case err == nil:
		f.answered = sent
		f.failing = 0
	case f.failing == 0:
		f.failing = now
	}
}

// wrote records the latency and the size of a successful write.
func (f *figures) wrote(took time.Duration, size int) {
	f.latencies = append(f.latencies[max(0, len(f.latencies)+1-maxLatencies):], took)
	f.size = size
}

// checkReachable returns an error if the witness counts as unreachable because the
// store has not responded recently. That makes Raft step down on a leader that
// reaches neither the other host nor the store.
func (v *Voter) checkReachable() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch f := v.store; {
	case leftOut(ruleSendTime): // safety does not depend on this check, but it would almost mask the mutant
	case f.lost:
		return errRolledBack
	case f.failing != 0 && (v.seen.object == nil || v.Now().Sub(f.failing) > 2*v.renewal()):
		return f.lastErr
	case v.seen.object == nil:
		return errUnread
	}
	return nil
}

func (v *Voter) isRolledBack() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.store.lost
}

var errUnread = errors.New("the object was not read yet")

// Status returns this host's view of the object and the store. It does not
// block.
func (v *Voter) Status() cluster.WitnessStatus {
	now := v.Now()
	degraded := v.Protocol.Stored.Degraded() != 0
	changed := max(v.began, v.Protocol.Stored.Changed())
	v.mu.Lock()
	defer v.mu.Unlock()
	f := v.store
	s := cluster.WitnessStatus{
		ID: string(v.ID), Degraded: degraded, For: now.Sub(changed), Contact: -1,
		Lost: f.lost || errors.Is(f.lastErr, errGone), Write: -1, Size: f.size,
	}
	if f.answered != 0 {
		s.Contact = now.Sub(f.answered)
	}
	if f.lastErr != nil {
		s.Trouble = hint.Text(f.lastErr)
	}
	if len(f.latencies) > 0 {
		sorted := slices.Sorted(slices.Values(f.latencies))
		s.Write = sorted[len(sorted)*99/100]
	}
	if v.seen.object != nil {
		s.Counter = v.seen.Count
		s.Promised = string(v.seen.Promised)
	}
	return s
}
