package agent

import (
	"time"

	"github.com/vipd/vipd/election/lease"
)

// Grace is the grace period in which this host waits to regain an expired
// lease. The VIPs stay bound and the service keeps running, but the gate is
// closed, so clients cannot reach them. If the lease is regained, open
// connections resume.
type Grace struct {
	Until time.Time `json:"Until"` // zero outside a grace period
}

// inGrace reports whether this host is in a grace period.
func (s State) inGrace() bool { return !s.Grace.Until.IsZero() }

// graceExpired reports whether the grace period has expired.
func (d *decision) graceExpired() bool { return d.inGrace() && !d.now.Before(d.Grace.Until) }

// updateGrace keeps the VIPs and the service for up to Policy.Grace after the lease
// expires, and carries them over into the next lease.
func (d *decision) updateGrace() {
	g := &d.Grace
	held := d.Lease.Held
	if !d.graceAllowed() || (!held && d.graceExpired()) {
		g.Until = time.Time{}
		return
	}
	// This is read before the hook's term is extended, which would hide that the term has changed.
	regained := held && (d.inGrace() || d.Hook.Term != d.Lease.Term)
	d.Hook.extendTo(d.Lease.Term)
	if d.Policy.Fence || d.Fencing.Claimed != 0 { // a host that has never claimed owes no release
		d.Fencing.extendTo(d.Lease.Term)
	}
	switch {
	case regained:
		d.do(Bind{}) // the VIPs may have been removed meanwhile
		if d.Restart.InProgress() && !d.inGrace() {
			d.do(Announce{}) // the new process does not know when the last one was
		} else {
			d.markServing()
		}
		g.Until = time.Time{}
	case !held && !d.inGrace():
		if wait := max(d.Policy.Grace, d.Restart.Until.Sub(d.now)); wait > 0 {
			g.Until = d.now.Add(wait)
			d.do(Wait{For: wait}) // the result only wakes the agent
		}
	}
}

// graceAllowed reports whether the VIPs and the service may outlive the lease
// under which the service runs. This host must be healthy or have just restarted, and not be in a
// switchover, and no other member may have held since. That is certain if this
// host has acknowledged no other leader and no term lies between that lease and
// the current term, because a term has at most one leader. A lost carrier does not
// count, since a restarting switch takes that of every host.
func (s State) graceAllowed() bool {
	h := s.Hook
	l := s.Lease
	runs := s.Addresses.Complete && h.Wanted == Master && h.Role == Master && s.Move.Stage == Staying
	healthy := (h.Running || h.Err == "") && s.withWorkingNetwork().fitness() == lease.Ready
	follows := l.Term <= h.Term+1 || l.RaisedFrom == h.Term
	entitled := (s.Policy.Grace > 0 && healthy) || s.carriesOver()
	return runs && entitled && !l.Superseded && follows
}
