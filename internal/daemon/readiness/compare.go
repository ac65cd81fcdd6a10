package readiness

import (
	"slices"
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// The rules in this file compare the hosts' reports. What all hosts have in common is taken to be intended.

// offSegment reports a member on whose interface the holder does not answer for a VIP, if another host shows that it
// should: that one is in the VIP's subnet and this one is not, or that one gets an answer and this one gets none at all.
func (v view) offSegment(m cluster.MemberStatus) []diag.Diagnostic {
	for _, own := range v.part(m.Member).Segments {
		for _, other := range v.Members {
			if own.Shared == hostreport.No && slices.ContainsFunc(v.part(other.Member).Segments, func(s hostreport.Segment) bool {
				onlyOtherInSubnet := s.InSubnet && !own.InSubnet
				onlyOtherAnswered := s.Shared == hostreport.Yes && !own.Proxied
				return s.VIP == own.VIP && (onlyOtherInSubnet || onlyOtherAnswered)
			}) {
				return []diag.Diagnostic{diag.MemberOffSegment(m.Name, cluster.Brief(own.VIP), cluster.Brief(own.Interface), other.Name)}
			}
		}
	}
	return nil
}

// model returns the host with which m is compared, and its name in a sentence: the holder or, for the holder itself,
// the first standby that passes test.
func (v view) model(m cluster.MemberStatus, test func(cluster.Member) bool) (_ cluster.Member, name string, found bool) {
	if m.ID != v.Leader.ID {
		return v.Leader, "the holder " + v.Leader.Name, test(v.Leader)
	}
	for _, standby := range v.Members {
		if standby.ID != m.ID && !standby.Witness && v.runs(standby.ID) && test(standby.Member) {
			return standby.Member, "the standby " + standby.Name, true
		}
	}
	return cluster.Member{}, "", false
}

// itemWarnings returns what the other hosts say about their items. A failed stop is known from the log.
func (v view) itemWarnings() (all []diag.Diagnostic) {
	for _, m := range v.Members {
		for _, d := range v.part(m.Member).Warnings {
			unserved := slices.Contains(diag.Unserving(), d.Code)
			outdated := unserved && m.ID != v.Leader.ID // the report is from before a move
			if m.ID != v.ID && v.runs(m.ID) && d.Code != diag.UnitStopFailed && !outdated {
				d.Severity = diag.Warning
				d.Subject = cluster.Brief(d.Subject)
				d.Text = "on " + m.Name + ", " + cluster.Brief(d.Text)
				d.Hint = cluster.Brief(d.Hint)
				all = append(all, d.CriticalIf(unserved))
			}
		}
	}
	return all
}

// copies reports the unmanaged hosts on which a part of the service runs.
func (v view) copies() (found []diag.Diagnostic) {
	for _, m := range v.Members {
		if items := v.part(m.Member).ByHand; len(items) > 0 && m.Paused && v.runs(m.ID) {
			found = append(found, diag.ServiceRunsUnmanaged(m.Name, cluster.Brief(strings.Join(items, ", "))))
		}
	}
	return found
}

// severalPrimaries reports the holder's exclusive checks that pass on other hosts too. One with a weight is only a
// preference, such as for any of the replicas, and is reported only if it passes on all hosts.
func (v view) severalPrimaries() (found []diag.Diagnostic) {
	for _, name := range v.part(v.Leader).Exclusive {
		var passing []string
		hosts := 0
		weighted := false
		for _, m := range v.Members {
			i := slices.IndexFunc(m.Checks, func(c cluster.Check) bool { return c.Name == name })
			if i < 0 {
				continue
			}
			hosts++
			weighted = weighted || m.Checks[i].Weight != 0
			if m.Checks[i].Healthy && v.runs(m.ID) && m.Able && slices.Contains(v.part(m.Member).Exclusive, name) {
				passing = append(passing, m.Name)
			}
		}
		switch {
		case len(passing) < 2:
		case !weighted:
			found = append(found, diag.ExclusiveViolated(name, passing))
		case len(passing) == hosts:
			found = append(found, diag.ExclusivePassesEverywhere(name))
		}
	}
	return found
}
