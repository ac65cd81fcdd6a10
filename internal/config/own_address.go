package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/vipd/vipd/health"
)

// This file has what lets one file serve all hosts. A file need not name the host's IP. [Load] then puts a placeholder
// into node.address and into each listen address or URL that has only a port, and the package
// ownaddress replaces it.

// unknownIP returns that placeholder. No host can have it (RFC 1122 §3.2.1.3), so nothing can listen on it by mistake.
func unknownIP() netip.Addr { return netip.AddrFrom4([4]byte{0, 0, 0, 1}) }

// Member is a host as its cluster knows it.
type Member struct {
	Name    string
	Address netip.AddrPort
}

// portAlone reads 7600 or :7600.
func portAlone(text string) (port uint16, ok bool) { return parsePort(strings.TrimPrefix(text, ":")) }

// NamesIP reports whether node.address in the file has an IP.
func (c *Config) NamesIP() bool {
	if c.places.node.node == nil {
		return false
	}
	_, isPort := portAlone(c.places.node.node.Value)
	return !isPort
}

// NamesPort reports whether the file decides the peer port. Any node.address does.
func (c *Config) NamesPort() bool { return c.places.node.node != nil }

// CompleteAddress takes from own what the file leaves out of node.address.
func (c *Config) CompleteAddress(own netip.AddrPort) {
	switch {
	case c.Node.Address.Addr() != unknownIP():
	case c.NamesPort():
		c.SetNodeAddress(netip.AddrPortFrom(own.Addr(), c.Node.Address.Port()))
	default:
		c.SetNodeAddress(own)
	}
}

// SetNodeAddress replaces node.address in c and its groups, with the settings that follow from it.
func (c *Config) SetNodeAddress(address netip.AddrPort) {
	c.moveListeners(c.Node.Address.Addr(), address.Addr())
	c.moveChecks(c.Node.Address.Addr(), address.Addr())
	for _, part := range c.All() {
		part.Node.Address = address
		if relay := part.VIP.Relay; relay != nil {
			relay.Own = address.Addr()
			relay.Port = address.Port()
		}
	}
}

// moveChecks aims the HTTP checks of a port on one IP at another.
func (c *Config) moveChecks(from, to netip.Addr) {
	for _, part := range c.All() {
		for i, check := range part.Checks {
			probe, isHTTP := check.Probe.(health.HTTP)
			if u, err := url.Parse(probe.URL); isHTTP && err == nil && u.Hostname() == from.String() && u.Port() != "" {
				probe.URL = withHost(probe.URL, to)
				part.Checks[i].Probe = probe
			}
		}
	}
}

// moveListeners gives the listen addresses with one IP another, and reports whether there were any.
func (c *Config) moveListeners(from, to netip.Addr) (moved bool) {
	for _, part := range c.All() {
		for _, at := range []*netip.AddrPort{&part.Admin.Listen, &part.Probe.Listen} {
			if at.IsValid() && at.Addr() == from {
				*at = netip.AddrPortFrom(to, at.Port())
				moved = true
			}
		}
	}
	return moved
}

// ExpectedAddress returns the entry of cluster.expect that is this host's. has reports whether the host has an IP.
func (c *Config) ExpectedAddress(has func(netip.Addr) bool) (netip.AddrPort, error) {
	own := slices.DeleteFunc(slices.Clone(c.Formation.Expect), func(entry netip.AddrPort) bool {
		return !has(entry.Addr()) || (c.NamesPort() && entry.Port() != c.Node.Address.Port())
	})
	if len(own) == 1 {
		return own[0], nil
	}
	r := &reader{source: c.source}
	if len(own) == 0 {
		r.prevents = StartingNow // the address may come later
		r.refuse(c.places.expect, "add this host's IP, which `ip -brief address` shows, with any port of node.address; the list is the same on all hosts",
			"none of %s is an address of this host", listText(c.Formation.Expect))
	} else {
		r.refuse(c.places.expect, "list each host once", "this host has several of the addresses: %s", listText(own))
	}
	return netip.AddrPort{}, sortedErrors(r.problems)
}

// LacksAddress returns the error for a host that has no IP to complete the file with.
func (c *Config) LacksAddress() error {
	r := &reader{source: c.source, prevents: StartingNow}
	r.refuse(c.places.node, "give the host a fixed IP that is not a VIP; `ip -brief address` shows its addresses",
		"this host has no address yet that its peers could reach")
	return sortedErrors(r.problems)
}

// CheckOwnAddress rejects what contradicts a completed address. For an IP in the file, [Load] has done so.
func (c *Config) CheckOwnAddress() error {
	r := &reader{source: c.source}
	c.refuseContradictions(r)
	return sortedErrors(r.problems)
}

func (c *Config) refuseContradictions(r *reader) {
	own := c.Node.Address.Addr()
	for _, part := range c.All() {
		for i, a := range part.VIP.Addresses {
			if a.Prefix.Addr() == own {
				r.refuse(part.places.addresses[i], "write a free address that the clients of the service use", "%s is this host's own address", own)
			}
		}
		if part.VIP.Relay != nil && own.Is6() {
			r.refuse(c.places.node, "remove relay, or let this host join with an IPv4 address", "the hosts relay over IPv4, and this host's is %s", own)
		}
	}
}

// checkAddressPresent rejects a node address that the host does not have.
func (c *Config) checkAddressPresent(r *reader, h host) {
	switch own := c.Node.Address.Addr(); {
	case slices.Contains(h.addresses, own):
	case c.NamesIP():
		r.refuse(c.places.node, h.addressesHint(c)+"; without an IP here, the file fits all hosts", "%s is not an address of this host", own)
	default:
		r.refuse(c.places.node, `restore that IP, or see "Change a host's address" in /usr/share/doc/vipd/docs/hosts.md`,
			"the cluster knows this host at %s, which it does not have", own)
	}
}

// listener is a listen address with its place in the file.
type listener struct {
	at    netip.AddrPort
	place value
}

// listeners returns admin.listen and the probe.listen of each group, where they are set.
func (c *Config) listeners() []listener {
	all := []listener{{c.Admin.Listen, c.places.admin}}
	for _, part := range c.All() {
		all = append(all, listener{part.Probe.Listen, part.places.listen})
	}
	return slices.DeleteFunc(all, func(l listener) bool { return l.place.node == nil })
}

// remedy is the hint for a listen address with another host's IP.
func (l listener) remedy() string {
	return fmt.Sprintf("write only the port, %d, which means each host's own address", l.at.Port())
}

// CheckListeners rejects a listen address that the host does not have. It is for a host that is about to enter a
// cluster, and so knows no members for [Config.RefuseOthers].
func (c *Config) CheckListeners(has func(netip.Addr) bool) error {
	r := &reader{source: c.source}
	for _, l := range c.listeners() {
		if ip := l.at.Addr(); !ip.IsUnspecified() && !ip.IsLoopback() && !has(ip) {
			r.refuse(l.place, l.remedy(), "%s is not an address of this host", ip)
		}
	}
	return sortedErrors(r.problems)
}

// RefuseOthers rejects a file that gives this host, own, the name or the address of another member, as a copy of that
// member's file does.
func (c *Config) RefuseOthers(own Member, others []Member) error {
	r := &reader{source: c.source}
	for _, m := range others {
		if m.Name == c.Node.Name && m.Name != own.Name {
			r.refuse(c.places.name, "this host is "+own.Name+"; without node.name the host name counts, so give each host its own, and the file fits all",
				"%s is the name of the member at %s", m.Name, m.Address.Addr())
		}
		ip := m.Address.Addr()
		if ip == own.Address.Addr() {
			continue
		}
		if ip == c.Node.Address.Addr() {
			r.refuse(c.places.node, "remove the IP: a member knows its own address, and the file then fits all hosts", "%s is the address of %s", ip, m.Name)
		}
		for _, l := range c.listeners() {
			if _, isPort := portAlone(l.place.node.Value); l.at.Addr() == ip && !isPort {
				r.refuse(l.place, l.remedy(), "%s is the address of %s", ip, m.Name)
			}
		}
	}
	return sortedErrors(r.problems)
}

// ReplaceOthers replaces the name and the listen addresses that [Config.RefuseOthers] rejects with those of own. It
// returns what it has replaced.
func (c *Config) ReplaceOthers(own Member, others []Member) (replaced []string) {
	for _, m := range others {
		if m.Name == c.Node.Name && m.Name != own.Name && own.Name != "" {
			for _, part := range c.All() {
				part.Node.Name = own.Name
			}
			replaced = append(replaced, "the name "+m.Name)
		}
		if ip := m.Address.Addr(); ip != own.Address.Addr() && c.moveListeners(ip, own.Address.Addr()) {
			replaced = append(replaced, "the listen address "+ip.String())
		}
	}
	return replaced
}
