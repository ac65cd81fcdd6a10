package vip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vipd/vipd/vip/lan"
)

// ProbeGateway asks once for the default gateway, IPv4 before IPv6, and returns an error if that does not answer
// in 0.1 s. It returns nil if there is no such gateway on a network with neighbours.
//
// Deprecated: No rule of vipd depends on the default gateway alone.
func ProbeGateway() error {
	var network lan.Linux
	for _, family := range []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()} {
		uplink, _ := network.Paths(family)
		known := network.Neighbours(uplink, family.Is6())
		if len(known) == 0 || !known[0].Gateway || !network.Link(uplink).Ethernet {
			continue
		}
		mac, err := network.Ask(lan.Question{Link: uplink, Target: known[0].Addr, Counts: func(net.HardwareAddr) bool { return true }})
		if mac != nil || errors.Is(err, lan.ErrNoSource) {
			return nil
		}
		return fmt.Errorf("the gateway %s does not answer on %s", known[0].Addr, uplink)
	}
	return nil
}
