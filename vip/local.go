package vip

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Foreign lists the reasons why this host accepts packets for floating addresses although no vipd
// has bound the addresses. The reason is an address that another program has put on a link, or a
// local route that contains the address, as the agents of some clouds make. On such a host only the
// gate keeps the address silent. Foreign costs a list of all addresses and a list of all local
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

// localRoutes lists the prefixes for which this host accepts packets, without the routes that the
// kernel itself has added for each address.
func localRoutes() ([]netip.Prefix, error) {
	routes, err := consistent(func() ([]netlink.Route, error) {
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
