// Package permit stands between a group's lease and its gate. The lease excludes the other members of the group. The
// permit keeps the gate closed while something else forbids the VIPs on this host.
//
// The gate is the kernel's filter, which passes the VIPs' packets until a deadline. There are two conditions. The VIPs
// are granted if the cluster's log gives them to this group and to no other. They are vacant if no machine outside the
// cluster answers for them. The permit never gives the gate a later deadline than the lease's.
package permit

import "github.com/vipd/vipd/election/lease"

// Permit passes the lease's deadline to the gate while the VIPs are granted and vacant. A new one has neither. Its
// methods are safe for concurrent use, and do not block for long.
type Permit struct {
	gate    lease.Gate
	probe   func() // asks for a probe
	changed func()

	mu lease.Mutex
	// deadline is the last one of the lease; 0 without a lease. It is kept, so that the gate opens as soon as the
	// conditions hold.
	deadline int64
	// granted and vacant are the last arguments of their setters.
	granted bool
	vacant  bool
}

// New returns the permit for a gate. It calls probe when a lease waits for [Permit.SetVacant], and changed when
// [Permit.Allows] may have changed. Neither may block or call the Permit.
func New(gate lease.Gate, probe, changed func()) *Permit {
	return &Permit{gate: gate, probe: probe, changed: changed}
}

// SetDeadline implements [lease.Gate]. A deadline of 0 always reaches the gate, since closing it needs no permission.
func (p *Permit) SetDeadline(boottime int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deadline = boottime
	if boottime == 0 {
		p.gate.SetDeadline(0)
	}
	p.open()
}

// SetGranted says whether the group has the grants of all VIPs that the gate may cover. Their loss closes the gate at
// once, since another group may have them.
func (p *Permit) SetGranted(granted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if granted == p.granted {
		return
	}
	p.granted = granted
	if !granted {
		p.gate.SetDeadline(0)
	}
	p.open()
	p.changed()
}

// SetVacant says whether it is known that no machine outside the cluster has the VIPs. Without that the gate only
// gets no later deadline, since doubt is no reason to interrupt a lease.
func (p *Permit) SetVacant(vacant bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.vacant = vacant
	if vacant {
		p.open()
	}
	p.changed()
}

// open passes the deadline on if nothing forbids that. The caller holds p.mu, so that an older deadline cannot overtake
// a closing.
func (p *Permit) open() {
	switch {
	case p.deadline == 0 || !p.granted:
	case p.vacant:
		p.gate.SetDeadline(p.deadline)
	default:
		p.probe()
	}
}

// Vacant returns the value of the last [Permit.SetVacant].
func (p *Permit) Vacant() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.vacant
}

// Allows reports whether a lease opens the gate.
func (p *Permit) Allows() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.granted && p.vacant
}
