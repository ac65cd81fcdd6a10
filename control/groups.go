package control

import (
	"cmp"
	"slices"
	"strings"
)

// GroupName returns the group's name. The default group is named after the
// instance.
func (s Status) GroupName() string { return cmp.Or(s.Group, s.Instance) }

// Bare reports whether the default group has no VIPs because all are in named
// groups, as far as this host knows. This status is then only about the
// membership.
func (s Status) Bare() bool {
	return len(s.Groups) > 0 && !s.NoAddress() && len(s.VIP.Addresses) == 0 && (s.Holder == nil || len(s.Holder.Addresses) == 0) &&
		!slices.ContainsFunc(s.Cluster.Members, func(m Member) bool { return len(m.Addresses) > 0 })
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

// Unheld returns the names of the groups that have no holder, as far as this host knows.
func (s Status) Unheld() []string {
	var names []string
	for _, part := range s.Parts() {
		if part.Holder == nil {
			names = append(names, part.GroupName())
		}
	}
	return names
}

// AllWarnings returns the warnings of s and its groups, without duplicates. A
// warning that applies to only some groups is prefixed with their names. A
// warning that contains one of the default group's as its reason is omitted.
func (s Status) AllWarnings() []string {
	parts := s.Parts()
	var texts []string
	groups := make(map[string][]string) // the names, by warning
	for _, part := range parts {
		for _, text := range part.Warnings {
			if slices.ContainsFunc(s.Warnings, func(w string) bool { return text != w && strings.Contains(text, w) }) {
				continue
			}
			if groups[text] == nil {
				texts = append(texts, text)
			}
			groups[text] = append(groups[text], part.GroupName())
		}
	}
	var all []string
	if s.Bare() {
		all = slices.Clone(s.Warnings)
	}
	for _, text := range texts {
		switch {
		case slices.Contains(all, text):
		case len(groups[text]) == len(parts):
			all = append(all, text)
		default:
			all = append(all, strings.Join(groups[text], ", ")+": "+text)
		}
	}
	return all
}
