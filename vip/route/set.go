package route

import (
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// Protocol marks vipd's routes and rules in the kernel: `ip route show table all proto 118` lists the
// routes. No routing daemon has this number in rtnetlink.h.
const Protocol = 118

// Set is the routes and rules of a group.
type Set struct {
	Routes []Route
	Rules  []Rule
}

// Empty reports whether s has neither a route nor a rule.
func (s Set) Empty() bool { return len(s.Routes)+len(s.Rules) == 0 }

// AddRule appends r, and returns it with its priority. Rules that name none count down from 16384 in each
// address family, so a later rule takes precedence, as with keepalived and ip-rule(8).
func (s *Set) AddRule(r Rule) Rule {
	if r.priority == 0 {
		r.priority = firstPriority
		for slices.ContainsFunc(s.Rules, func(o Rule) bool { return o.family == r.family && o.priority == r.priority }) {
			r.priority--
		}
	}
	s.Rules = append(s.Rules, r)
	return r
}

// WithoutSource returns s without the routes whose source address is ip.
func (s Set) WithoutSource(ip netip.Addr) Set {
	s.Routes = slices.DeleteFunc(slices.Clone(s.Routes), func(r Route) bool { return r.source == ip })
	return s
}

// HasDefaultOver reports whether an IPv4 default route of s, in any table, leaves on an interface. A route that names
// no interface does so if its gateway is in subnet, the network of that interface.
func (s Set) HasDefaultOver(link string, subnet netip.Prefix) bool {
	leaves := func(h hop) bool { return h.dev == link || (h.dev == "" && subnet.Contains(h.via)) }
	return slices.ContainsFunc(s.Routes, func(r Route) bool {
		return r.to.Bits() == 0 && r.to.Addr().Is4() && slices.ContainsFunc(r.hops, leaves)
	})
}

// entry is a route or a rule.
type entry interface {
	String() string
	noun() string
	isOptional() bool
	// add puts the entry into the kernel, and reports whether it was missing.
	add(k *kernel) (added bool, err error)
	// remove deletes the entry from the kernel, if it is there.
	remove(k *kernel) error
}

// name identifies an entry in messages and in the journal.
func name(e entry) string { return e.noun() + " " + e.String() }

// entries returns the entries in the order in which to add them: a gateway may be reachable only through
// a direct route, and a rule should not select a table that is still incomplete.
func (s Set) entries() []entry {
	all := make([]entry, 0, len(s.Routes)+len(s.Rules))
	for _, gateway := range []bool{false, true} {
		for _, r := range s.Routes {
			if r.hasGateway() == gateway {
				all = append(all, r)
			}
		}
	}
	for _, r := range s.Rules {
		all = append(all, r)
	}
	return all
}

// typeOf returns the kernel's number for a route type. Rule actions of the same name have the same number.
func typeOf(kind string) uint8 {
	switch kind {
	case "blackhole":
		return unix.RTN_BLACKHOLE
	case "unreachable":
		return unix.RTN_UNREACHABLE
	case "prohibit":
		return unix.RTN_PROHIBIT
	case "throw":
		return unix.RTN_THROW
	}
	return unix.RTN_UNICAST
}

// With returns s and those entries of next that can be in the kernel beside it. The kernel deletes by partial
// match, so of two similar entries it might later delete the wrong one.
func (s Set) With(next Set) Set {
	both := Set{slices.Clone(s.Routes), slices.Clone(s.Rules)}
	for _, r := range next.Routes {
		if !slices.ContainsFunc(s.Routes, r.resembles) {
			both.Routes = append(both.Routes, r)
		}
	}
	for _, r := range next.Rules {
		if !slices.ContainsFunc(s.Rules, func(o Rule) bool { return o.family == r.family && o.priority == r.priority }) {
			both.Rules = append(both.Rules, r)
		}
	}
	return both
}

// resembles reports whether a request to delete one of the routes may match the other.
func (r Route) resembles(o Route) bool {
	singleHops := len(r.hops) == 1 && len(o.hops) == 1
	otherGateway := singleHops && r.hasGateway() && o.hasGateway() && r.hops[0].via != o.hops[0].via
	return r.to == o.to && r.table == o.table && !otherGateway
}

// Contains reports whether s has all entries of some.
func (s Set) Contains(some Set) bool { return len(missingFrom(s.entries(), some.entries())) == 0 }
