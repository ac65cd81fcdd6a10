package control

import (
	"cmp"
	"slices"
	"strings"
)

// GroupName returns the name of the group. The outermost level of a configuration has the name of the
// configuration.
func (s Status) GroupName() string { return cmp.Or(s.Group, s.Instance) }

// Bare reports whether all addresses of the cluster are in groups, as far as this host knows. Then
// this status is only about the members.
func (s Status) Bare() bool {
	return len(s.Groups) > 0 && !s.NoAddress() && len(s.VIP.Addresses) == 0 && (s.Holder == nil || len(s.Holder.Addresses) == 0) &&
		!slices.ContainsFunc(s.Cluster.Members, func(m Member) bool { return len(m.Addresses) > 0 })
}

// Parts returns a status for each group that has addresses, the outermost level of the configuration
// first.
func (s Status) Parts() []Status {
	groups := slices.DeleteFunc(slices.Clone(s.Groups), Status.abandoned)
	if s.Bare() {
		return groups
	}
	return append([]Status{s}, groups...)
}

// Grouped reports whether there is more to say than what s says of the outermost level.
func (s Status) Grouped() bool { return s.Bare() || len(s.Parts()) > 1 }

// abandoned reports whether no member has the group in its configuration any more: all only vote there.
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

// AllWarnings returns the warnings of s and of its groups, each text once. What concerns some groups
// only begins with their names. A warning that has a warning of the cluster as its reason is left out.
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
