package vip

import (
	"net/netip"
	"slices"
	"time"

	routing "github.com/vipd/vipd/vip/route"
)

// Address is a VIP and its interface.
type Address struct {
	// Prefix is the address with its prefix length, by default /32 (IPv4) or /128
	// (IPv6). A shorter prefix says which hosts are on-link while the VIP is
	// bound; see [Binder.Bind].
	Prefix netip.Prefix
	// Interface names the interface that carries the VIP while this host holds
	// the lease; "lo" is allowed.
	Interface string
	// Label is the label of the address as ifconfig shows it (IPv4 only), at most 15 bytes; empty
	// for none.
	Label string
	// Scope is "global", "link" or "host" (rtnetlink(7)); empty means "global", on lo too.
	Scope string
	// IgnoreCarrier keeps this host healthy while Interface has no carrier; see [Binder.Carrier].
	IgnoreCarrier bool
}

// Config specifies the VIPs and identifies this daemon's gate in the kernel.
type Config struct {
	// Addresses move together: this host holds all of them or none.
	Addresses []Address
	// Announce enables gratuitous ARP and unsolicited neighbour advertisements on
	// failover. Clouds that route the VIPs themselves do not need them.
	Announce bool
	// AnnounceInterval is how often the holder repeats the announcements; 0 turns that off.
	AnnounceInterval time.Duration
	// AnnounceRate limits the announcements on each interface, in packets per second. With 0, the first
	// announcement of each VIP is sent at once, and only the repetitions are paced.
	AnnounceRate int
	// NoDuplicateCheck turns [Binder.Owners] off, for a network that answers for the VIPs itself.
	NoDuplicateCheck bool
	// NoForward makes the closed gate also drop packets to the VIPs that this
	// host only bridges or routes. Without it, guests and containers behind a
	// standby host can reach the VIPs. That is unsafe if this host's firewall
	// redirects such packets to a local service, which then receives them,
	// although its replies do not get out.
	NoForward bool
	// Quiet silently drops a SYN to a closed port of a VIP. Otherwise the kernel
	// refuses the connection.
	Quiet bool
	// Relay makes this host forward packets for the VIPs to the holder. If it is
	// nil, they are dropped.
	Relay *RelayConfig
	// Instance distinguishes the daemons on one host. It is the absolute path of
	// the daemon's socket, at most 107 bytes, which only one process at a time
	// can claim. Filters with this path in their label belong to this daemon,
	// from this run or an earlier one.
	Instance string
	// Routing is the routes and rules that move with the addresses. A [routing.Manager] applies them.
	Routing routing.Set
}

// Without returns c with only the addresses that other lacks. An address with a
// different interface, label or prefix length counts as lacking.
func (c Config) Without(other Config) Config {
	c.Addresses = slices.DeleteFunc(slices.Clone(c.Addresses), func(a Address) bool { return slices.ContainsFunc(other.Addresses, a.bindsLike) })
	return c
}

// bindsLike reports whether a and b are the same to the kernel.
func (a Address) bindsLike(b Address) bool {
	a.IgnoreCarrier = b.IgnoreCarrier
	return a == b
}
