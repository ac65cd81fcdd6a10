package readiness

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// The rules in this file read what the hosts have seen on themselves; see [hostreport.SelfCheck]. They feed the verdict,
// the warnings, and [NoService], by which the election ranks a host.

// findings returns a member's findings for this group that have the given effect.
func (v view) findings(m cluster.MemberStatus, effect hostreport.Effect) (found []diag.Diagnostic) {
	parts := v.Reports[m.ID].Groups
	all := parts[""].SelfCheck.Findings
	if v.group != "" {
		all = slices.Concat(parts[v.group].SelfCheck.Findings, all)
	}
	for _, p := range all {
		// The holder's report may be from before the move. On a paused host, an operator may run the service by hand.
		outdated := p.Code == diag.CodeUnitCannotStart && (m.ID == v.Leader.ID || m.Paused)
		if p.Effect == effect && slices.Contains(p.Groups, v.group) && !outdated {
			p.Severity = diag.Warning
			p.Subject = m.Name
			p.Text = cluster.Brief(p.Text)
			p.Hint = cluster.Brief(p.Hint)
			found = append(found, p.Diagnostic)
		}
	}
	return found
}

// foreseenFailures returns why clients would not be served by m, according to its own host.
func (v view) foreseenFailures(m cluster.MemberStatus) []diag.Diagnostic {
	return v.findings(m, hostreport.NoService)
}

// foreseenDoubts returns what may keep m from serving. A source check counts only if the holder has none: the clients
// of a holder with the same setting are evidently in the VIP's own subnet.
func (v view) foreseenDoubts(m cluster.MemberStatus) []diag.Diagnostic {
	doubts := v.findings(m, hostreport.Doubt)
	drops := func(id string) hostreport.Evidence { return v.Reports[id].Groups[""].SelfCheck.DropsRouted[v.group] }
	if drops(m.ID) == hostreport.Yes && drops(v.Leader.ID) == hostreport.No {
		why := m.Name + " has a strict rp_filter, which would drop what clients behind a router send, unlike the holder"
		doubts = append(doubts, diag.FailoverUnverified(m.Name, why))
	}
	return doubts
}

// foreseenWarnings returns the findings of the running members that are certain.
func (v view) foreseenWarnings() (all []diag.Diagnostic) {
	for _, m := range v.Members {
		if v.runs(m.ID) {
			all = slices.Concat(all, v.foreseenFailures(m), v.findings(m, hostreport.Notice))
		}
	}
	return append(all, v.unprobedHolder()...)
}

// unprobedHolder reports a holder that a load balancer leaves out. If no host is probed, there may be no load balancer
// yet, and with the relay clients reach the holder through the standbys.
func (v view) unprobedHolder() []diag.Diagnostic {
	holder := v.part(v.Leader)
	if holder.Probed != hostreport.No || slices.Contains(holder.Settings, "relay") || !v.runs(v.Leader.ID) {
		return nil
	}
	for _, m := range v.Members {
		if v.runs(m.ID) && v.part(m.Member).Probed == hostreport.Yes {
			return []diag.Diagnostic{diag.HolderUnprobed(v.Leader.Name, m.Name)}
		}
	}
	return nil
}

// HolderBinds returns [hostreport.SelfCheck.Binds] of another host that leads the group, and whether there is a report
// of one.
func (g *GroupCheck) HolderBinds() (binds []hostreport.Bind, reported bool) {
	s := g.Node.Outline()
	part, reported := g.Verifier.Knowledge(s.ID).Reports[s.Leader.ID].Groups[g.Name]
	return part.SelfCheck.Binds, reported && s.Leader.ID != s.ID
}
