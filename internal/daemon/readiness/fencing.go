package readiness

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// cannotFence has a diagnostic for each reason why the fence agents of some members would fail against target: they
// lack its target, or its device fails. missing reports the first.
func (v view) cannotFence(target cluster.MemberStatus, members ...cluster.MemberStatus) (found []diag.Diagnostic, missing bool) {
	var lacking, failing []string
	var why string
	for _, m := range members {
		switch f := v.part(m.Member).Fencing; {
		case f == nil || m.Witness || target.Witness || !v.runs(m.ID):
		case slices.Contains(f.Missing, target.Name):
			lacking = append(lacking, m.Name)
		case f.Devices[target.Name].Failure != "":
			failing = append(failing, m.Name)
			why = f.Devices[target.Name].Failure
		}
	}
	if len(lacking) > 0 {
		found = append(found, diag.FenceTargetMissing(target.Name, lacking))
	}
	if len(failing) > 0 {
		found = append(found, diag.FenceUnavailable(target.Name, failing, cluster.Brief(why)))
	}
	return found, len(lacking) > 0
}

// fencing judges the fence agent of a successor. It fails without the holder's device, and with any target missing.
// The device of another host is needed only if that one takes over first.
func (v view) fencing(m cluster.MemberStatus) (failures, doubts []diag.Diagnostic) {
	f := v.part(m.Member).Fencing
	mode := v.PairMode()
	watched := slices.Contains(v.part(v.Leader).Settings, hostreport.WatchdogKey) // then the agent only saves time
	if f == nil || mode == pair.Confirm || (watched && mode != pair.Fence) {
		return nil, nil
	}
	for _, target := range v.Members {
		holds := target.ID == v.Leader.ID
		found, missing := v.cannotFence(target, m)
		_, tested := f.Devices[target.Name]
		switch {
		case len(found) > 0 && (holds || missing) && !f.Proceeds:
			failures = append(failures, found...)
		case len(found) > 0:
			doubts = append(doubts, found...)
		case holds && !tested:
			doubts = append(doubts, diag.FailoverUnverified(m.Name, m.Name+" has not tested the fence device of "+target.Name+" yet"))
		}
	}
	return failures, doubts
}

// unfenceable warns of each host that a running one could not fence.
func (v view) unfenceable() (all []diag.Diagnostic) {
	for _, target := range v.Members {
		found, _ := v.cannotFence(target, v.Members...)
		all = append(all, found...)
	}
	return all
}
