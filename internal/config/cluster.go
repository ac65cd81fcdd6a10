package config

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/vip"
)

// The minimum and maximum number of hosts for automatic bootstrap.
const (
	minExpected = 2
	maxExpected = 32
)

// cluster reads the settings for automatic bootstrap. node.address and the VIPs
// must have been read first.
func (r *reader) cluster(v value, c *Config) {
	if v.node == nil {
		return
	}
	m := r.mapping(v)
	r.places.expect = r.required(m, "expect")
	c.Formation.Expect = r.expect(r.places.expect, c)
	r.places.secret = r.required(m, "secret_file")
	r.section(m, c)
}

// expect reads cluster.expect, the node addresses of all hosts.
func (r *reader) expect(v value, c *Config) []netip.AddrPort {
	var all []netip.AddrPort
	seen := make(map[netip.AddrPort]position)
	items := r.list(v)
	for _, item := range items {
		address := r.nodeAddress(item)
		if !address.IsValid() {
			continue
		}
		if first, duplicate := seen[address]; duplicate {
			r.refuse(item, "keep one of them", "%s is a duplicate; the first is in line %d", address, first.line)
		} else if _, floats := r.taken.vips[address.Addr()]; floats {
			r.refuse(item, "write a host's node IP, as in its node.address", "%s is a VIP", address.Addr())
		}
		seen[address] = item.at
		r.taken.addHostAddress(address.Addr(), v.path)
		all = append(all, address)
	}
	if items != nil && len(all) == len(items) {
		r.checkExpected(v, all, c.Node.Address)
	}
	return all
}

// checkExpected rejects a list with too few or too many hosts, or without this
// host.
func (r *reader) checkExpected(v value, all []netip.AddrPort, own netip.AddrPort) {
	switch {
	case len(all) < minExpected || len(all) > maxExpected:
		r.refuse(v, "list the node IPs of all hosts, including this one", "automatic bootstrap needs %d to %d hosts, not %d",
			minExpected, maxExpected, len(all))
	case own.IsValid() && own.Addr() != unknownIP() && !slices.Contains(all, own):
		r.refuse(v, fmt.Sprintf("add %s; the list is the same on all hosts", own), "node.address, %s, is not among them", own)
	}
}

func (c *Config) isVIP(ip netip.Addr) bool {
	return slices.ContainsFunc(c.VIP.Addresses, func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}
