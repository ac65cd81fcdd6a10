package failover

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// cannotFence returns why the fence agent of by would fail against target, if that is known.
func (v view) cannotFence(by, target cluster.MemberStatus) (why string, missing bool) {
	f := v.part(by.Member).Fencing
	switch {
	case f == nil || by.Witness || target.Witness:
		return "", false
	case slices.Contains(f.Missing, target.Name):
		return "fencing.targets lacks it", true
	}
	return cluster.Brief(f.Devices[target.Name].Failure), false
}

// fencing judges the fence agent of a successor. It fails without the holder's device, and with any target missing.
// The device of another host is needed only if that one takes over first.
func (v view) fencing(m cluster.MemberStatus) (failures, doubts []diag.Diagnostic) {
	f := v.part(m.Member).Fencing
	if f == nil {
		return nil, nil
	}
	for _, target := range v.Members {
		holds := target.ID == v.Leader.ID
		why, missing := v.cannotFence(m, target)
		_, tested := f.Devices[target.Name]
		switch {
		case why != "" && (holds || missing) && !f.Proceeds:
			failures = append(failures, diag.FenceUnavailable(target.Name, []string{m.Name}, why, missing))
		case why != "":
			doubts = append(doubts, diag.FenceUnavailable(target.Name, []string{m.Name}, why, missing))
		case holds && !tested:
			doubts = append(doubts, diag.FailoverUnverified(m.Name, m.Name+" has not tested the fence device of "+target.Name+" yet"))
		}
	}
	return failures, doubts
}

// unfenceable has one warning for each host that a running one could not fence.
func (v view) unfenceable() (all []diag.Diagnostic) {
	for _, target := range v.Members {
		var names []string
		var why string
		var missing bool
		for _, by := range v.Members {
			if reason, lacks := v.cannotFence(by, target); reason != "" && v.runs(by.ID) {
				if names = append(names, by.Name); why == "" {
					why, missing = reason, lacks
				}
			}
		}
		if len(names) > 0 {
			all = append(all, diag.FenceUnavailable(target.Name, names, why, missing))
		}
	}
	return all
}
