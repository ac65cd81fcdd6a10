package config

import (
	"fmt"
	"net/netip"
	"strings"
)

const noVariables = "write the value itself; vipd does not expand variables (use envsubst, for example)"

// badAddressHint returns a hint for text that is not a valid IP address.
func badAddressHint(text string) string {
	if strings.Contains(text, "$") {
		return noVariables
	}
	const form = "write four numbers from 0 to 255 as in 10.11.12.4, or an IPv6 address as in fd00::4"
	if host, _, ok := strings.Cut(text, "/"); ok {
		if _, err := netip.ParseAddr(host); err == nil {
			return fmt.Sprintf("write %s, without a prefix length", host)
		}
	}
	if _, err := netip.ParseAddrPort(text); err == nil {
		return "write the address without a port"
	}
	if strings.ContainsFunc(text, func(c rune) bool { return (c >= 'g' && c <= 'z') || (c >= 'G' && c <= 'Z') }) {
		return "write the address itself; names are not looked up, because an election must not wait for DNS"
	}
	return form
}

// BadNodeAddress returns why ip cannot be a node IP that peers connect to, or
// "" if it can.
func BadNodeAddress(ip netip.Addr) (problem, hint string) {
	const own = "write the address of this host on the network that it shares with its peers; ip -brief address shows it"
	switch {
	case ip.Is4In6():
		return fmt.Sprintf("%s is an IPv4 address in IPv6 notation", ip), fmt.Sprintf("write %s", ip.Unmap())
	case ip.IsLoopback():
		return fmt.Sprintf("%s is a loopback address, which the peers cannot reach", ip), own
	case ip.IsUnspecified():
		return fmt.Sprintf("%s is the wildcard address, which peers cannot connect to", ip), own
	case ip.IsMulticast(), isBroadcast(ip):
		return fmt.Sprintf("%s is a multicast or broadcast address", ip), own
	case isReserved(ip):
		return fmt.Sprintf("%s cannot be the address of one host", ip), own
	case ip.Zone() != "", ip.Is6() && ip.IsLinkLocalUnicast():
		return fmt.Sprintf("%s is a link-local address, which is only valid on one interface", ip), own
	}
	return "", ""
}

// badVIP returns why ip cannot be a VIP, or "" if it can.
func badVIP(ip netip.Addr) (problem, hint string) {
	const floats = "write the address that the clients of the service use"
	switch {
	case ip.Is4In6():
		return fmt.Sprintf("%s is an IPv4 address in IPv6 notation", ip), fmt.Sprintf("write %s", ip.Unmap())
	case ip.Zone() != "":
		return fmt.Sprintf("%s names a zone", ip), fmt.Sprintf("write {address: %q, interface: %s}", ip.WithZone(""), ip.Zone())
	case ip.IsLoopback():
		return fmt.Sprintf("%s is a loopback address, which every host has", ip), floats
	case ip.IsUnspecified(), ip.IsMulticast(), isReserved(ip):
		return fmt.Sprintf("%s cannot be the address of one host", ip), floats
	}
	return "", ""
}

// isReserved reports whether ip is in 0.0.0.0/8 or 240.0.0.0/4, which no host
// can use (RFC 1122 §3.2.1.3, RFC 1112 §4).
func isReserved(ip netip.Addr) bool {
	return ip.Is4() && (ip.As4()[0] == 0 || ip.As4()[0] >= 240)
}

func isBroadcast(ip netip.Addr) bool { return ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}) }
