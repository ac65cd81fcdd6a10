package agent

import (
	"strings"
	"time"

	"github.com/vipd/vipd/election/lease"
)

// announceDuration is how long the VIPs are announced, once a second, after binding.
const announceDuration = 5 * time.Second

// Addresses is the known state of the VIPs on this host.
type Addresses struct {
	Bound     bool      `json:"Bound"`     // a VIP may be present; false only after the kernel has removed them all
	Complete  bool      `json:"Complete"`  // all VIPs are bound, and were bound under a lease
	Since     time.Time `json:"Since"`     // when all were first bound under the latest lease
	Added     time.Time `json:"Added"`     // when a reload last added a VIP to those already bound
	BindErr   string    `json:"BindErr"`   // why the last Bind failed; empty on success
	UnbindErr string    `json:"UnbindErr"` // why the last Unbind failed; empty on success
	Expired   bool      `json:"Expired"`   // the VIPs that Unbind could not remove have reached the end of their lifetime
	Obstacle  string    `json:"Obstacle"`  // why Bind would fail, such as a missing interface; empty if no cause is known
	// OfRoutes says that Obstacle concerns only a route or a rule. Clients may then reach the VIPs nonetheless.
	OfRoutes bool `json:"OfRoutes"`
	// IsWait says that Obstacle is only a wait for the cluster's answer. The wait makes this host ineligible, and is no
	// fault.
	IsWait bool `json:"IsWait"`
}

// areUnreachable reports whether an obstacle, such as a lost carrier, is known to keep clients from bound VIPs.
func (a Addresses) areUnreachable() bool { return a.Obstacle != "" && !a.OfRoutes }

// boundUnderLease reports whether this host bound the VIPs under a lease, fully or in
// part. Otherwise any VIPs present are leftovers that could not be removed.
func (a Addresses) boundUnderLease() bool { return a.Complete || a.BindErr != "" }

// ignoreObstacle forgets the obstacle.
func (a *Addresses) ignoreObstacle() { a.Obstacle = "" }

// silenced reports whether clients cannot reach the VIPs here once this host has given up its lease. Then a
// failure to remove them delays neither a switchover nor a shutdown.
func (s State) silenced() bool {
	a := s.Addresses
	return !a.Bound || (a.UnbindErr != "" && (s.Gate.Armed || a.Expired))
}

// noteBound records the result of [Bind]. A failure with a known cause needs no
// backoff, because the agent sees when the cause goes away. Any other failure
// starts a backoff, which the next success ends unless the failure has
// recurred. Without some of its routes, a host serves only as the last resort, or
// until it has handed over.
func (d *decision) noteBound(e Bound) {
	a := &d.Addresses
	if e.Err != "" && e.Tolerate > 0 && a.Complete && d.tolerates(e.Obstacle, e.Tolerate) {
		return
	}
	recovered := a.BindErr != "" && e.Err == "" && d.Backoff.Failures <= 1
	usable := e.Err == "" || (e.OfRoutes && (a.Complete || d.isLastResort()))
	a.Bound = true
	a.Complete = usable
	a.BindErr = e.Err
	a.UnbindErr = ""
	d.Connections.settle()
	d.noteObstacle(&a.Obstacle, e.Obstacle)
	a.OfRoutes = e.ObstacleOfRoutes
	a.IsWait = e.ObstacleIsWait
	switch {
	case e.Err != "" && e.Obstacle == "":
		d.backOff("the VIPs can't be bound: "+e.Err, false)
	case recovered:
		d.endBindBackoff()
	}
}

func (d *decision) noteUnbound(e Unbound) {
	a := &d.Addresses
	a.Bound = e.Err != ""
	a.Complete = false
	a.UnbindErr = e.Err
	a.BindErr = ""
	a.Expired = a.Bound && e.Expired
}

// noteBindable records whether the VIPs can be bound. Once an obstacle clears,
// the agent retries immediately.
func (d *decision) noteBindable(e Bindable) {
	if d.tolerates(e.Err, e.Tolerate) {
		return
	}
	if d.Addresses.Obstacle != "" && e.Err == "" {
		d.Addresses.BindErr = ""
		if d.Addresses.Complete {
			d.Network.markRecovered()
		}
	}
	d.noteObstacle(&d.Addresses.Obstacle, e.Err)
	d.Addresses.OfRoutes = e.OfRoutes
	d.Addresses.IsWait = e.IsWait
}

func (d *decision) noteDrift(e Drifted) {
	if len(e.Strays) > 0 && !d.Addresses.Bound {
		d.Interference.note("put "+strings.Join(e.Strays, ", "), d.now)
	}
	switch recovered := d.Network.takeRecovered(); {
	case !d.mayKeep():
		d.do(Unbind{})
	case d.inGrace(), d.Network.waits():
		// the next tick or check binds what is missing
	case (e.Missing || recovered) && d.Addresses.Complete && d.Move.keepsAddresses():
		if d.Addresses.Obstacle == "" && !recovered { // otherwise the VIP disappeared with its interface
			d.Interference.note("removed a VIP while this host held it; routes with it as their source come back only if they are in vip.routes", d.now)
		}
		d.do(Bind{})
		d.do(Announce{})
	}
}

// renew extends the lifetime of the bound VIPs and retries a failed Bind. It
// keeps renewing while the service stops, which may take a long time.
func (d *decision) renew() {
	switch a := d.Addresses; {
	case !a.Bound, d.graceExpired(): // [decision.updateGrace] ends the grace period
	case !d.mayKeep(), !d.Move.keepsAddresses(), !a.boundUnderLease():
		d.do(Unbind{})
	default:
		d.do(Bind{})
		switch {
		case d.inGrace():
		case d.now.Sub(a.Since) < announceDuration:
			d.do(Announce{})
		case d.now.Sub(a.Added) < announceDuration:
			d.do(AnnounceAdded{})
		}
	}
}

// hold binds the VIPs and starts the service, or releases both if this host may
// not hold. A host that should hand over binds only if no other host can take
// over.
func (d *decision) hold() {
	switch {
	// The cases go from the reasons to let go to the steps of a start. Binding takes one step, and the service starts
	// in a later one, when [Bound] has made the addresses complete. Only vip_after starts units before that.
	case !d.mayHold():
		d.release()
	case !d.cleared():
		d.unbind()
		d.want(d.roleWithoutLease(), 0)
	case d.Orders.Stopping, d.Removal.Active:
		// start nothing new
	case d.Addresses.Complete:
		if d.Hook.WantedTerm != d.Lease.Term {
			d.markServing()
		}
		d.runService()
	case !d.mayBegin():
	case d.Policy.VIPLater && !d.hasReachedVIPs():
		d.want(Master, d.Lease.Term)
	case d.Addresses.BindErr == "":
		d.do(Bind{})
	}
}

// markServing records that the VIPs are reachable from now on, and announces them.
func (d *decision) markServing() {
	d.Addresses.Since = d.now
	d.do(Announce{})
}

// markAdded records that a reload added VIPs.
func (a *Addresses) markAdded(now time.Time) { a.Added = now }

// mayBegin reports whether this host may start binding the VIPs.
func (d *decision) mayBegin() bool {
	return d.fitness() == lease.Ready || d.isLastResort()
}

// isLastResort reports whether this host should hold although it is unhealthy, because no other host will.
func (s State) isLastResort() bool { return (s.Search.Alone || s.Lease.Frozen) && !s.released() }

// release removes the VIPs and stops the service. During shutdown it then exits.
func (d *decision) release() {
	d.unbind()
	d.want(d.roleWithoutLease(), 0)
	if d.Orders.Stopping && d.mayExit() {
		d.finishStop()
	}
}

// mayExit reports whether a daemon that is stopping has nothing left to wait for.
func (d *decision) mayExit() bool {
	return !d.Lease.Leading && d.silenced() && (d.Hook.settled() || d.Orders.Urgent)
}

// unbind removes the VIPs. After a failure, the next tick retries.
func (d *decision) unbind() {
	if !d.Addresses.Bound || d.Addresses.UnbindErr != "" {
		return
	}
	d.leaveConnections()
	d.do(Unbind{})
}
