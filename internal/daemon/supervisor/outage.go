package supervisor

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/services"
)

// This file tells a host whose service has failed how the service fares on the others. Its back-off protects only a
// holder that serves, and its failure is forgotten once a cause that it shared with another host has gone. The
// back-off also protects a start that is only slow, which a retry would end.

// outage follows the other hosts while this one has a failure. Only the agent's goroutine uses it.
type outage struct {
	// alike has the IDs of the members whose service was down at the same time as this host's.
	alike []string
	// unserved says that no holder is known to serve.
	unserved bool
}

// observeOutage updates g.outage. It reports whether the service runs again on a host on which it had failed too.
func (g *Supervisor) observeOutage() (repaired bool) {
	o := &g.outage
	state := g.Agent.State()
	backsOff := state.Backoff.Failure != ""
	if !backsOff && !state.Risks.ServiceFailed {
		*o = outage{}
		return false
	}
	s := g.Node.Outline()
	o.unserved = !serves(s.Leader, state.Policy.HolderChecks)
	for _, m := range s.Members {
		isDown := m.ServiceFailed && !m.Healthy && !m.Paused && !m.Excluded && !m.Stopped
		if backsOff && isDown && m.ID != s.ID && !slices.Contains(o.alike, m.ID) {
			o.alike = append(o.alike, m.ID)
		}
	}
	if !s.Leader.Healthy || s.Leader.ServiceFailed {
		return false
	}
	// A holder on which the service has not failed ends the outage too, and shows nothing about the cause.
	repaired = slices.Contains(o.alike, s.Leader.ID)
	o.alike = nil
	return repaired
}

// observeStart reports whether the last failure on this host may be a start that needs more time: when a holder check
// failed, the units ran and had not opened their port yet, and they have run since.
func (g *Supervisor) observeStart() bool {
	state := g.Agent.State()
	switch s := state.Service; {
	case state.Hook.Role == agent.Master && state.Hook.Err != "":
		g.startsSlowly = false
	case !s.Checking:
	case s.Failure == "":
		g.startsSlowly = !s.Passed && g.Interruptions.Present().Cause == services.ByStart && g.Units.AreUp()
	default:
		g.startsSlowly = g.startsSlowly && g.Units.AreUp()
	}
	return g.startsSlowly
}

// serves reports whether nothing says that the leader fails its clients. Without holder checks, a check with a weight
// may be all that tests the service.
func serves(leader cluster.Member, holderChecks bool) bool {
	checkFails := slices.ContainsFunc(leader.Checks, func(c cluster.Check) bool {
		return !c.Healthy && (c.Weight == 0 || !holderChecks)
	})
	onlyPaused := leader.Paused && leader.Able && !leader.ServiceFailed
	return (leader.Healthy || onlyPaused) && !checkFails
}
