package keepalived

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
)

// trackedLinks returns the interfaces without whose carrier keepalived puts the instance into FAULT,
// apart from track_interface.
func (in *instance) trackedLinks() []string {
	var links []string
	primary, untracked := in.link(""), !in.last("dont_track_primary").missing()
	if !untracked {
		links = append(links, primary)
	}
	for _, item := range in.items("virtual_ipaddress", "virtual_ipaddress_excluded") {
		if dev := item.after("dev"); dev != "" && !item.has("no_track") {
			if link := in.link(dev); link != primary {
				links = append(links, link)
			}
		}
	}
	for _, item := range in.items("virtual_routes", "virtual_rules") {
		for _, option := range []string{"dev", "oif", "iif"} {
			if dev := item.after(option); dev != "" && !item.has("no_track") && !item.has("nexthop") {
				links = append(links, in.link(dev))
			}
		}
	}
	slices.Sort(links)
	return slices.DeleteFunc(slices.Compact(links), func(link string) bool { return link == "" })
}

// trackedLinks returns the tracked interfaces of all instances.
func (m *member) trackedLinks() []string {
	var links []string
	for _, in := range m.instances {
		links = append(links, in.trackedLinks()...)
	}
	slices.Sort(links)
	return slices.Compact(links)
}

// addressList collects vip.addresses.
type addressList struct {
	usual    string   // vip.interface
	tracked  []string // the interfaces whose carrier counts
	carriers map[string]bool
	seen     map[netip.Addr]bool
	items    []*yaml.Node
}

// vip sets the key vip. It returns the interfaces of the VIPs, whose carrier vipd tracks by itself.
func (s section) vip() (carriers map[string]bool, err error) {
	lead := s.instances[0]
	list := addressList{usual: lead.link(""), tracked: s.trackedLinks(), carriers: make(map[string]bool), seen: make(map[netip.Addr]bool)}
	for _, in := range s.instances {
		if err := s.addAddresses(&list, in); err != nil {
			return nil, err
		}
	}
	v := newMapping()
	switch {
	case len(list.items) > 0:
		if list.usual != "" {
			v.set("interface", list.usual, lead.last("interface"))
		}
		v.set("addresses", list.items, nil)
		s.announceInterval(v)
	case s.actsWithoutAddress():
		v.set("addresses", "none", nil)
		lead.changed("%s with addresses: none, because it has no VIP: the hosts elect a leader and run the hooks, and the kernel gate protects nothing", s.place).review()
	default:
		return nil, lead.At.Errorf("write the addresses into a block virtual_ipaddress", "%q has no virtual_ipaddress, and no scripts or routes either", lead.value())
	}
	for _, in := range s.instances {
		in.explainInterface(list)
		for _, block := range in.all("virtual_ipaddress", "virtual_ipaddress_excluded", "no_virtual_ipaddress") {
			block.taken("vip.addresses")
		}
	}
	s.routes(v)
	s.rules(v)
	s.set("vip", v, nil)
	return list.carriers, nil
}

// explainInterface sets the fates of interface and dont_track_primary.
func (in *instance) explainInterface(list addressList) {
	line, untracked := in.last("interface"), in.last("dont_track_primary")
	tracked := slices.Contains(list.tracked, line.value())
	switch {
	case list.carriers[line.value()]:
		line.taken("the interface of its VIPs")
	case tracked:
		line.changed("no VIP is on it, so only its carrier is checked; the hosts talk through node.address")
	default:
		line.dropped("no VIP is on it, and the hosts talk through node.address")
	}
	if tracked {
		untracked.dropped("a route, a rule or another instance of the group tracks %s", line.value())
	}
	untracked.taken("the carrier of %s is not tracked", line.value())
}

// actsWithoutAddress reports whether the group has a purpose other than its VIPs.
func (s section) actsWithoutAddress() bool {
	return slices.ContainsFunc(s.owners(), func(owner *statement) bool {
		return len(owner.all("no_virtual_ipaddress", "notify", "notify_master", "notify_backup", "virtual_routes", "virtual_rules")) > 0
	})
}

func (s section) addAddresses(list *addressList, in *instance) error {
	var first netip.Addr // decides the family of virtual_ipaddress
	primary := in.link("")
	for _, block := range in.all("virtual_ipaddress", "virtual_ipaddress_excluded") {
		for _, line := range block.block {
			text, _, _ := strings.Cut(line.keyword(), "/")
			ip, err := netip.ParseAddr(text)
			if strings.Contains(text, "$") {
				return line.At.Errorf("define the variable above this line, and write ${NAME} if text follows it", "keepalived does not replace %q here", text)
			}
			if err != nil {
				return line.At.Errorf("write an IP address, such as 42.159.241.126", "%q is not an IP address", text)
			}
			advertised := block.keyword() == "virtual_ipaddress"
			if advertised && !first.IsValid() {
				first = ip
			}
			switch home := s.homes[ip]; {
			case advertised && ip.Is4() != first.Is4():
				line.dropped("keepalived ignores it, because the first address is of the other family: add it to vip.addresses if you want it").review()
			case home != nil && home != s.group:
				return line.At.Errorf("give the instance with this address the same virtual_router_id on all hosts, and the address to one instance",
					"%s would be in two groups, %s and %s, and each would have a holder", ip, home.name, s.name)
			case list.seen[ip]:
				line.dropped("the address is in the list already")
			default:
				link := primary
				if dev := line.after("dev"); dev != "" {
					link = in.link(dev)
				}
				s.homes[ip], list.seen[ip] = s.group, true
				s.addresses = append(s.addresses, list.add(line, ip, link))
			}
		}
	}
	return nil
}

// add appends a line of virtual_ipaddress, and returns the address with its prefix length.
func (l *addressList) add(line *statement, ip netip.Addr, link string) string {
	var lost []string
	text := line.keyword()
	prefix, err := netip.ParsePrefix(text)
	if err == nil && link == "lo" && !prefix.IsSingleIP() {
		text, lost = ip.String(), []string{"the prefix length"}
	}
	if err != nil || link == "lo" {
		prefix = netip.PrefixFrom(ip, ip.BitLen())
	}
	m := newMapping()
	m.set("address", text, nil)
	if link != l.usual || ip.IsLinkLocalUnicast() && ip.Is6() {
		m.set("interface", link, nil)
	}
	lost = append(lost, addressOptions(m, line.Words[1:], link, ip.Is4())...)
	if !slices.Contains(l.tracked, link) {
		m.set("track_carrier", false, nil)
	} else if line.has("no_track") {
		lost = append(lost, "no_track, because the instance tracks "+link+" anyway")
	}
	if line.taken("vip.addresses"); len(lost) > 0 {
		line.changed("vip.addresses, without %s", strings.Join(lost, ", "))
	}
	item := m.Node
	if len(m.Content) == 2 {
		item = m.Content[1]
	}
	item.Style |= yaml.FlowStyle
	item.LineComment = line.comment()
	l.items, l.carriers[link] = append(l.items, item), true
	return prefix.String()
}

// addressOptions sets the options of an address that vipd has, and returns the others.
func addressOptions(m mapping, words []string, link string, v4 bool) (lost []string) {
	const maxLabel = 15
	for len(words) > 0 {
		word, value := words[0], ""
		if words = words[1:]; len(words) > 0 && slices.Contains([]string{"dev", "scope", "label", "brd", "broadcast", "peer", "preferred_lft"}, word) {
			value, words = words[0], words[1:]
		}
		switch {
		case word == "dev", word == "no_track", word == "scope" && value == "global":
		case v4 && word == "scope" && (value == "link" || value == "host"),
			v4 && word == "label" && len(value) <= maxLabel && (value == link || strings.HasPrefix(value, link+":")):
			m.set(word, value, nil)
		default:
			lost = append(lost, strings.TrimSpace(word+" "+value))
		}
	}
	return lost
}

// announceInterval sets the shortest garp_master_refresh of the instances. Without one, vipd's default
// applies.
func (s section) announceInterval(v mapping) {
	global := s.host.globals.last("vrrp_garp_master_refresh")
	intervals := make(map[*statement]time.Duration)
	var chosen *statement
	for _, in := range s.instances {
		line := in.last("garp_master_refresh")
		if line.missing() {
			line = global
		}
		if line.missing() {
			continue
		}
		interval := time.Duration(line.number(0, 24*60*60, 0)) * time.Second
		if intervals[line] = interval; chosen == nil || interval > 0 && (intervals[chosen] == 0 || interval < intervals[chosen]) {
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
