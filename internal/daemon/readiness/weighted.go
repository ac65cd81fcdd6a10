package readiness

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// A check with a weight only lowers the priority, so a standby on which it fails counts as healthy and takes over. Such
// a check often tests the service itself, as most that come from keepalived do. The rules in this file therefore report
// it. They do not change the standby's rank, because the weight already says what the operator wants.

// unmetChecks returns the weighted checks that do not pass on a standby. An exclusive one is meant not to.
func (v view) unmetChecks(m cluster.MemberStatus) []cluster.Check {
	part, reported := v.Reports[m.ID].Groups[v.group]
	if !reported || m.ID == v.Leader.ID || m.ObstacleKind(v.Detect) != cluster.NoObstacle {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(m.Checks), func(c cluster.Check) bool {
		return c.Weight == 0 || c.Healthy || slices.Contains(part.Exclusive, c.Name)
	})
}

// failingChecks reports the first unmet check whose last run has failed. The others have yet to run or to reach rise.
func (v view) failingChecks(m cluster.MemberStatus) []diag.Diagnostic {
	for _, c := range v.unmetChecks(m) {
		if c.Reason != "" {
			return []diag.Diagnostic{diag.StandbyCheckFails(m.Name, cluster.Brief(c.Name), cluster.Brief(c.Reason))}
		}
	}
	return nil
}

// isRelieved reports whether a standby that is not known to fail would take over from the winner of the election at once.
// Such a standby has the higher priority, and yet can lose the election: for example, if its last run of the service
// has failed.
func (v view) isRelieved(winner cluster.MemberStatus) bool {
	return v.Frozen == nil && slices.ContainsFunc(v.running, func(m cluster.MemberStatus) bool {
		preempts := m.ID != v.Leader.ID && m.Preempt && m.Preempts(winner.Member, !m.HoldDown.IsZero())
		return preempts && len(v.failures(m)) == 0 && len(v.failingChecks(m)) == 0
	})
}
