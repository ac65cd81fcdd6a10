package agent

import (
	"errors"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// Network tracks a fault of this host's interfaces, such as a lost carrier. A brief fault is no obstacle: a switchover,
// or the FAULT hook on a standby, would cost more than the fault.
type Network struct {
	Faulty    bool      `json:"Faulty"`    // the last known obstacle is such a fault
	Tolerated time.Time `json:"Tolerated"` // until when the fault is ignored; zero if none is being ignored
	Recovered bool      `json:"Recovered"` // a fault has ended while this host held, and may have taken VIPs and routes with it
}

// networkFault is an error of [Kernel].Bindable that the interfaces cause.
type networkFault interface {
	error
	Tolerance() time.Duration
}

// tolerance returns how long err may last without consequences; 0 unless it is a [networkFault].
func tolerance(err error) time.Duration {
	if fault, ok := errors.AsType[networkFault](err); ok {
		return fault.Tolerance()
	}
	return 0
}

// tolerates records the result of a look at the interfaces, and reports whether to ignore the obstacle for now.
func (d *decision) tolerates(obstacle string, limit time.Duration) bool {
	n := &d.Network
	n.Faulty = obstacle != "" && limit > 0
	switch {
	case !n.Faulty || d.Addresses.Obstacle != "":
		n.Recovered = n.Recovered || (obstacle == "" && n.waits())
	case !n.waits():
		n.Tolerated = d.now.Add(limit)
		d.do(Wait{For: limit}) // the result wakes the agent, which looks again
		return true
	case d.now.Before(n.Tolerated):
		return true
	}
	n.Tolerated = time.Time{}
	return false
}

// waits reports whether a fault is being ignored.
func (n Network) waits() bool { return !n.Tolerated.IsZero() }

// overdue reports whether the interfaces must be examined again.
func (n Network) overdue(now time.Time) bool { return n.waits() && !now.Before(n.Tolerated) }

// markRecovered records the end of an obstacle that this host has held through.
func (n *Network) markRecovered() { n.Recovered = true }

// takeRecovered reports, once, that a fault has ended.
func (n *Network) takeRecovered() (recovered bool) {
	recovered = n.Recovered
	n.Recovered = false
	return recovered
}

// withWorkingNetwork returns s without the effects of a lost carrier on its fitness.
func (s State) withWorkingNetwork() State {
	if s.Network.Faulty {
		s.Addresses.ignoreObstacle()
	}
	s.Health.ignoreLinks()
	return s
}

// lookTimeout is how long the end of a lease waits for a look at the interfaces, which any program can hold up.
const lookTimeout = 20 * time.Millisecond

// causeOfLoss returns the fault of the interfaces as an event if e is the expiry of a serving holder's lease; else nil. The
// kernel reports a lost carrier up to a second late. The hook would get BACKUP then, and FAULT only after the successor
// has started. A fault that has cost the lease is not tolerated any more.
func (a *Agent) causeOfLoss(e Event) Event {
	s := a.State()
	next, isLease := e.(LeaseChanged)
	isSurprise := s.serves() && s.Move.Stage == Staying && s.Addresses.Obstacle == ""
	mayRegain := s.Policy.Grace > 0 || s.Restart.InProgress()
	if !isLease || next.Held || !isSurprise || mayRegain {
		return nil
	}
	found := make(chan error, 1)
	a.background.Go(func() { found <- a.cfg.Kernel.Bindable() })
	select {
	case err := <-found:
		if tolerance(err) > 0 {
			return Bindable{Err: hint.Text(err), OfRoutes: isOfRoutes(err)}
		}
	case <-time.After(lookTimeout):
	}
	return nil
}
