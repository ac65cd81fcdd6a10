package ownaddress

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip/route"
)

// VIP is a VIP with the name of its interface.
type VIP struct {
	IP   netip.Addr
	Link string
}

// VIPsOf returns the VIPs of all groups.
func VIPsOf(cfg *config.Config) (all []VIP) {
	for _, a := range cfg.Floating() {
		all = append(all, VIP{a.Prefix.Addr(), a.Interface})
	}
	return all
}

// Candidates returns the IPs at which the peers could reach this host: those that face the peer or, if that is zero,
// the VIPs or, without VIPs, the default route. IPv4 is preferred, and none is a VIP.
func Candidates(n route.Network, vips []VIP, peer netip.Addr) (found []netip.Addr) {
	n = withoutVIPs(n, vips)
	if peer.IsValid() {
		found = facing(peer, "", n)
	} else {
		found = facingVIPs(vips, n)
	}
	if v4 := slices.DeleteFunc(slices.Clone(found), netip.Addr.Is6); len(v4) > 0 {
		found = v4
	}
	slices.SortFunc(found, netip.Addr.Compare)
	return slices.Compact(found)
}

// withoutVIPs returns n without the VIPs that keepalived or an earlier daemon has bound.
func withoutVIPs(n route.Network, vips []VIP) route.Network {
	n.Addresses = slices.DeleteFunc(slices.Clone(n.Addresses), func(a route.Address) bool {
		return slices.ContainsFunc(vips, func(v VIP) bool { return v.IP == a.Prefix.Addr() })
	})
	return n
}

func facingVIPs(vips []VIP, n route.Network) (found []netip.Addr) {
	if len(vips) == 0 {
		found = append(facing(netip.IPv4Unspecified(), "", n), facing(netip.IPv6Unspecified(), "", n)...)
	}
	for _, v := range vips {
		switch {
		case v.Link != "lo":
			found = append(found, facing(v.IP, v.Link, n)...)
		case v.IP.Is4(): // the relay needs IPv4
			found = append(found, facing(v.IP, "", n)...)
		}
	}
	if len(found) > 0 {
		return found
	}
	for _, a := range n.Addresses { // no route leads there
		suits := len(vips) == 0 || slices.ContainsFunc(vips, func(v VIP) bool { return v.Link == a.Interface || v.Link == "lo" })
		if a.Primary && suits {
			found = append(found, a.Prefix.Addr())
		}
	}
	return found
}

// facing returns the primary addresses from which the routing table would reach target. If link is not
// "", only that interface counts.
func facing(target netip.Addr, link string, n route.Network) (found []netip.Addr) {
	for _, path := range n.PathsTo(target) {
		if link != "" && path.Interface != link {
			continue
		}
		var named, near, all []netip.Addr
		for _, a := range n.Addresses {
			switch ip := a.Prefix.Addr(); {
			case !a.Primary:
			case ip == path.Source:
				named = append(named, ip)
			case a.Interface != path.Interface || ip.Is4() != target.Is4():
			case a.Prefix.Contains(cmp.Or(path.Gateway, target)):
				near = append(near, ip)
			default:
				all = append(all, ip)
			}
		}
		for _, candidates := range [][]netip.Addr{named, near, all} {
			if len(candidates) > 0 {
				found = append(found, candidates...)
				break
			}
		}
	}
	return found
}
