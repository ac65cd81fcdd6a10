package lan

import (
	"errors"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// Linux is the [Network] of the calling thread's namespace.
type Linux struct{}

// HasNeighbours reports whether hosts on the link use ARP or neighbour discovery to find addresses.
func HasNeighbours(link *netlink.LinkAttrs) bool {
	return link.RawFlags&unix.IFF_NOARP == 0 && len(link.HardwareAddr) == 6 // lo has none
}

// HasCarrier reports whether a link passes traffic. A dormant link waits for 802.1X or the like.
// IFF_RUNNING would say the same, but up to a second later.
func HasCarrier(link *netlink.LinkAttrs) bool {
	return link.RawFlags&unix.IFF_LOWER_UP != 0 && link.OperState != netlink.OperDormant
}

// Link implements [Network]. An interface that cannot be read counts as working, so that no holder stops for that.
func (Linux) Link(name string) Link {
	link, err := netlink.LinkByName(name)
	if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
		return Link{}
	}
	if err != nil {
		return Link{Up: true, Carrier: true, Ethernet: true}
	}
	attrs := link.Attrs()
	return Link{
		Up:       attrs.Flags&net.FlagUp != 0,
		Carrier:  HasCarrier(attrs),
		Ethernet: HasNeighbours(attrs),
		Virtual:  attrs.Flags&net.FlagLoopback != 0 || link.Type() == "dummy",
	}
}

// Paths implements [Network].
func (Linux) Paths(peer netip.Addr) (uplink, toPeer string) {
	return linkTo(remoteAddress(peer.Is6())), linkTo(peer)
}

// remoteAddress returns a reserved address, which only a default route covers. A dump of the routes could take seconds.
func remoteAddress(is6 bool) netip.Addr {
	if is6 {
		return netip.MustParseAddr("3fff:fff::1")
	}
	return netip.MustParseAddr("240.0.0.1")
}

func linkTo(ip netip.Addr) string {
	routes, _ := netlink.RouteGet(ip.AsSlice()) // fails if there is no route
	if len(routes) == 0 {
		return ""
	}
	link, err := netlink.LinkByIndex(routes[0].LinkIndex)
	if err != nil {
		return ""
	}
	return link.Attrs().Name
}

// Neighbours implements [Network]. The gateway comes first.
func (Linux) Neighbours(name string, is6 bool) (found []Neighbour) {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return nil
	}
	routes, _ := netlink.RouteGetWithOptions(remoteAddress(is6).AsSlice(), &netlink.RouteGetOptions{Oif: name})
	for _, r := range routes {
		if ip, ok := netip.AddrFromSlice(r.Gw); ok {
			found = append(found, Neighbour{Addr: ip.Unmap(), Gateway: true})
		}
	}
	const resolved = netlink.NUD_REACHABLE | netlink.NUD_STALE | netlink.NUD_DELAY | netlink.NUD_PROBE | netlink.NUD_PERMANENT
	entries, _ := netstate.Neighbours(link.Attrs().Index) // none after an error
	for _, entry := range entries {
		ip, ok := netip.AddrFromSlice(entry.IP)
		if ok && ip.Is6() == is6 && entry.State&resolved != 0 {
			found = append(found, Neighbour{Addr: ip, MAC: entry.HardwareAddr})
		}
	}
	return found
}
