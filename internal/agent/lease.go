package agent

// Lease is the lease and leadership state that the election reports.
type Lease struct {
	Held      bool   `json:"Held"`
	Leading   bool   `json:"Leading"`   // this host is the leader; only the leader can hand over
	Ending    bool   `json:"Ending"`    // the lease expires within milliseconds unless a peer responds
	Term      uint64 `json:"Term"`      // term of the current lease, or else of the last one
	Chosen    bool   `json:"Chosen"`    // the previous holder handed over to this host although it is unhealthy
	Frozen    bool   `json:"Frozen"`    // switchovers are frozen cluster-wide
	Preferred string `json:"Preferred"` // why this host should replace the holder; empty if it should not

	Superseded bool `json:"Superseded"` // another member has been leader since this host held the lease
	Replaced   bool `json:"-"`          // and another has had the lease

	RaisedFrom uint64 `json:"-"` // the term whose lease this one continues without a gap; 0 if none
}

// isPinned reports whether a freeze keeps the lease on this host for as long as the host is eligible.
func (l Lease) isPinned() bool { return l.Frozen && l.Held }

// markTransferred records that leadership was transferred, until the next LeaseChanged.
func (l *Lease) markTransferred() {
	l.Held = false
	l.Leading = false
}

// noteLease records the lease state. In a new term the VIPs may still be bound
// from the previous one, with the gate closed in between. [decision.hold] then
// reruns the MASTER hook, unless [decision.updateGrace] carries the service over.
func (d *decision) noteLease(e LeaseChanged) {
	was := d.Lease
	d.Lease = Lease(e)
	d.Release.noteLease(d.Lease)
	d.updateRelief()
	if e.Leading != was.Leading || e.Term != was.Term || e.Chosen != was.Chosen {
		d.Search.restart()
		if e.Leading && e.Chosen && (!d.Health.Healthy || d.Backoff.Failure != "") {
			d.Search.markAlone() // the previous holder already searched for a better host
		}
	}
	if e.Ending != was.Ending && d.resetsBeforeExpiry() {
		if e.Ending {
			d.do(ResetConnections{})
		} else {
			d.do(Bind{}) // the lease was renewed after all: clients may connect again
		}
	}
	if e.Term != was.Term {
		d.noteRaisedTerm(was)
		d.Fencing.endTerm()
		d.Clearance.endTerm()
	}
}
