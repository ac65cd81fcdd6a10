package agent

import "github.com/vipd/vipd/election/lease"

// Release tracks the record that this host has stopped its service cleanly, which keeps the next holder from
// fencing it. A switchover writes that record, see [decision.transferLease]. An ineligible leader that has no
// successor writes it at once, because it may never get to hand over.
type Release struct {
	Term     uint64 `json:"Term"`     // the last term in which this host has had the lease
	Running  bool   `json:"Running"`  // a [RecordRelease] is in progress
	Failed   bool   `json:"Failed"`   // the last one has failed: wait for the next tick
	Recorded uint64 `json:"Recorded"` // the last term whose release needs no further attempt
	Void     uint64 `json:"Void"`     // the last term in which a release was attempted, until a [Claim] in that term succeeds
}

// noteLease records the term of a lease. A leader without one is no holder, and has nothing to release.
func (r *Release) noteLease(l Lease) {
	if l.Held {
		r.Term = l.Term
	}
}

// hasStopped reports whether the service was stopped cleanly and clients cannot reach the VIPs here.
func (s State) hasStopped() bool {
	h := s.Hook
	stopSucceeded := h.settled() && h.Role != "" && h.Role != Master && h.Err == ""
	return stopSucceeded && !s.Run.Left && s.silenced()
}

// owesRelease reports whether the next holder would fence this host for its last lease. That lease may have ended.
func (s State) owesRelease() bool {
	return (s.Policy.Fence || s.Fencing.Claimed == s.Release.Term) && s.Release.Term > s.Release.Recorded
}

// recordRelease records the release of a leader that has no successor. The record waits while an item may run, such as
// one that an operator has started since the stop: the next holder may take the record for proof that nothing
// runs here.
func (d *decision) recordRelease() {
	r := &d.Release
	noSuccessor := d.Lease.Leading && d.Search.Alone && d.Move.Stage == Staying
	idle := d.fitness() == lease.Unable && !d.Fencing.Claiming
	due := d.Policy.Fence && d.owesRelease() && d.hasStopped() && !d.MayRun()
	mayTry := !r.Running && (!r.Failed || d.retry)
	if noSuccessor && idle && due && mayTry {
		r.Running = true
		// The term is void from the attempt on, since a write that seems to fail may still reach the log.
		r.Void = r.Term
		d.do(RecordRelease{r.Term})
	}
}

func (d *decision) noteReleaseRecorded(e ReleaseRecorded) {
	r := &d.Release
	r.Running = false
	r.Failed = e.Err != ""
	if !r.Failed {
		r.Recorded = max(r.Recorded, e.Term)
	}
}

// handOver records that a switchover writes the release of term.
func (r *Release) handOver(term uint64) { r.Recorded = term }

// revoke records that the cluster counts this host as the holder of term again.
func (r *Release) revoke(term uint64) {
	if r.Void == term {
		r.Void = 0
		r.Recorded = 0
	}
}

// isReleased reports whether the cluster may take the present lease for released. Then this host must claim again
// before it binds, or nobody would fence it after a crash.
func (s State) isReleased() bool { return s.Release.Void != 0 && s.Release.Void == s.Lease.Term }
