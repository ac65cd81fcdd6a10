package keepalived

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// trackedLinks returns the interfaces without whose carrier keepalived puts the instance into FAULT,
// apart from track_interface.
func (in *instance) trackedLinks() []string {
	var links []string
	primary := in.link("")
	untracked := !in.last("dont_track_primary").missing()
	if !untracked && !in.last("interface").missing() {
		links = append(links, primary)
	}
	for _, item := range in.items("virtual_ipaddress", "virtual_ipaddress_excluded") {
		if link := in.link(item.after("dev")); !item.has("no_track") && (link != primary || in.last("interface").missing()) {
			links = append(links, link)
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
	invalid  error // about the first line without an address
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
		v.set("interface", list.usual, lead.setting("interface", "default_interface"))
		v.set("addresses", list.items, nil)
		s.announceInterval(v)
		s.announceRate(v, list)
		s.forward(v)
	case list.invalid != nil:
		return nil, list.invalid
	case s.actsWithoutAddress() || len(s.host.instances) > len(s.instances):
		v.set("addresses", "none", nil)
		lead.changed("%s with addresses: none, because it has no VIP: the hosts elect a leader and run the hooks, "+
			"and the kernel gate protects nothing", s.place).review()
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
	line := in.setting("interface", "default_interface")
	untracked := in.last("dont_track_primary")
	tracked := slices.Contains(list.tracked, line.value())
	switch {
	case list.carriers[line.value()]:
		line.taken("the interface of its VIPs")
	case tracked:
		line.changed("no VIP is on it, so only its carrier is checked; the hosts talk through node.address")
	default:
		line.unused("no VIP is on it, and the hosts talk through node.address")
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
			if err != nil {
				list.skip(line, text)
				continue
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
				s.homes[ip] = s.group
				list.seen[ip] = true
				s.addresses = append(s.addresses, list.add(line, ip, link))
			}
		}
	}
	return nil
}

// skip drops a line that has no address, as keepalived does.
func (l *addressList) skip(line *statement, text string) {
	problem := fmt.Sprintf("%q is not an IP address", text)
	advice := "write an IP address, such as 198.51.100.126"
	switch {
	case strings.HasPrefix(line.keyword(), "//"):
		return
	case strings.Contains(text, "$"):
		problem = fmt.Sprintf("keepalived does not replace %q here", text)
		advice = "define the variable above this line, and write ${NAME} if text follows it"
	}
	line.dropped("%s, so keepalived ignores the line: %s", problem, advice).review()
	if l.invalid == nil {
		l.invalid = line.At.Errorf(advice, "%s", problem)
	}
}

// bindable returns the address of a line as vipd.yaml has it. It omits a prefix length that would add no route
// under keepalived, or that vipd refuses.
func bindable(line *statement, ip netip.Addr, link string) (text string, prefix netip.Prefix) {
	single := netip.PrefixFrom(ip, ip.BitLen())
	prefix, err := netip.ParsePrefix(line.keyword())
	hasBroadcast := err == nil && ip.Is4() && prefix.Bits() < 31
	edge := hasBroadcast && (ip == prefix.Masked().Addr() || !prefix.Contains(ip.Next()))
	switch {
	case !strings.Contains(line.keyword(), "/"), prefix.IsSingleIP():
		return line.keyword(), single
	case line.has("noprefixroute"):
		line.changed("vip.addresses, bound as /%d", ip.BitLen())
	case err != nil, edge, link == "lo", prefix.Bits() == 0:
		line.changed("vip.addresses, without the prefix length, which vipd refuses here: if the host needs a route to that subnet, add it to vip.routes").review()
	default:
		line.changed("vip.addresses, bound as /%d if the host has its own address in that subnet", ip.BitLen())
		return line.keyword(), prefix
	}
	return ip.String(), single
}

// add appends a line of virtual_ipaddress, and returns the address with its prefix length.
func (l *addressList) add(line *statement, ip netip.Addr, link string) string {
	text, prefix := bindable(line, ip, link)
	m := newMapping()
	m.set("address", text, nil)
	if link != l.usual || (ip.IsLinkLocalUnicast() && ip.Is6()) {
		m.set("interface", link, nil)
	}
	line.taken("vip.addresses")
	addressOptions(m, line, link, ip.Is4())
	if !slices.Contains(l.tracked, link) {
		m.set("track_carrier", false, nil)
	} else if line.has("no_track") {
		line.changed("vip.addresses, without no_track, because the instance tracks %s anyway", link)
	}
	item := m.Node
	if len(m.Content) == 2 {
		item = m.Content[1]
	}
	item.Style |= yaml.FlowStyle
	item.LineComment = line.comment()
	l.items = append(l.items, item)
	l.carriers[link] = true
	return prefix.String()
}

// addressOptions sets the options of an address that vipd has, and reports the others.
func addressOptions(m mapping, line *statement, link string, v4 bool) {
	const maxLabel = 15
	words := line.Words[1:]
	for len(words) > 0 && !strings.HasPrefix(words[0], "//") {
		word := words[0]
		value := ""
		words = words[1:]
		if len(words) > 0 && slices.Contains([]string{"dev", "scope", "label", "brd", "broadcast", "peer", "preferred_lft"}, word) {
			value = words[0]
			words = words[1:]
		}
		validScope := value == "link" || value == "host"
		validLabel := len(value) <= maxLabel && (value == link || strings.HasPrefix(value, link+":"))
		switch option := strings.TrimSpace(word + " " + value); {
		case word == "dev", word == "no_track", word == "noprefixroute", word == "-nodad", option == "scope global", !v4 && option == "preferred_lft 0":
		case v4 && word == "scope" && validScope, v4 && word == "label" && validLabel:
			m.set(word, value, nil)
		case v4 && (word == "scope" || word == "label"), slices.Contains([]string{"peer", "preferred_lft", "home", "mngtmpaddr", "autojoin", "use_vmac"}, word):
			line.changed("without %s, which vipd cannot set", option).review()
		default:
			line.changed("without %s, which has no effect", option)
		}
	}
}
