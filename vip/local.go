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
// blocks the VIP. Foreign costs one dump of the addresses and a few route
// lookups for each VIP.
//
// It omits a copy on another interface that has no neighbours, such as lo or kube-ipvs0, which is no mistake.
func (b *Binder) Foreign() ([]string, error) { return b.foreignExcept(isHiddenCopy(b.Config())) }

// ForeignUngated is Foreign for a moment without a gate. It omits only the copies that [Binder.UnbindUngated] leaves.
func (b *Binder) ForeignUngated() ([]string, error) { return b.foreignExcept(isSilentCopy(b.Config())) }

func (b *Binder) foreignExcept(omit func(netlink.Addr) bool) ([]string, error) {
	found, err := present(zoned(b.Config()))
	if err != nil {
		return nil, err
	}
	var foreign []string
	for _, addr := range slices.DeleteFunc(found, omit) {
		if addr.Flags&unix.IFA_F_PERMANENT != 0 { // Bind gives its addresses a lifetime
			foreign = append(foreign, describe(addr))
		}
	}
	for _, ip := range addresses(b.Config()) {
		if prefix, found := localRoute(ip); found {
			foreign = append(foreign, fmt.Sprintf("%s in the local route %s", ip, prefix))
		}
	}
	return foreign, nil
}

// localRoute finds a local route that contains ip, other than those that the kernel added for its addresses. Such
// an address hides a wider route, so the search continues in each adjacent block while it meets one. A dump of the
// local table would make the kernel walk the main table too, with which it shares a tree.
func localRoute(ip netip.Addr) (netip.Prefix, bool) {
	for bit := -1; bit < ip.BitLen(); bit++ {
		near := ip.AsSlice()
		if bit >= 0 {
			near[len(near)-1-bit/8] ^= 1 << (bit % 8)
		}
		routes, _ := netlink.RouteGetWithOptions(near, &netlink.RouteGetOptions{FIBMatch: true}) // fails if there is no route
		if len(routes) == 0 || (routes[0].Type != unix.RTN_LOCAL && routes[0].Type != unix.RTN_BROADCAST && routes[0].Type != unix.RTN_ANYCAST) {
			break
		}
		if r := routes[0]; r.Type == unix.RTN_LOCAL && r.Protocol != unix.RTPROT_KERNEL && r.Dst != nil && r.Dst.Contains(ip.AsSlice()) {
			bits, _ := r.Dst.Mask.Size()
			return netip.PrefixFrom(ip, bits).Masked(), true
		}
	}
	return netip.Prefix{}, false
}
