package failover

import (
	"cmp"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/readiness"
)

// The rules in this file compare the hosts' reports. What all hosts have in common is taken to be intended.

// blockedLinks names the running hosts to which m cannot connect.
func (v view) blockedLinks(m cluster.MemberStatus) []diag.Diagnostic {
	var names []string
	why := ""
	for _, peer := range v.Members {
		if failure := v.Reports[m.ID].Links[peer.ID].Failure; failure != "" && v.runs(peer.ID) {
			names, why = append(names, peer.Name), cmp.Or(why, failure)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []diag.Diagnostic{diag.PeerLinkBlocked(m.Name, names, cluster.Brief(why))}
}

// offSegment reports a member on whose interface the holder does not answer for a VIP, if another host shows that it
// should: that one is in the VIP's subnet and this one is not, or that one gets an answer and this one gets none at all.
func (v view) offSegment(m cluster.MemberStatus) []diag.Diagnostic {
	for _, own := range v.part(m.Member).Segments {
		for _, other := range v.Members {
			if own.Shared == readiness.No && slices.ContainsFunc(v.part(other.Member).Segments, func(s readiness.Segment) bool {
				return s.VIP == own.VIP && (s.InSubnet && !own.InSubnet || s.Shared == readiness.Yes && !own.Proxied)
			}) {
				return []diag.Diagnostic{diag.MemberOffSegment(m.Name, cluster.Brief(own.VIP), cluster.Brief(own.Interface), other.Name)}
			}
		}
	}
	return nil
}

// blockedPort reports a standby to whose service port no host gets through, while all get through to the holder's.
func (v view) blockedPort(m cluster.MemberStatus) []diag.Diagnostic {
	port := v.part(v.Leader).Port
	unanimous := func(id string, want readiness.Evidence) (seen bool) {
		for _, observer := range v.running {
			if p := v.part(observer.Member); p.Port == port && p.Passes[id] != "" {
				if seen = true; p.Passes[id] != want {
					return false
				}
			}
		}
		return seen
	}
	if port == 0 || !unanimous(m.ID, readiness.No) || !unanimous(v.Leader.ID, readiness.Yes) {
		return nil
	}
	return []diag.Diagnostic{diag.ServicePortBlocked(m.Name, v.Leader.Name, port)}
}

// missingSettings reports a standby that would take over without something that the holder is configured to do.
func (v view) missingSettings(m cluster.MemberStatus) []diag.Diagnostic {
	own, reported := v.Reports[m.ID].Groups[v.group]
	var missing []string
	for _, key := range v.part(v.Leader).Settings {
		if reported && !m.Witness && !slices.Contains(own.Settings, key) && (key != readiness.ServicesKey || !own.Notifies) {
			if key == readiness.FenceKey && v.part(v.Leader).Fencing != nil {
				key = "fencing"
			}
			missing = append(missing, cluster.Brief(key))
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return []diag.Diagnostic{diag.SettingMissing(m.Name, v.Leader.Name, missing)}
}

// severalPrimaries reports the holder's exclusive checks that pass on other hosts too.
func (v view) severalPrimaries() (found []diag.Diagnostic) {
	for _, name := range v.part(v.Leader).Exclusive {
		var passing []string
		for _, m := range v.Members {
			if v.runs(m.ID) && m.Able && slices.Contains(v.part(m.Member).Exclusive, name) &&
				slices.ContainsFunc(m.Checks, func(c cluster.Check) bool { return c.Name == name && c.Healthy }) {
				passing = append(passing, m.Name)
			}
		}
		if len(passing) > 1 {
			found = append(found, diag.ExclusiveViolated(name, passing))
		}
	}
	return found
}
