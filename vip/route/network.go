package route

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// Network is a snapshot of this host's addresses and of its main routing table.
type Network struct {
	Paths     []Path
	Addresses []Address
}

// Path is one next hop of a unicast route.
type Path struct {
	To        netip.Prefix
	Interface string
	Gateway   netip.Addr // zero if To is on the link
	Source    netip.Addr // zero if the route names none
}

// Address is an address of this host.
type Address struct {
	Prefix    netip.Prefix
	Interface string
	// Primary says that other hosts can rely on the address: it has global scope, its interface is up
	// and no loopback, and it is not secondary, temporary, deprecated or tentative.
	Primary bool
}

// ReadNetwork returns the present state of the network.
func ReadNetwork() (n Network, err error) {
	links, linkErr := netstate.Complete(netstate.LinkKey, netlink.LinkList)
	addresses, addressErr := netstate.Complete(netstate.AddressKey, func() ([]netlink.Addr, error) { return netlink.AddrList(nil, netlink.FAMILY_ALL) })
	routes, routeErr := netstate.Complete(netlink.Route.String, func() ([]netlink.Route, error) { return netlink.RouteList(nil, netlink.FAMILY_ALL) })
	if err := errors.Join(linkErr, addressErr, routeErr); err != nil {
		return n, fmt.Errorf("read the addresses and routes of this host: %w", err)
	}
	names := make(map[int]string)
	usable := make(map[int]bool)
	for _, link := range links {
		a := link.Attrs()
		names[a.Index] = a.Name
		usable[a.Index] = a.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp
	}
	const unreliable = unix.IFA_F_SECONDARY | unix.IFA_F_DEPRECATED | unix.IFA_F_TENTATIVE // IFA_F_TEMPORARY is IFA_F_SECONDARY
	for _, a := range addresses {
		primary := usable[a.LinkIndex] && a.Scope == unix.RT_SCOPE_UNIVERSE && a.Flags&unreliable == 0
		n.Addresses = append(n.Addresses, Address{prefixOf(a.IPNet), names[a.LinkIndex], primary})
	}
	for _, r := range routes {
		hops := r.MultiPath
		if len(hops) == 0 {
			hops = []*netlink.NexthopInfo{{LinkIndex: r.LinkIndex, Gw: r.Gw, Via: r.Via}}
		}
		for _, hop := range hops {
			gateway := hop.Gw
			if via, ok := hop.Via.(*netlink.Via); ok {
				gateway = via.Addr
			}
			if r.Type == unix.RTN_UNICAST && usable[hop.LinkIndex] {
				n.Paths = append(n.Paths, Path{prefixOf(r.Dst), names[hop.LinkIndex], addrOf(gateway), addrOf(r.Src)})
			}
		}
	}
	return n, nil
}

// Has reports whether ip is an address of this host.
func (n Network) Has(ip netip.Addr) bool {
	return slices.ContainsFunc(n.Addresses, func(a Address) bool { return a.Prefix.Addr() == ip })
}

// PathsTo returns the paths with the longest prefix that contains ip, whatever their metric.
func (n Network) PathsTo(ip netip.Addr) (best []Path) {
	for _, p := range n.Paths {
		switch {
		case !p.To.Contains(ip):
		case len(best) == 0 || p.To.Bits() > best[0].To.Bits():
			best = []Path{p}
		case p.To.Bits() == best[0].To.Bits():
			best = append(best, p)
		}
	}
	return best
}
