package cluster

import "cmp"

// DefaultPriority is the priority of a member that does not report a priority.
const DefaultPriority = 100

// Priority returns a host's priority, 1 to 254, after applying the check
// weights to base. A base of 0 means [DefaultPriority].
func Priority(base int, checks []Check) int {
	return min(max(cmp.Or(base, DefaultPriority)+priorityAdjustment(checks), 1), 254)
}

// priorityAdjustment returns the priority adjustment from the check weights. As in
// keepalived.conf(5), a negative weight applies while the check fails, and a
// positive one while it succeeds.
func priorityAdjustment(checks []Check) int {
	sum := 0
	for _, c := range checks {
		if c.Healthy == (c.Weight > 0) {
			sum += c.Weight
		}
	}
	return sum
}

// BasePriority returns the member's priority without its checks.
func (m Member) BasePriority() int { return cmp.Or(m.Base, DefaultPriority) }

// EffectivePriority returns the member's priority, 1 to 254. A member that has not reported
// yet has [DefaultPriority]. A member that its cloud is about to interrupt has 1.
func (m Member) EffectivePriority() int {
	if m.Cloud.Interrupts {
		return 1
	}
	return cmp.Or(m.Priority, DefaultPriority)
}
