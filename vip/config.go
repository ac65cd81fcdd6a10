package vip

import (
	"net/netip"
	"slices"
	"time"

	routing "github.com/vipd/vipd/vip/route"
)

// Address is a floating address and the link where the address belongs.
type Address struct {
	// Prefix is the address with its prefix length: /32 (IPv4) or /128 (IPv6) unless the operator
	// set another length. A shorter prefix says which hosts are reached directly on the link while
	// the address is there; see [Binder.Bind].
	Prefix netip.Prefix
	// Interface is the name of the link that carries the address while this host holds the lease;
	// "lo" is allowed.
	Interface string
	// Label is the label of the address as ifconfig shows it (IPv4 only), at most 15 bytes; empty
	// for none.
	Label string
	// Scope is "global", "link" or "host" (rtnetlink(7)); empty means "global", on lo too.
	Scope string
	// IgnoreCarrier keeps this host healthy while Interface has no carrier; see [Binder.Carrier].
	IgnoreCarrier bool
}

// Config says which addresses float, and which gate in the kernel belongs to this daemon.
type Config struct {
	// Addresses float together: this host holds all of the addresses, or none.
	Addresses []Address
	// Announce asks for gratuitous ARP and unsolicited neighbour advertisements at a take-over.
	// Clouds that route the addresses themselves do not need the announcements.
	Announce bool
	// AnnounceInterval is how often the holder repeats the announcements; 0 turns that off.
	AnnounceInterval time.Duration
	// NoForward makes the closed gate also drop packets to the addresses that only pass through
	// this host, bridged or routed. Without NoForward, the guests and containers behind a host
	// without the lease reach the addresses. That is unsafe if the firewall of this host sends such
	// packets to a local service: the service receives the packets, though no answer of the service
	// gets out.
	NoForward bool
	// Quiet leaves a SYN to a port of the addresses on which no program listens without an answer.
	// Otherwise the kernel refuses the connection.
	Quiet bool
	// Relay makes this host pass packets for the addresses on to the holder; nil: drop the packets.
	Relay *RelayConfig
	// Instance tells several daemons on one host apart. It is the absolute path of the daemon's
	// socket, at most 107 bytes; only one process at a time can claim the path. Filters with this
	// path in their label belong to this daemon, from this run or an earlier run.
	Instance string
	// Routing is the routes and rules that move with the addresses. A [routing.Manager] applies them.
	Routing routing.Set
}

// Without returns c with only the addresses that other lacks. An address that has another link, label
// or prefix length in other is lacking there.
func (c Config) Without(other Config) Config {
	c.Addresses = slices.DeleteFunc(slices.Clone(c.Addresses), func(a Address) bool { return slices.ContainsFunc(other.Addresses, a.bindsLike) })
	return c
}

// bindsLike reports whether a and b are the same to the kernel.
func (a Address) bindsLike(b Address) bool {
	a.IgnoreCarrier = b.IgnoreCarrier
	return a == b
}
