package vip

import (
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/route/rtnl"
)

// ProbeGateway probes once for the gateway of the best default route in the main table, IPv4 before IPv6, and returns
// an error if that does not answer in 0.1 s. It returns nil if there is no such gateway on a network with neighbours.
func ProbeGateway() error {
	gateway, err := defaultGateway()
	if err != nil || !gateway.Gateway.IsValid() {
		return err
	}
	link, err := netlink.LinkByIndex(int(gateway.Link))
	if err != nil {
		return fmt.Errorf("the interface of the gateway %s cannot be read: %w", gateway.Gateway, explainNetlink(err))
	}
	if !hasNeighbours(link.Attrs()) {
		return nil
	}
	at := Address{Prefix: netip.PrefixFrom(gateway.Gateway, gateway.Gateway.BitLen()), Interface: link.Attrs().Name}
	if found, _ := Resolve([]Address{at}, func(found []Owner) bool { return len(found) > 0 }); len(found) == 0 { // sending fails without a carrier
		return fmt.Errorf("the gateway %s does not answer on %s", gateway.Gateway, at.Interface)
	}
	return nil
}

func defaultGateway() (best rtnl.Route, err error) {
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		err = rtnl.EachRoute(rtnl.RouteFilter{Family: family, Table: unix.RT_TABLE_MAIN}, func(r rtnl.Route) bool {
			if r.To.Bits() == 0 && r.Gateway.IsValid() && (!best.Gateway.IsValid() || r.Metric < best.Metric) {
				best = r
			}
			return true
		})
		if err != nil {
			return best, fmt.Errorf("the default route cannot be read: %w", explainNetlink(err))
		}
		if best.Gateway.IsValid() {
			break
		}
	}
	return best, nil
}
