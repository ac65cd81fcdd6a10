package readiness

import (
	"context"
	"slices"
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
)

// This file compares the configurations of a group's running hosts, for the warnings, the next failover and
// `vipd diff`. Package drift finds the differences. No host is taken to be right.

// listingOf returns the settings of a host. If it has not reported them, as a host without a vote never does, the result
// has only its VIPs, and complete is false.
func (v view) listingOf(m cluster.Member) (_ drift.Listing, complete bool) {
	if reported, found := v.Listings[v.part(m).Listing]; found {
		return reported, true
	}
	if m.Witness {
		return drift.Listing{}, false
	}
	return drift.OnlyVIPs(m.Addresses, m.NoAddress), false
}

// differences compares the running hosts, in the order of their names.
func (v view) differences() []drift.Difference {
	var sides []drift.Side
	ids := make(map[string]bool)
	allComplete := true
	for _, m := range v.Hosts() {
		if v.runs(m.ID) {
			listing, complete := v.listingOf(m.Member)
			sides = append(sides, drift.Side{Host: m.Name, Listing: listing})
			ids[v.part(m.Member).Listing] = true
			allComplete = allComplete && complete
		}
	}
	// This runs every second for each group, and the hosts nearly always have the same listing.
	if allComplete && len(ids) == 1 {
		return nil
	}
	slices.SortFunc(sides, func(a, b drift.Side) int { return strings.Compare(a.Host, b.Host) })
	return drift.Compare(sides)
}

// mismatch is the content of one warning: the settings of one kind in which two hosts differ.
type mismatch struct {
	code           diag.Code
	subject, other string // the names of the hosts
	keys           []diag.DifferentKey
}

// mismatches compares each host with the leader, or with the first host if a key does not apply to the leader.
func (v view) mismatches() (all []mismatch) {
	for _, d := range v.differences() {
		if d.Intended {
			continue
		}
		reference, found := d.On(v.Leader.Name)
		if !found {
			reference = d.Hosts[0]
		}
		for _, e := range d.Hosts {
			if e.Variant != reference.Variant {
				all = withMismatch(all, newMismatch(d.Key, e, reference))
			}
		}
	}
	return all
}

// withMismatch adds the keys of m to the mismatch with the same code and hosts, or else m itself.
func withMismatch(all []mismatch, m mismatch) []mismatch {
	for i, known := range all {
		if known.code == m.code && known.subject == m.subject && known.other == m.other {
			all[i].keys = append(known.keys, m.keys...)
			return all
		}
	}
	return append(all, m)
}

func newMismatch(key string, own, reference drift.Entry) mismatch {
	different := diag.DifferentKey{Key: key}
	switch {
	case own.Variant == 0:
		different.OnlyOn = reference.Host
	case reference.Variant == 0:
		different.OnlyOn = own.Host
	}
	m := mismatch{code: codeOf(different), subject: own.Host, other: reference.Host}
	m.keys = append(m.keys, different)
	if m.code == diag.CodeSettingMissing && reference.Variant == 0 { // its subject is the host that lacks something
		m.subject, m.other = m.other, m.subject
	}
	return m
}

// codeOf returns the code of a difference. Some keys have their own.
func codeOf(d diag.DifferentKey) diag.Code {
	isIn := func(sections ...string) bool {
		return slices.ContainsFunc(sections, func(section string) bool { return drift.Covers(section, d.Key) })
	}
	isKeyOfItem := strings.Contains(d.Key, "].")
	switch {
	case isIn(drift.VIPKey) && !isKeyOfItem:
		return diag.CodeVIPsDiffer
	case isIn("checks"), strings.HasSuffix(d.Key, "].liveness"):
		return diag.CodeChecksDiffer
	case isIn("services") && !isKeyOfItem, isIn("relay"):
		return diag.CodeSettingMissing
	case isIn("fencing", "hooks.fence", "cloud") && d.OnlyOn != "":
		return diag.CodeSettingMissing
	}
	return diag.CodeConfigDiffers
}

func (m mismatch) diagnostic() diag.Diagnostic {
	d := diag.HostsDiffer(m.code, m.subject, m.other, m.keys)
	d.Text = cluster.Brief(d.Text)
	return d
}

// configWarnings returns the differences that may_differ does not list.
func (v view) configWarnings() (found []diag.Diagnostic) {
	if v.Leader.ID == "" { // then this host does not know which others run
		return nil
	}
	for _, m := range v.mismatches() {
		found = append(found, m.diagnostic())
	}
	return found
}

// configDoubts returns why a successor may not do what the holder does.
func (v view) configDoubts(successor cluster.MemberStatus) (found []diag.Diagnostic) {
	for _, m := range []cluster.Member{successor.Member, v.Leader} {
		if _, complete := v.listingOf(m); !complete && v.part(m).Listing != "" {
			why := "the configuration of " + m.Name + " has not been compared yet"
			return []diag.Diagnostic{diag.FailoverUnverified(successor.Name, why)}
		}
	}
	both := []string{successor.Name, v.Leader.Name}
	for _, m := range v.mismatches() {
		if slices.Contains(both, m.subject) && slices.Contains(both, m.other) {
			found = append(found, m.diagnostic())
		}
	}
	return found
}

// diagnoseConfig is the feature's [feature.Feature.Diagnose].
func (g *GroupCheck) diagnoseConfig(s cluster.Status) []diag.Diagnostic {
	if !s.Member || s.Removed {
		return nil
	}
	return newView(s, g.Name, g.Verifier.Knowledge(s.ID)).configWarnings()
}

// Diff handles [control.GetDiff].
func (v *Verifier) Diff(ctx context.Context) (drift.Report, error) {
	s := v.Cluster.Ask(ctx)
	if s.Cluster == "" || s.Removed {
		return drift.Report{}, feature.WithExitCode(s.NoLeader())
	}
	k := v.Knowledge(s.ID)
	report := newView(s, "", k).diff()
	for _, g := range v.Groups() {
		if g.Name == "" {
			continue
		}
		for _, d := range newView(g.Node.Outline(), g.Name, k).differences() {
			d.Key = "groups." + g.Name + "." + d.Key
			report.Differences = append(report.Differences, d)
		}
	}
	return report, nil
}

// diff returns the differences in the view's group, and says which hosts they are about.
func (v view) diff() drift.Report {
	r := drift.Report{Hosts: []string{}, Skipped: []drift.Skipped{}, Differences: []drift.Difference{}}
	r.Differences = append(r.Differences, v.differences()...)
	for _, m := range v.Hosts() {
		if !v.runs(m.ID) {
			r.Skipped = append(r.Skipped, drift.Skipped{Host: m.Name, Why: "it is stopped or unreachable"})
			continue
		}
		r.Hosts = append(r.Hosts, m.Name)
		if _, complete := v.listingOf(m.Member); !complete {
			const why = "only its VIPs are known; it has no vote, or has not reported yet"
			r.Skipped = append(r.Skipped, drift.Skipped{Host: m.Name, Why: why})
		}
	}
	slices.Sort(r.Hosts)
	return r
}
