package vip

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Foreign lists the reasons why this host accepts packets for VIPs that no vipd
// has bound: an address that another program added, or a local route that
// contains the VIP, as some cloud agents create. On such a host, only the gate
// blocks the VIP. Foreign costs one dump of the addresses and one of the local
// routes.
func (b *Binder) Foreign() ([]string, error) {
	found, err := present(zoned(b.Config()))
	if err != nil {
		return nil, err
	}
	var foreign []string
	for _, addr := range found {
		if addr.Flags&unix.IFA_F_PERMANENT != 0 { // Bind gives its addresses a lifetime
			foreign = append(foreign, describe(addr))
		}
	}
	routes, err := localRoutes()
	if err != nil {
		return nil, fmt.Errorf("list local routes: %w", explainNetlink(err))
	}
	for _, ip := range addresses(b.Config()) {
		for _, prefix := range routes {
			if prefix.Contains(ip) {
				foreign = append(foreign, fmt.Sprintf("%s in the local route %s", ip, prefix))
			}
		}
	}
	return foreign, nil
}

// localRoutes lists the prefixes of the local routes, except those that the
// kernel added for its addresses.
func localRoutes() ([]netip.Prefix, error) {
	routes, err := retryDump(func() ([]netlink.Route, error) {
		return netlink.RouteListFiltered(netlink.FAMILY_ALL, &netlink.Route{Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL},
			netlink.RT_FILTER_TABLE|netlink.RT_FILTER_TYPE)
	})
	if err != nil {
		return nil, err
	}
	var prefixes []netip.Prefix
	for _, r := range routes {
		if r.Dst == nil || r.Protocol == unix.RTPROT_KERNEL {
			continue
		}
		ip, _ := netip.AddrFromSlice(r.Dst.IP)
		bits, _ := r.Dst.Mask.Size()
		prefixes = append(prefixes, netip.PrefixFrom(ip.Unmap(), bits))
	}
	return slices.Compact(prefixes), nil
}
