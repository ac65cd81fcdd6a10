package successor

import (
	"cmp"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// Facts is what a host knows about one group. Only the status is required; without reports, every vote is in doubt.
type Facts struct {
	cluster.Status
	Group   string                       // the group's name in the reports
	Reports map[string]hostreport.Report // by member ID
	Down    []string                     // IDs of the members that this host knows to be unreachable
}

// Running returns the members that run, with the leader, the best successor first.
func (f Facts) Running() []cluster.MemberStatus {
	return slices.DeleteFunc(f.Ranked(), func(m cluster.MemberStatus) bool { return !f.runs(m) })
}

func (f Facts) runs(m cluster.MemberStatus) bool {
	// Only the leader has contact with all hosts, and it does not call a store that it does not need.
	reachable := m.Contact <= f.Detect && (m.Contact >= 0 || !slices.Contains(f.Down, m.ID))
	return stored(m) || m.ID == f.Leader.ID || (!m.Stopped && reachable)
}

func stored(m cluster.MemberStatus) bool { return m.Address == cluster.StoredAddress }

func (f Facts) part(m cluster.MemberStatus) hostreport.Part { return f.Reports[m.ID].Groups[f.Group] }

// Problems returns what the probes of a member have found with one of the effects.
func (f Facts) Problems(m cluster.MemberStatus, effects ...hostreport.Effect) (found []diag.Diagnostic) {
	for _, p := range f.Reports[m.ID].Problems {
		if !p.Effect.Certain() {
			p.Effect = hostreport.Doubt
		}
		if slices.Contains(effects, p.Effect) && (len(p.Groups) == 0 || slices.Contains(p.Groups, f.Group)) {
			p.Severity = diag.Warning
			p.Text = cluster.Brief(p.Text)
			p.Hint = cluster.Brief(p.Hint)
			found = append(found, p.Diagnostic)
		}
	}
	return found
}

// BlockedLinks names the running hosts to which m cannot connect.
func (f Facts) BlockedLinks(m cluster.MemberStatus) []diag.Diagnostic {
	var names []string
	why := ""
	for _, peer := range f.Members {
		if failure := f.Reports[m.ID].Links[peer.ID].Failure; failure != "" && f.runs(peer) {
			names = append(names, peer.Name)
			why = cmp.Or(why, failure)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []diag.Diagnostic{diag.PeerLinkBlocked(m.Name, names, cluster.Brief(why))}
}
