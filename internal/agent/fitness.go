package agent

import (
	"cmp"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
)

const (
	reasonPaused       = "paused by an operator"
	reasonQuorumEnding = diag.QuorumEndingReason
	reasonAllUnhealthy = "all hosts are unhealthy, and all_unhealthy is release"
)

func (s State) fitness() lease.Fitness {
	fitness, _ := s.fitnessAndReason()
	return fitness
}

// fitnessAndReason returns this host's fitness and, unless the fitness is Ready, the reason. An unhealthy holder keeps
// the lease until a better host takes over. If there is no better host, Policy.Release decides.
func (s State) fitnessAndReason() (lease.Fitness, string) {
	problem := s.unhealthyReason()
	switch {
	// The cases that forbid holding come first, so that the lack of a successor cannot make such a host the last
	// resort. The pause precedes Ready, since a paused holder must hand over even if it is healthy.
	case s.Orders.Done, s.Orders.Stopping && !s.Lease.Held:
		return lease.Unable, "stopping"
	case s.Policy.Witness:
		return lease.Unable, "a witness"
	case !s.Gate.Armed && s.Gate.Err == "":
		return lease.Unable, "the gate is not armed yet"
	case !s.Gate.Armed:
		return lease.Unable, "the gate is not armed: " + s.Gate.Err
	case s.Orders.Paused && !s.Lease.Held && !s.Orders.Unrelieved:
		return lease.Unable, reasonPaused
	case s.Orders.QuorumEnding:
		return lease.Unable, cmp.Or(problem, reasonQuorumEnding)
	case s.Orders.Halted:
		return lease.Unable, cmp.Or(problem, diag.HaltReason)
	case !s.Health.Known:
		return lease.Unable, "not every check has run yet"
	case s.Health.Excluded != "":
		return lease.Unable, cmp.Or(problem, "an exclusive check does not pass here: "+s.Health.Excluded)
	case s.released():
		return lease.Unable, reasonAllUnhealthy
	case s.Orders.Paused && !s.Lease.Held && s.Search.Alone:
		return lease.LastResort, reasonPaused
	case s.Orders.Paused:
		return lease.Unwell, reasonPaused
	case s.Health.Healthy && problem == "":
		return lease.Ready, ""
	case s.Search.Alone && !s.Policy.Release:
		return lease.LastResort, problem
	}
	return lease.Unwell, problem
}

// stopsUnderLease reports whether a holder that may not hold any more keeps its lease until the service has stopped. No
// other host waits for the lease then, and without the lease a watchdog would cut the stop short.
func (s State) stopsUnderLease() bool {
	stops := s.Hook.Role == Master || (s.Hook.Running && s.MayRun())
	unwanted := (s.Orders.Halted || s.released()) && s.Health.Excluded == ""
	holds := s.Lease.Held && s.Gate.Armed && !s.Orders.Done
	return s.Policy.Fence && holds && unwanted && stops
}

// unhealthyReason returns why this host is unhealthy, or "". A failing check takes
// precedence over an obstacle, and an obstacle over a backoff.
func (s State) unhealthyReason() string {
	switch {
	case !s.Health.Healthy:
		return s.Health.Reason
	case s.obstacle() != "":
		return s.obstacle()
	}
	return s.Backoff.Failure
}

// retryAt returns the end of the backoff as a Unix time, or 0 if this host would still be unhealthy then. Without a
// successor this host keeps trying anyway.
func (s State) retryAt() int64 {
	b := s.Backoff
	_, reason := s.fitnessAndReason()
	decidesHealth := b.Failure != "" && reason == b.Failure
	drilled := b.Service && s.Service.Drill
	if !decidesHealth || s.Search.Alone || drilled {
		return 0
	}
	return s.BackoffEnd().Unix()
}

// onlyExcluded reports whether nothing but an exclusive check or a halt keeps this host from holding. Such a host is a
// normal standby.
func (s State) onlyExcluded() bool {
	return (s.Health.Excluded != "" || s.Orders.Halted) && s.Gate.Armed && s.unhealthyReason() == ""
}

// released reports whether this host gives up the VIPs because no host is
// healthy (all_unhealthy: release).
func (s State) released() bool {
	return s.Search.Alone && (!s.Health.Healthy || s.Backoff.Service) && s.Policy.Release
}

// obstacle returns a known reason why binding the VIPs or starting the hooks
// would fail, or "". An obstacle makes this host ineligible as a successor;
// unlike a backoff, the effect ends as soon as the obstacle clears.
func (s State) obstacle() string {
	if s.Addresses.Obstacle != "" {
		return "the VIPs can't be bound: " + s.Addresses.Obstacle
	}
	return s.Hook.Obstacle
}

// withoutWait returns s without an obstacle that is only a wait for the cluster, which must raise no alarm.
func (s State) withoutWait() State {
	if s.Addresses.IsWait {
		s.Addresses.ignoreObstacle()
	}
	return s
}

// noteObstacle stores obstacle in *which. An empty string clears the obstacle.
func (d *decision) noteObstacle(which *string, obstacle string) {
	if (*which == "") != (obstacle == "") {
		d.Search.restart()
	}
	*which = obstacle
}
