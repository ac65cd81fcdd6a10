package vip

import (
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/lan"
)

// networkMetric is the metric of the routes from networkRoute. The host's own
// route to the same subnet takes precedence.
const networkMetric = 1 << 24

// networkRoute returns the request for an on-link route to the subnet of p,
// which lasts as long as p's address is bound on the interface. Table 0 is the
// main table. The kernel rejects the route if the address is in another VRF.
//
// The kernel would add such a route itself for an address with that prefix
// length. But a VIP does not always have that length (prefix.go), and in IPv6
// the addresses of a subnet share one route, which would get the VIP's lifetime
// (net/ipv6/addrconf.c).
//
// The kernel removes an IPv4 route along with its source address. It does not
// do so in IPv6, so that route has a lifetime. A repeated request renews it and
// fails with EEXIST (fib6_add_rt2node). Unlike a replacement, that causes no event.
func networkRoute(p netip.Prefix, link int, table uint32, seconds int) *nl.NetlinkRequest {
	address := p.Addr()
	message := nl.NewRtMsg()
	message.Family = unix.AF_INET
	message.Dst_len = uint8(p.Bits()) //nolint:gosec // at most 128
	message.Scope = unix.RT_SCOPE_LINK
	attribute := nl.NewRtAttr(unix.RTA_PREFSRC, address.AsSlice())
	if address.Is6() {
		message.Family = unix.AF_INET6
		attribute = nl.NewRtAttr(unix.RTA_EXPIRES, nl.Uint32Attr(uint32(seconds))) //nolint:gosec // positive
	}
	request := nl.NewNetlinkRequest(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_ACK|unix.NLM_F_APPEND)
	request.AddData(message)
	request.AddData(nl.NewRtAttr(unix.RTA_DST, p.Masked().Addr().AsSlice()))
	request.AddData(nl.NewRtAttr(unix.RTA_OIF, nl.Uint32Attr(uint32(link)))) //nolint:gosec // an index is positive
	request.AddData(nl.NewRtAttr(unix.RTA_TABLE, nl.Uint32Attr(table)))
	request.AddData(nl.NewRtAttr(unix.RTA_PRIORITY, nl.Uint32Attr(networkMetric)))
	request.AddData(attribute)
	return request
}

// routeFor returns the request for the route to the subnet of p. If that is a part of a larger subnet of the
// interface, the request deletes the route instead. It would win as the more specific one, and the host's own
// connections to its neighbours would begin at the VIP.
func (l linkAddresses) routeFor(p netip.Prefix, link usable, seconds int) *nl.NetlinkRequest {
	request := networkRoute(p, link.index, link.table, seconds)
	if slices.ContainsFunc(l[link.index], func(a netlink.Addr) bool {
		own := prefixOf(a)
		return !lan.MayBeVIP(a) && own.Bits() < p.Bits() && own.Contains(p.Addr())
	}) {
		request.Type = unix.RTM_DELROUTE
		request.Flags = unix.NLM_F_REQUEST | unix.NLM_F_ACK
	}
	return request
}

// tableOf returns the routing table of an interface's VRF, or 0 if it has none.
func tableOf(link netlink.Link) (uint32, error) {
	if link.Attrs().MasterIndex == 0 {
		return 0, nil
	}
	master, err := netlink.LinkByIndex(link.Attrs().MasterIndex)
	return tableIn(master), err
}

func tableIn(master netlink.Link) uint32 {
	if vrf, ok := master.(*netlink.Vrf); ok {
		return vrf.Table
	}
	return 0
}

// keepSecondaries ensures that removing an address removes no others. Another
// program may have added it as its subnet's primary address, so this sets
// promote_secondaries on the interface to make the next address take its place.
// The sysctl stays set.
func keepSecondaries(addr netlink.Addr) error {
	if isPrimaryCandidate(addr) && addr.Flags&unix.IFA_F_SECONDARY == 0 {
		return promoteSecondaries(addr.LinkIndex)
	}
	return nil
}

// promoteSecondaries sets the sysctl promote_secondaries for a link (ip-sysctl). It uses rtnetlink,
// since /proc/sys is read-only under systemd.
func promoteSecondaries(link int) error {
	const (
		inetConf = 1  // IFLA_INET_CONF (if_link.h)
		promote  = 20 // IPV4_DEVCONF_PROMOTE_SECONDARIES (ip.h)
	)
	message := nl.NewIfInfomsg(unix.AF_UNSPEC)
	message.Index = int32(link) //nolint:gosec // as the kernel has it
	families := nl.NewRtAttr(unix.IFLA_AF_SPEC, nil)
	families.AddRtAttr(unix.AF_INET, nil).AddRtAttr(inetConf, nil).AddRtAttr(promote, nl.Uint32Attr(1))
	request := nl.NewNetlinkRequest(unix.RTM_SETLINK, unix.NLM_F_ACK)
	request.AddData(message)
	request.AddData(families)
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	return err
}
