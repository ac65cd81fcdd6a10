package keepalived

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

// announceInterval sets the shortest garp_master_refresh of the instances. Without one, vipd's default
// applies.
func (s section) announceInterval(v mapping) {
	intervals := make(map[*statement]time.Duration)
	var chosen *statement
	for _, in := range s.instances {
		line := in.setting("garp_master_refresh", "vrrp_garp_master_refresh")
		if line.missing() {
			continue
		}
		interval := time.Duration(line.number(0, 24*60*60, 0)) * time.Second
		intervals[line] = interval
		if chosen == nil || (interval > 0 && (intervals[chosen] == 0 || interval < intervals[chosen])) {
			chosen = line
		}
	}
	if chosen == nil {
		return
	}
	v.set("announce_interval", intervals[chosen], chosen)
	for line, interval := range intervals {
		if interval == intervals[chosen] {
			line.taken("vip.announce_interval")
		}
		line.unused("the group has one interval, that of %s", chosen.where())
	}
}

// maxRate is the limit of vip.announce_rate.
const maxRate = 100_000

// announceRate sets the rate of the longest pause between announcements that applies to a VIP of the group.
func (s section) announceRate(v mapping, list addressList) {
	var chosen *statement
	longest := 0.0
	pauses := s.pauses(list)
	for _, line := range pauses {
		if pause, err := strconv.ParseFloat(line.value(), 64); err == nil && pause > longest && pause*maxRate >= 1 {
			chosen = line
			longest = pause
		}
	}
	if chosen == nil {
		return
	}
	v.set("announce_rate", max(int(1/longest+1e-9), 1), chosen)
	chosen.taken("vip.announce_rate")
	if longest > 1 {
		chosen.changed("announce_rate: 1, because vipd sends at least one announcement per second").review()
	}
	for _, line := range pauses {
		line.unused("the group has one rate, that of %s", chosen.where())
	}
}

// pauses returns the garp_interval and gna_interval lines for the address families and interfaces of the VIPs.
func (s section) pauses(list addressList) (found []*statement) {
	for i, keyword := range []string{"garp_interval", "gna_interval"} {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(list.seen)), func(ip netip.Addr) bool { return ip.Is4() == (i == 0) }) {
			continue
		}
		for _, link := range slices.Sorted(maps.Keys(list.carriers)) {
			found = append(found, s.host.pauseOn(link, keyword))
		}
		for _, in := range s.instances { // earlier manuals list them here
			found = append(found, in.all(keyword)...)
		}
	}
	return found
}

// pauseOn returns the line with a keyword in the garp_group of an interface, or else the global one.
func (h *host) pauseOn(link, keyword string) *statement {
	for _, group := range h.root.all("garp_group") {
		var links []string
		for _, line := range slices.Concat(group.all("interface"), group.items("interfaces")) {
			links = append(links, line.Words...)
		}
		if !slices.Contains(links, link) {
			continue
		}
		for _, line := range append(group.all("interface", "interfaces"), group) {
			line.taken("vip.announce_rate")
			line.opaque = line != group
		}
		if len(group.items("interfaces")) > 1 {
			group.changed("vip.announce_rate limits each interface, not their sum: lower it if the switch limits the sum").review()
		}
		return group.last(keyword)
	}
	return h.globals.last("vrrp_" + keyword)
}
