package config

import (
	"fmt"
	"net/netip"
	"strings"
	"unicode"
)

// validateVIP checks that a VIP's prefix, interface, label and scope are consistent.
func (r *reader) validateVIP(a vipEntry) {
	if !a.Prefix.IsValid() {
		return
	}
	ip := a.Prefix.Addr()
	r.validateLabel(a, ip)
	if a.Scope != "global" && ip.Is6() {
		r.refuse(a.scope, "leave scope out", "the kernel derives the scope of an IPv6 address from the address")
	}
	switch {
	case a.Interface == "lo" && !a.Prefix.IsSingleIP():
		r.refuse(a.address, loHint(ip), "%s", loProblem(a.Prefix, "lo"))
	case isNetworkAddress(a.Prefix):
		r.refuse(a.address, fmt.Sprintf("write the address of a host, for example %s/%d", ip.Next(), a.Prefix.Bits()),
			"%s is the network itself, not an address in it", a.Prefix)
	case isBroadcastOf(a.Prefix):
		r.refuse(a.address, fmt.Sprintf("write the address of a host, for example %s/%d, or %s alone if its network is a larger one", ip.Prev(), a.Prefix.Bits(), ip),
			"%s is the broadcast address of its network, which no host can have", a.Prefix)
	}
}

// loProblem explains why a prefix is rejected on a loopback interface. There
// the kernel treats the whole prefix as local, even while the address is not in
// use (fib_add_ifaddr in net/ipv4/fib_frontend.c makes the route RTN_LOCAL;
// IPv6 routes the prefix to lo).
func loProblem(prefix netip.Prefix, link string) string {
	return fmt.Sprintf("on %s the kernel takes all of %s for this host, which would cut it off from every other host in there, its peers included",
		link, prefix.Masked())
}

func loHint(ip netip.Addr) string {
	return fmt.Sprintf("write %s, which means %s/%d", ip, ip, ip.BitLen())
}

// isNetworkAddress reports whether all host bits are zero. That is the network
// address in IPv4, and the subnet-router anycast address in IPv6 (RFC 4291
// §2.6.1). Prefixes with a single host bit have neither (RFC 3021, RFC 6164).
func isNetworkAddress(p netip.Prefix) bool {
	return p.Addr().BitLen()-p.Bits() > 1 && p.Masked() == p
}

// isBroadcastOf reports whether all host bits of an IPv4 prefix are one (RFC
// 919). A /31 has no broadcast address (RFC 3021).
func isBroadcastOf(p netip.Prefix) bool {
	next := p.Addr().Next()
	return p.Addr().Is4() && 32-p.Bits() > 1 && (!next.IsValid() || !p.Contains(next))
}

// validateLabel validates a label as ip-address(8) does: only IPv4 addresses have
// one, and it is the interface name, optionally followed by a colon and a
// suffix.
func (r *reader) validateLabel(a vipEntry, ip netip.Addr) {
	const longest = 15 // IFNAMSIZ - 1
	link := a.Interface
	label := a.Label
	suffix, prefixed := strings.CutPrefix(label, link+":")
	switch {
	case label == "":
		return
	case ip.Is6():
		r.refuse(a.label, "leave label out", "IPv6 addresses have no label")
	case len(label) > longest:
		r.refuse(a.label, "write a shorter label, for example "+shortLabel(link),
			"%s is %d bytes long, and a label has at most %d", quote(label), len(label), longest)
	case strings.ContainsFunc(label, func(c rune) bool { return unicode.IsSpace(c) || !unicode.IsPrint(c) || c == '/' }):
		r.refuse(a.label, "write, for example, label: "+shortLabel(link), "%s is not a label", quote(label))
	case link != "" && label != link && (!prefixed || suffix == ""):
		r.refuse(a.label, "write, for example, label: "+shortLabel(link),
			"%s does not begin with the interface and a colon", quote(label))
	}
}

// shortLabel returns a valid example label for an interface.
func shortLabel(link string) string {
	if len(link) > 13 {
		return link
	}
	return link + ":1"
}

// checkUniqueVIP rejects a VIP that is listed twice or is also used as a host address
// in this file.
func (r *reader) checkUniqueVIP(a vipEntry) {
	ip := a.Prefix.Addr()
	if key, stays := r.taken.hostAddresses[ip]; stays {
		r.refuse(a.address, "use an address that is not assigned to any host", "%s is used in %s, so it cannot be a VIP", ip, key)
	} else if first, duplicate := r.taken.vips[ip]; duplicate {
		r.refuse(a.address, "keep one of them", "%s is a duplicate; the first is in line %d", ip, first.line)
	} else {
		r.taken.vips[ip] = a.address.at
	}
}
