package control

import (
	"cmp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// GroupName returns the group's name. The default group is named after the
// instance.
func (s Status) GroupName() string { return cmp.Or(s.Group, s.Instance) }

// Bare reports whether the default group has no VIPs because all are in named
// groups, as far as this host knows. This status is then only about the
// membership.
func (s Status) Bare() bool {
	hasVIPs := len(s.VIP.Addresses) > 0 || (s.Holder != nil && len(s.Holder.Addresses) > 0)
	memberHasVIPs := slices.ContainsFunc(s.Cluster.Members, func(m Member) bool { return len(m.Addresses) > 0 })
	return len(s.Groups) > 0 && !s.NoAddress() && !hasVIPs && !memberHasVIPs
}

// Parts returns the status of each group that is in use, the default group
// first.
func (s Status) Parts() []Status {
	groups := slices.DeleteFunc(slices.Clone(s.Groups), Status.abandoned)
	if s.Bare() {
		return groups
	}
	return append([]Status{s}, groups...)
}

// Grouped reports whether named groups are in use, so that s alone is not the
// whole status.
func (s Status) Grouped() bool { return s.Bare() || len(s.Parts()) > 1 }

// abandoned reports whether no member configures the group any more: all are
// witnesses in it.
func (s Status) abandoned() bool {
	return s.Group != "" && len(s.Cluster.Members) > 0 && !slices.ContainsFunc(s.Cluster.Members, func(m Member) bool { return !m.Witness })
}

// Unheld returns the names of the groups that have no holder, as far as this host knows. It leaves out those
// of [Status.Unknown].
func (s Status) Unheld() []string {
	var names []string
	for _, part := range s.Parts() {
		if part.Holder == nil && !part.HolderUnknown() && !part.Stopped() {
			names = append(names, part.GroupName())
		}
	}
	return names
}

// Unknown returns the names of the groups whose holder is unknown, see [Status.HolderUnknown].
func (s Status) Unknown() []string {
	var names []string
	for _, part := range s.Parts() {
		if part.HolderUnknown() {
			names = append(names, part.GroupName())
		}
	}
	return names
}

// Critical reports whether a group has no holder, its service is down, or any other diagnostic is critical.
func (s Status) Critical() bool {
	return len(s.Unheld()) > 0 || len(s.Down()) > 0 || diag.AnyCritical(s.AllDiagnostics())
}

// AllWarnings returns [Status.AllDiagnostics], each as one line.
func (s Status) AllWarnings() []string {
	if all := s.AllDiagnostics(); len(all) > 0 {
		return diag.Lines(all)
	}
	return nil
}

// AllDiagnostics returns the diagnostics of s and its groups without duplicates, the critical ones first. The
// text of one that applies to only some groups is prefixed with their names.
func (s Status) AllDiagnostics() []Diagnostic {
	parts := s.Parts()
	var distinct []Diagnostic
	groups := make(map[Diagnostic][]string)
	for _, part := range parts {
		for _, d := range part.Diagnostics {
			if part.Group != s.Group && part.followsFrom(d, s.Diagnostics) {
				continue
			}
			if groups[d] == nil {
				distinct = append(distinct, d)
			}
			groups[d] = append(groups[d], part.GroupName())
		}
	}
	var all []Diagnostic
	if s.Bare() {
		all = slices.Clone(s.Diagnostics)
	}
	for _, d := range distinct {
		if slices.Contains(all, d) {
			continue
		}
		if len(groups[d]) < len(parts) {
			d.Text = strings.Join(groups[d], ", ") + ": " + d.Text
		}
		all = append(all, d)
	}
	slices.SortStableFunc(all, diag.BySeverity)
	return all
}

// followsFrom reports whether d, a diagnostic of the named group s, only repeats one of the host's: members are
// unhealthy in a group whose VIP is disputed.
func (s Status) followsFrom(d Diagnostic, host []Diagnostic) bool {
	return slices.ContainsFunc(host, func(cause Diagnostic) bool {
		return cause.Code == diag.CodeVIPDisputed && (d.Code == diag.CodeHostFault || d.Code == diag.CodeMemberUnhealthy) && s.configures(cause.Subject)
	})
}

// configures reports whether this host or a member has that IP among the group's VIPs.
func (s Status) configures(ip string) bool {
	has := func(prefixes []string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(p, ip+"/") })
	}
	return has(s.VIP.Addresses) || slices.ContainsFunc(s.Cluster.Members, func(m Member) bool { return has(m.Addresses) })
}
