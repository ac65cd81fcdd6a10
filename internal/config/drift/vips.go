package drift

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
)

// VIPKey is the key that lists a group's VIPs.
const VIPKey = "vip.addresses"

// vipListKey matches the keys that say which VIPs a group has, and where each VIP belongs. The other keys of a VIP,
// such as its scope, do not match.
var vipListKey = regexp.MustCompile(`^(groups\.[^.]+\.)?vip\.addresses(\[[^\]]*\](\.group)?)?$`)

// IsInVIPs reports whether the hosts would bind different VIPs.
func (d Difference) IsInVIPs() bool { return vipListKey.MatchString(d.Key) }

// VIPTexts returns the group's VIPs with their prefix lengths, sorted.
func (l Listing) VIPTexts() (all []string) {
	for _, s := range l.Settings[VIPKey] {
		all = append(all, s.Text)
	}
	slices.Sort(all)
	return all
}

// VIPs returns the values of [VIPKey]. none says that the group is meant to have no address.
func VIPs(prefixes []netip.Prefix, none bool) (all []Value) {
	if none {
		return []Value{{Key: VIPKey, Text: "none"}}
	}
	for _, p := range prefixes {
		key := VIPKey + "[" + p.Addr().String() + "]"
		all = append(all, Value{Key: key, Text: p.String(), Compared: "/" + strconv.Itoa(p.Bits())})
	}
	return all
}

// OnlyVIPs returns the listing of a host of which nothing is known but its record in the cluster's log. Every
// release writes its VIPs there, as addresses with prefix lengths.
func OnlyVIPs(recorded []string, none bool) Listing {
	var prefixes []netip.Prefix
	for _, text := range recorded {
		if p, err := netip.ParsePrefix(text); err == nil {
			prefixes = append(prefixes, p)
		}
	}
	converter := Host{}.Converter()
	var settings []Setting
	for _, v := range VIPs(prefixes, none) {
		settings = append(settings, converter.Setting(v))
	}
	if len(settings) == 0 {
		return Listing{}
	}
	return Listing{Settings: map[string][]Setting{VIPKey: settings}}
}
