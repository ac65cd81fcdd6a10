package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/vip"
)

func (r *reader) vip(m mapping, c *Config) {
	common := m.get("interface")
	link := r.link(common)
	c.VIP.Announce = r.boolean(m.get("announce"), true)
	c.VIP.AnnounceInterval = r.announceInterval(m.get("announce_interval"), c.VIP.Announce)
	c.VIP.AnnounceRate = r.announceRate(m.get("announce_rate"), c.VIP.Announce)
	track := r.boolean(m.get("track_carrier"), true)
	c.VIP.NoForward = !r.boolean(m.get("forward"), true)
	c.VIP.NoDuplicateCheck = !r.boolean(m.get("duplicate_check"), true)
	list := r.required(m, "addresses")
	c.VIP.Routing = r.routing(m)
	c.NoAddress = isNoAddress(list)
	if c.NoAddress {
		r.refuseWithoutAddress(m, "interface", "announce", "announce_interval", "announce_rate", "duplicate_check", "track_carrier", "forward")
		return
	}
	items := r.list(list)
	if list.node != nil && list.node.Kind == yaml.SequenceNode && len(items) == 0 {
		r.refuse(list, "write, for example, "+keyAt(list.path).assignment()+"; or addresses: none for a group that only runs hooks", "the list is empty")
	}
	locals := make(linkLocals)
	for _, item := range items {
		a := r.vipEntry(item, common, link, track)
		if !a.Prefix.IsValid() {
			continue
		}
		if onAnotherLink := locals.add(a.Address); !onAnotherLink {
			r.checkUniqueVIP(a)
		}
		c.VIP.Addresses = append(c.VIP.Addresses, a.Address)
		r.places.addresses = append(r.places.addresses, a.address)
		r.places.interfaces = append(r.places.interfaces, a.link)
	}
}

// linkLocals has the interfaces of each IPv6 link-local VIP of a group.
type linkLocals map[netip.Addr]map[string]bool

// add notes a VIP. It reports whether that is a link-local address that the group has already, but on other
// interfaces only, as a router has fe80::1 on each VLAN.
func (l linkLocals) add(a vip.Address) (onAnotherLink bool) {
	ip := a.Prefix.Addr()
	if !ip.Is6() || !ip.IsLinkLocalUnicast() {
		return false
	}
	if l[ip] == nil {
		l[ip] = make(map[string]bool)
	}
	onAnotherLink = len(l[ip]) > 0 && !l[ip][a.Interface]
	l[ip][a.Interface] = true
	return onAnotherLink
}

// No member can see a client's ARP cache, so only the refresh limits an outage that a wrong entry causes.
const defaultAnnounceInterval = 3 * time.Second

// announceInterval reads vip.announce_interval.
func (r *reader) announceInterval(v value, announce bool) time.Duration {
	if v.node != nil {
		if off, err := time.ParseDuration(v.node.Value); err == nil && off == 0 {
			return 0
		}
	}
	problems := len(r.problems)
	interval := r.duration(v, defaultAnnounceInterval, durationRange{time.Second, 24 * time.Hour})
	if len(r.problems) > problems {
		r.problems[problems].Hint += ", or 0s to turn the refresh off"
	} else if !announce && v.node != nil {
		r.refuse(v, "remove announce_interval, or set announce: true", "has no effect with announce: false")
	}
	return interval
}

// announceRate reads vip.announce_rate.
func (r *reader) announceRate(v value, announce bool) int {
	rate := r.number(v, 0, intRange{0, 100000})
	if !announce && rate > 0 {
		r.refuse(v, "remove announce_rate, or set announce: true", "has no effect with announce: false")
	}
	return rate
}

// announceInterval returns the value of vip.announce_interval; the default in a file without vip.
func announceInterval(c vip.Config) time.Duration {
	if len(c.Addresses) == 0 {
		return defaultAnnounceInterval
	}
	return c.AnnounceInterval
}

// vipEntry is a VIP with the file positions of its parts.
type vipEntry struct {
	vip.Address
	address, label, scope value
	link                  value // the interface, from vip.interface or from the address
}

// vipEntry reads an item of vip.addresses: an address, or a mapping with one.
// common is the value vip.interface, link is the interface that it names, and
// track is vip.track_carrier.
func (r *reader) vipEntry(item, common value, link string, track bool) vipEntry {
	a := vipEntry{address: item, link: common}
	a.Interface = link
	a.Scope = "global" // rtnetlink(7)
	if item.node.Kind == yaml.MappingNode {
		m := r.mapping(item)
		a.address = r.required(m, "address")
		a.label = m.get("label")
		a.scope = m.get("scope")
		a.Label, _ = r.text(a.label)
		a.Scope = r.choice(a.scope, "global", "link", "host")
		track = r.boolean(m.get("track_carrier"), track)
		if own := m.get("interface"); own.node != nil {
			a.Interface = r.link(own)
			a.link = own
		}
	}
	a.Prefix = r.prefix(a.address)
	a.IgnoreCarrier = !track
	if a.link.node == nil && a.Prefix.IsValid() {
		r.refuse(a.address, "add interface: eth0 under vip, or to this address as in {address: 198.51.100.126, interface: eth0}",
			"no interface is given for this address")
	}
	if ip := a.Prefix.Addr(); ip.Is6() && ip.IsLinkLocalUnicast() && a.link.path == common.path {
		r.refuse(a.address, fmt.Sprintf("name the interface with the address: {address: %q, interface: %s}", ip, cmp.Or(link, "eth0")),
			"%s is a link-local address, which only hosts on the same link can reach", ip)
	}
	r.validateVIP(a)
	return a
}

// prefix reads IP or IP/LENGTH; the zero Prefix if there is no valid address.
func (r *reader) prefix(v value) netip.Prefix {
	text, ok := r.text(v)
	if !ok {
		return netip.Prefix{}
	}
	host, length, given := strings.Cut(text, "/")
	ip, err := netip.ParseAddr(host)
	if hint := keepalivedAddressHint(text); hint != "" {
		r.refuse(v, hint, "%s is more than an IP address", quote(text))
		return netip.Prefix{}
	}
	if err != nil {
		r.refuse(v, badAddressHint(host), "%s is not an IP address", quote(host))
		return netip.Prefix{}
	}
	if problem, hint := badVIP(ip); problem != "" {
		r.refuse(v, hint, "%s", problem)
		return netip.Prefix{}
	}
	bits := ip.BitLen()
	if given {
		n, err := strconv.ParseUint(length, 10, 8)
		if err != nil || n < 1 || int(n) > bits {
			r.refuse(v, prefixHint(ip, length), "%s is not a prefix length from 1 to %d", quote(length), bits)
			return netip.Prefix{}
		}
		bits = int(n)
	}
	return netip.PrefixFrom(ip, bits)
}

// prefixHint returns what to write instead of an invalid prefix length, such as a netmask.
func prefixHint(ip netip.Addr, length string) string {
	if mask, err := netip.ParseAddr(length); err == nil && ip.Is4() && mask.Is4() {
		if ones, bits := net.IPMask(mask.AsSlice()).Size(); bits > 0 && ones > 0 {
			return fmt.Sprintf("write the length of the netmask: %s/%d", ip, ones)
		}
	}
	return loHint(ip)
}

// keepalivedAddressHint translates a line of keepalived's virtual_ipaddress, for example
// "192.0.2.10/24 dev eth0 label eth0:1". It returns "" for other texts.
func keepalivedAddressHint(text string) string {
	words := strings.Fields(text)
	if len(words) < 2 {
		return ""
	}
	host, _, _ := strings.Cut(words[0], "/")
	if _, err := netip.ParseAddr(host); err != nil {
		return ""
	}
	parts := []string{"address: " + flowText(words[0])}
	for i := 1; i+1 < len(words); i += 2 {
		switch words[i] {
		case "dev":
			parts = append(parts, "interface: "+flowText(words[i+1]))
		case "label", "scope":
			parts = append(parts, words[i]+": "+flowText(words[i+1]))
		}
	}
	return "write {" + strings.Join(parts, ", ") + "}"
}

// flowText quotes text if necessary for a YAML flow mapping.
func flowText(text string) string {
	if strings.Contains(text, ":") {
		return strconv.Quote(text)
	}
	return text
}
