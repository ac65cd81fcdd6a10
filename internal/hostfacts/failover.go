package hostfacts

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// This file selects the facts that would spoil a failover to this host. It asks for more evidence than `vipd doctor`
// does, because a warning in the status lasts and raises an alert.

// Group is what matters here of a group's configuration.
type Group struct {
	Name string
	VIP  vip.Config
	// StartsService says that a hook or an item runs in a failover.
	StartsService bool
}

// Surroundings is what the files of a host do not tell.
type Surroundings struct {
	Self    string // the name of this host
	Groups  []Group
	Members map[netip.Addr]string // the names of the other hosts that can hold, by their node IPs
	Failed  []string              // the services that have failed on this host
}

// Findings returns what would keep clients from being served if this host took over.
func (h Machine) Findings(s Surroundings) (found []hostreport.Problem) {
	loopback, _ := LoopbackNetworks() // without the interfaces nothing is known
	routes := h.DirectRoutes()
	for _, group := range s.Groups {
		add := func(effect hostreport.Effect, diagnostics []diag.Diagnostic) {
			if len(diagnostics) > 0 {
				found = append(found, hostreport.Problem{Diagnostic: diagnostics[0], Effect: effect, Groups: []string{group.Name}})
			}
		}
		add(hostreport.NoService, h.clientsOnLoopback(s, group, loopback))
		add(hostreport.NoService, h.strandedServices(s, group))
		add(hostreport.Notice, realServers(s, group, routes))
		add(hostreport.Doubt, h.shadowedPeers(s, group))
	}
	return found
}

// SourceChecks says for each group with VIPs whether this host drops what clients behind a router send to a VIP. A
// group with routes or rules is left out, since those change the answer once this host holds.
func (h Machine) SourceChecks(groups []Group) map[string]hostreport.Evidence {
	gateways := h.GatewayLinks()
	checks := make(map[string]hostreport.Evidence)
	for _, group := range groups {
		switch routing := group.VIP.Routing; {
		case len(group.VIP.Addresses) == 0, len(routing.Routes)+len(routing.Rules) > 0:
		case len(h.StrictLinks(group.VIP.Addresses, gateways)) > 0:
			checks[group.Name] = hostreport.Yes
		default:
			checks[group.Name] = hostreport.No
		}
	}
	return checks
}

func hasVIP(group Group, ip netip.Addr) bool {
	return slices.ContainsFunc(group.VIP.Addresses, func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}

// subnetsOn returns the networks to which an interface is attached by other addresses than the VIPs.
func (h Machine) subnetsOn(name string) []netip.Prefix {
	link, err := net.InterfaceByName(name)
	if err != nil || link.Flags&net.FlagLoopback != 0 {
		return nil
	}
	return slices.DeleteFunc(PrefixesOn(*link), func(p netip.Prefix) bool {
		return h.IsVIP(p.Addr()) || p.IsSingleIP() || p.Addr().IsLinkLocalUnicast()
	})
}

// clientsOnLoopback finds an IPv4 network on lo that overlaps the subnet in which clients reach a VIP. With IPv6, only
// the address itself is local.
func (h Machine) clientsOnLoopback(s Surroundings, group Group, networks []LoopbackNetwork) []diag.Diagnostic {
	for _, n := range networks {
		for _, a := range group.VIP.Addresses {
			ip := a.Prefix.Addr()
			isShadowed := func(subnet netip.Prefix) bool { return subnet.Contains(ip) && subnet.Overlaps(n.Address) }
			if ip.Is4() && slices.ContainsFunc(h.subnetsOn(a.Interface), isShadowed) {
				return []diag.Diagnostic{diag.ClientsOnLoopback(s.Self, n.Address, n.Link, ip)}
			}
		}
	}
	return nil
}

// strandedServices finds the services that the boot has failed to start without a VIP. A hook or an item of the group
// might start such a service in a failover, so a group that has either is left alone.
func (h Machine) strandedServices(s Surroundings, group Group) (found []diag.Diagnostic) {
	if group.StartsService {
		return nil
	}
	for _, unit := range s.Failed {
		if strings.HasPrefix(unit, "vipd") || !h.StartsAtBoot(unit) {
			continue
		}
		// This test comes last, since it reads all files of the service's configuration.
		if where, ip := h.NeedsVIP(strings.TrimSuffix(unit, ".service")); where != "" && hasVIP(group, ip) {
			found = append(found, diag.ServiceNeedsVIP(s.Self, unit, ip, where))
		}
	}
	return found
}

func realServers(s Surroundings, group Group, routes []DirectRoute) (found []diag.Diagnostic) {
	for _, r := range routes {
		if member := s.Members[r.Server]; member != "" && hasVIP(group, r.Service) {
			found = append(found, diag.MemberIsRealServer(s.Self, r.Service, member))
		}
	}
	return found
}

// shadowedPeers finds a member behind a router that the route of a VIP's wide prefix would put on the link. A route
// with a longer prefix may still lead there, so this is only a doubt.
func (h Machine) shadowedPeers(s Surroundings, group Group) (found []diag.Diagnostic) {
	// The peers are sorted, since [Machine.Findings] reports only the first, and the warning should not vary.
	for _, peer := range slices.SortedFunc(maps.Keys(s.Members), netip.Addr.Compare) {
		for _, a := range group.VIP.Addresses {
			if !a.Prefix.Contains(peer) {
				continue
			}
			own := slices.Concat(h.subnetsOn(a.Interface), h.subnetsOn(LinkOf(h.Node)))
			if len(own) > 0 && !slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Contains(peer) }) {
				why := fmt.Sprintf("%s may lose its route to %s once it holds %s, whose prefix is wider than its subnet",
					s.Self, s.Members[peer], a.Prefix)
				found = append(found, diag.FailoverUnverified(s.Self, why))
			}
		}
	}
	return found
}
