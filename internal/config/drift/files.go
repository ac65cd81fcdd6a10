package drift

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
)

// This file compares whole files, for `vipd reload --all`: first the files that the hosts run, then the files that the
// hosts are about to apply.

// File is the configuration of one host.
type File struct {
	Host   string
	Groups map[string]Listing // by name; "" is the default group
}

// KeyIn returns a key of a group as reports name it.
func KeyIn(group, key string) string {
	if group == "" {
		return key
	}
	return "groups." + group + "." + key
}

// CompareFiles returns the differences in all groups.
func CompareFiles(files []File) (found []Difference) {
	sides := make(map[string][]Side)
	for _, f := range files {
		for group, listing := range f.Groups {
			sides[group] = append(sides[group], Side{Host: f.Host, Listing: listing})
		}
	}
	for _, group := range slices.Sorted(maps.Keys(sides)) {
		for _, d := range Compare(sides[group]) {
			d.Key = KeyIn(group, d.Key)
			found = append(found, d)
		}
	}
	return append(found, misplacedVIPs(files)...)
}

// groupOfVIP ends the key of a difference in the group to which a VIP belongs.
const groupOfVIP = ".group"

// misplacedVIPs finds the VIPs that the hosts have in different groups. [Compare] cannot see a mistyped name of a
// group, since a host need not have every group.
func misplacedVIPs(files []File) (found []Difference) {
	places := make(map[string][]Entry) // by the VIP's key
	for _, f := range files {
		for group, listing := range f.Groups {
			for _, s := range listing.Settings[VIPKey] {
				// Several groups may have no address, or the same link-local one on different interfaces.
				if p, err := netip.ParsePrefix(s.Text); err == nil && !p.Addr().IsLinkLocalUnicast() {
					places[s.Key] = append(places[s.Key], Entry{Host: f.Host, Text: cmp.Or(group, "(top level)")})
				}
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(places)) {
		var groups []string
		for i, e := range places[key] {
			if !slices.Contains(groups, e.Text) {
				groups = append(groups, e.Text)
			}
			places[key][i].Variant = 1 + slices.Index(groups, e.Text)
		}
		if len(groups) > 1 {
			found = append(found, Difference{Key: key + groupOfVIP, Hosts: places[key]})
		}
	}
	return found
}

// IsNew reports whether d separates two hosts that have agreed in d's key so far. before has the earlier differences.
func (d Difference) IsNew(before []Difference) bool {
	i := slices.IndexFunc(before, func(earlier Difference) bool { return earlier.Key == d.Key })
	for _, a := range d.Hosts {
		for _, b := range d.Hosts {
			if a.Variant != b.Variant && (i < 0 || !before[i].separates(a.Host, b.Host)) {
				return true
			}
		}
	}
	return false
}

func (d Difference) separates(host, other string) bool {
	a, appliesToHost := d.On(host)
	b, appliesToOther := d.On(other)
	return appliesToHost && appliesToOther && a.Variant != b.Variant
}
