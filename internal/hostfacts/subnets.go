package hostfacts

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// This file finds prefixes that make this host look for other hosts in the wrong place.

// subnetsOn returns the networks to which an interface is attached by other addresses than the VIPs.
func (h Machine) subnetsOn(name string) []netip.Prefix {
	link, err := net.InterfaceByName(name)
	if err != nil || link.Flags&net.FlagLoopback != 0 {
		return nil
	}
	return slices.DeleteFunc(PrefixesOn(*link), func(p netip.Prefix) bool {
		return p.IsSingleIP() || p.Addr().IsLinkLocalUnicast() || h.IsVIP(p.Addr())
	})
}

// loopbackNetworks finds addresses on a loopback interface whose prefix covers other addresses. The kernel treats them
// all as local (fib_add_ifaddr in net/ipv4/fib_frontend.c). That may be intended, unless clients are among them.
func (h Machine) loopbackNetworks(context.Context) (found []hostreport.Problem) {
	links, _ := net.Interfaces() // without the interfaces nothing is known
	for _, link := range links {
		if link.Flags&net.FlagLoopback == 0 {
			continue
		}
		for _, p := range PrefixesOn(link) {
			if !p.IsSingleIP() && !p.Addr().IsLoopback() {
				found = append(found, h.loopbackNetwork(link.Name, p)...)
			}
		}
	}
	return found
}

func (h Machine) loopbackNetwork(link string, p netip.Prefix) (found []hostreport.Problem) {
	for _, group := range h.Config.All() {
		if ip := h.shadowedVIP(group, p); ip.IsValid() {
			found = append(found, ofGroup(group, hostreport.NoService, diag.ClientsOnLoopback(h.name(), p, link, ip)))
		}
	}
	if len(found) == 0 {
		return []hostreport.Problem{advice(diag.NetworkOnLoopback(p, link))}
	}
	return found
}

// shadowedVIP returns a VIP whose clients' subnet overlaps a network on lo, or the zero address. With IPv6, only the
// address on lo itself is local.
func (h Machine) shadowedVIP(group *config.Config, network netip.Prefix) netip.Addr {
	subnets := make(map[string][]netip.Prefix) // by interface, since a group may have thousands of VIPs
	for _, a := range group.VIP.Addresses {
		if _, known := subnets[a.Interface]; !known {
			subnets[a.Interface] = h.subnetsOn(a.Interface)
		}
		ip := a.Prefix.Addr()
		isShadowed := func(subnet netip.Prefix) bool { return subnet.Contains(ip) && subnet.Overlaps(network) }
		if ip.Is4() && slices.ContainsFunc(subnets[a.Interface], isShadowed) {
			return ip
		}
	}
	return netip.Addr{}
}

// widePrefixes finds VIPs whose route would put hosts behind a router on the link. Even with a member among those, a
// route with a longer prefix may still lead there, so that is only a doubt.
func (h Machine) widePrefixes(context.Context) (found []hostreport.Problem) {
	for _, group := range h.Config.All() {
		examined := make(map[vip.Address]bool) // by network, which many VIPs may share
		for _, a := range group.VIP.Addresses {
			network := vip.Address{Prefix: a.Prefix.Masked(), Interface: a.Interface}
			if a.Prefix.IsSingleIP() || examined[network] {
				continue
			}
			examined[network] = true
			subnets := h.subnetsOn(a.Interface)
			if member := h.shadowedMember(a.Prefix, subnets); member != "" {
				found = append(found, ofGroup(group, hostreport.Doubt, diag.VIPPrefixCoversMember(h.name(), a.Prefix, member)))
			} else if own, wider := narrowerSubnet(a.Prefix, subnets); wider {
				found = append(found, advice(diag.VIPPrefixWide(a.Prefix, a.Interface, own)))
			}
		}
	}
	return found
}

// shadowedMember returns the name of a member that prefix covers, and that is in none of the subnets of the VIP's
// interface or of the node IP's; or "".
func (h Machine) shadowedMember(prefix netip.Prefix, subnets []netip.Prefix) string {
	own := slices.Concat(subnets, h.subnetsOn(LinkOf(h.Config.Node.Address.Addr())))
	// The members are sorted, so that the finding does not vary.
	for _, peer := range slices.SortedFunc(maps.Keys(h.Members), netip.Addr.Compare) {
		isOnLink := slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Contains(peer) })
		if prefix.Contains(peer) && len(own) > 0 && !isOnLink {
			return h.Members[peer]
		}
	}
	return ""
}

// narrowerSubnet returns the widest of the host's subnets that a VIP's prefix overlaps, and whether the prefix is wider.
func narrowerSubnet(prefix netip.Prefix, subnets []netip.Prefix) (own netip.Prefix, wider bool) {
	for _, p := range subnets {
		if p.Overlaps(prefix) && (!own.IsValid() || p.Bits() < own.Bits()) {
			own = p.Masked()
		}
	}
	return own, own.Bits() > prefix.Bits()
}
