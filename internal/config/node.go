package config

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// defaultPort is the default peer port.
const defaultPort = 7600

// The range of priorities, as in keepalived.conf(5).
const (
	minPriority = 1
	maxPriority = 254
)

func (r *reader) node(m mapping, c *Config, hostname string) {
	c.Node.Name = r.nodeName(m, hostname)
	r.places.name = m.get("name")
	address := m.get("address")
	c.Node.Address = r.ownAddress(address)
	r.ownIP = c.Node.Address.Addr()
	r.places.node = address
	r.taken.addHostAddress(c.Node.Address.Addr(), address.path)
	r.taken.ports[c.Node.Address.Port()] = address.path + ", which the other hosts connect to"
	c.Node.Priority = r.number(m.get("priority"), 100, intRange{minPriority, maxPriority})
	r.section(m, c)
}

// nodeName returns node.name, by default the host name up to its first dot.
func (r *reader) nodeName(m mapping, hostname string) string {
	v := m.get("name")
	if v.node != nil || m.broken {
		name := r.name(v)
		if isLocalhost(name) {
			r.refuse(v, "write a name that no other host of the cluster has", "%s is the name of every host", quote(name))
		}
		return name
	}
	label, _, _ := strings.Cut(hostname, ".")
	if !isName(label) || isLocalhost(label) {
		r.prevents = StartingNow // a booting host may get its name later, from DHCP
		r.refuse(v, "add, for example, "+keyAt(v.path).assignment(),
			"is missing, and the host name %s cannot stand in for it", quote(hostname))
		r.prevents = Starting
	}
	return label
}

// isLocalhost reports whether name is "localhost", the name of any
// unconfigured host.
func isLocalhost(name string) bool { return strings.EqualFold(name, "localhost") }

// ownAddress reads node.address, which may lack the IP or be absent.
func (r *reader) ownAddress(v value) netip.AddrPort {
	if v.node == nil {
		return netip.AddrPortFrom(unknownIP(), defaultPort)
	}
	if port, ok := portAlone(v.node.Value); ok {
		return netip.AddrPortFrom(unknownIP(), port)
	}
	return r.nodeAddress(v)
}

// nodeAddress reads the address at which members reach a host.
func (r *reader) nodeAddress(v value) netip.AddrPort {
	text, ok := r.text(v)
	if !ok {
		return netip.AddrPort{}
	}
	address, problem, hint := parseNodeAddress(text)
	if problem != "" {
		r.refuse(v, hint, "%s", problem)
		return netip.AddrPort{}
	}
	return address
}

// parseNodeAddress accepts 10.11.12.4, 10.11.12.4:7600, fd00::4, [fd00::4] and [fd00::4]:7600. It
// accepts no names, since an election must not wait for DNS.
func parseNodeAddress(text string) (address netip.AddrPort, problem, hint string) {
	host, port := cutPort(text)
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return address, quote(text) + " is not an IP address", badAddressHint(host)
	}
	if problem, hint := BadNodeAddress(ip); problem != "" {
		return address, problem, hint
	}
	number, ok := parsePort(port)
	if !ok {
		return address, fmt.Sprintf("%s is not a port", quote(port)),
			fmt.Sprintf("write a port from 1 to 65535, or none for %d", defaultPort)
	}
	return netip.AddrPortFrom(ip, number), "", ""
}

// cutPort separates the port from the address. Without a port in text, port is the default port. An
// IPv6 address without brackets has no port.
func cutPort(text string) (host, port string) {
	none := fmt.Sprint(defaultPort)
	if inner, rest, ok := strings.Cut(strings.TrimPrefix(text, "["), "]"); ok && strings.HasPrefix(text, "[") {
		if rest == "" {
			return inner, none
		}
		if port, ok := strings.CutPrefix(rest, ":"); ok {
			return inner, port
		}
		return text, none
	}
	if host, port, ok := strings.Cut(text, ":"); ok && !strings.Contains(port, ":") {
		return host, port
	}
	return text, none
}

func parsePort(text string) (uint16, bool) {
	port, err := strconv.ParseUint(text, 10, 16)
	return uint16(port), err == nil && port > 0
}
