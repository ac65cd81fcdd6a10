package route

import (
	"fmt"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Static lists the IPv4 routes that an operator, a hook or the network configuration has added, except those to
// the subnet of their source address. The kernel deletes such a route when its source address goes, or the last
// address of its interface.
func Static() (routes []string, err error) {
	err = netlink.RouteListFilteredIter(netlink.FAMILY_V4, &netlink.Route{}, netlink.RT_FILTER_TABLE, func(n netlink.Route) bool {
		subnet := n.Gw == nil && n.Dst.Contains(n.Src)
		if (n.Protocol == unix.RTPROT_BOOT || n.Protocol == unix.RTPROT_STATIC) && !subnet {
			r := Route{to: prefixOf(n.Dst), hops: []hop{{via: addrOf(n.Gw)}}, source: addrOf(n.Src)}
			r.table, r.metric = uint32(n.Table), uint32(n.Priority) //nolint:gosec // the kernel's, both 32 bits
			routes = append(routes, r.String())
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("list routes: %w", err)
	}
	return routes, nil
}
