package agent

import (
	"cmp"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// tenure returns whether this host is serving as the holder and, if not, why.
func (s State) tenure() cluster.Tenure {
	t := cluster.Tenure{Held: s.serves()}
	if s.Lease.Held {
		t.Failure = cmp.Or(s.serviceFailure(), s.fencingFailure())
	}
	if t.Held || t.Failure != "" {
		t.Term = s.Lease.Term
	}
	if t.Held {
		t.Started = s.hasStarted() || s.Service.Renotified
		t.Up = s.isUpForClients() || (t.Started && s.Service.Drill) // a drill only fails the check
		t.Up = t.Up && !s.Addresses.areUnreachable() && !s.Health.fails()
	}
	if !t.Up {
		t.Why, t.Planned = s.interruption()
	}
	return t
}

// fencingFailure returns why the service can't start although this host has the lease, if a failed fence is the cause.
func (s State) fencingFailure() string {
	if s.Fencing.Err == "" || s.hasStarted() {
		return ""
	}
	return "the previous holder can't be fenced: " + s.FenceFailure()
}

// interruption returns why the service is not up here, as far as the cause is known, and whether an operator has asked
// for the interruption.
func (s State) interruption() (why string, planned bool) {
	_, problem := s.fitnessAndReason()
	switch {
	case s.Move.Stage >= Hooking:
		return s.Move.Reason, s.Move.Cause == cluster.ByOperator || s.Service.Drill
	case s.Removal.Active:
		return reasonRemoved, true
	case s.Orders.QuorumEnding:
		return reasonQuorumEnding, true
	case s.Orders.Halted:
		return diag.HaltReason, true
	case s.Orders.Stopping:
		return "vipd was stopped on the holder", true
	case s.Service.Restarting && s.Backoff.Failure == "":
		return diag.ReloadRestartReason, true
	case s.serves() && s.Addresses.areUnreachable():
		return s.Addresses.Obstacle, false
	case s.serves() && s.Health.fails():
		return s.Health.Reason, false
	case s.serves():
		return diag.StartReason, false
	}
	return cmp.Or(problem, s.notServingReason()), false
}
