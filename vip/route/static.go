package route

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// Static lists the IPv4 routes that an operator, a hook or the network configuration has added, except those to
// the subnet of their source address. The kernel deletes such a route when its source address goes, or the last
// address of its interface.
func Static() (routes []string, err error) {
	for _, protocol := range []uint8{unix.RTPROT_BOOT, unix.RTPROT_STATIC} {
		err := netstate.EachRoute(netstate.RouteFilter{Family: unix.AF_INET, Protocol: protocol}, func(n netstate.Route) bool {
			if subnet := !n.Gateway.IsValid() && n.To.Contains(n.Source); !subnet {
				routes = append(routes, Route{to: n.To, hops: []hop{{via: n.Gateway}}, source: n.Source, table: n.Table, metric: n.Metric}.String())
			}
			return true
		})
		if err != nil {
			return nil, fmt.Errorf("list routes: %w", err)
		}
	}
	return routes, nil
}
