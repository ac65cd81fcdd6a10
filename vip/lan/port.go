package lan

import (
	"net"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Port is the way from an interface to a machine, where the interface shares its cable with guests or containers.
// Those still answer when the cable is pulled. The zero value stands for the cable itself.
type Port struct {
	Name string
	// Virtual says that the way may end on this host. A container's own uplink is a veth too, so that is not certain.
	Virtual bool
}

// PortOf implements [Network].
func (Linux) PortOf(name string, mac net.HardwareAddr) Port {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return Port{}
	}
	// The index of the lower interface means nothing here if that is in another namespace.
	for slices.Contains([]string{"vlan", "macvlan"}, link.Type()) && link.Attrs().NetNsID < 0 {
		lower, err := netlink.LinkByIndex(link.Attrs().ParentIndex)
		if err != nil {
			return Port{}
		}
		if link.Type() == "macvlan" && hasSibling(lower, mac) {
			return Port{Name: "macvlan", Virtual: true}
		}
		link = lower
	}
	if link.Type() != "bridge" {
		return Port{}
	}
	return bridgePortOf(link, mac)
}

// hasSibling reports whether an interface on top of lower has a MAC address. The kernel enters each in the filter of
// lower, even if the interface is in another namespace.
func hasSibling(lower netlink.Link, mac net.HardwareAddr) bool {
	entries, _ := netlink.NeighList(lower.Attrs().Index, unix.AF_BRIDGE) // an interrupted list has most entries
	return slices.ContainsFunc(entries, func(e netlink.Neigh) bool {
		return e.State&netlink.NUD_PERMANENT != 0 && slices.Equal(e.HardwareAddr, mac)
	})
}

// bridgePortOf returns the port on which a bridge has learned a MAC address.
func bridgePortOf(bridge netlink.Link, mac net.HardwareAddr) Port {
	entries, _ := netlink.NeighList(0, unix.AF_BRIDGE) // an interrupted list has most entries
	for _, e := range entries {
		if e.MasterIndex != bridge.Attrs().Index || !slices.Equal(e.HardwareAddr, mac) {
			continue
		}
		if port, err := netlink.LinkByIndex(e.LinkIndex); err == nil {
			return Port{Name: port.Attrs().Name, Virtual: slices.Contains([]string{"veth", "tuntap"}, port.Type())}
		}
	}
	return Port{}
}
