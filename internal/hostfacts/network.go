package hostfacts

import (
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// This file reads the reverse path filter, which may keep the packets of some clients from this host.

// sourceChecks says for each group with VIPs whether this host has [Machine.StrictLinks]. A group with routes or rules is
// left out, since those make the holder differ from a standby with the same settings.
func (h Machine) sourceChecks() map[string]hostreport.Evidence {
	checks := make(map[string]hostreport.Evidence)
	for _, group := range h.Config.All() {
		switch routing := group.VIP.Routing; {
		case len(group.VIP.Addresses) == 0, len(routing.Routes)+len(routing.Rules) > 0:
		case len(h.StrictLinks(group.VIP.Addresses)) > 0:
			checks[group.Group] = hostreport.Yes
		default:
			checks[group.Group] = hostreport.No
		}
	}
	return checks
}

// StrictLinks lists the interfaces on which strict reverse path filtering drops what clients behind a router send to
// the VIPs, because the reply would leave on another interface (rp_filter in ip-sysctl, RFC 3704 §2.2).
func (h Machine) StrictLinks(vips []vip.Address) []string {
	const strict = 1
	gateways := h.GatewayLinks()
	return slices.DeleteFunc(h.clientLinks(vips), func(link string) bool {
		answersThere := len(gateways) == 0 || slices.Contains(gateways, link) || h.bringsDefaultRoute(link)
		return answersThere || h.LinkSetting(link, "rp_filter") != strict
	})
}

// bringsDefaultRoute reports whether a default route over an interface moves with a VIP on that interface, as on a
// gateway. The holder's answers then leave there, and what the host has dropped as a standby means nothing.
func (h Machine) bringsDefaultRoute(link string) bool {
	for _, group := range h.Config.All() {
		for _, a := range group.VIP.Addresses {
			if a.Interface == link && group.VIP.Routing.HasDefaultOver(link, a.Prefix) {
				return true
			}
		}
	}
	return false
}

// clientLinks lists the interfaces on which packets for the VIPs arrive. For a
// VIP on a loopback interface, that is the interface of node.address.
func (h Machine) clientLinks(vips []vip.Address) []string {
	var links []string
	for _, a := range vips {
		link := a.Interface
		if IsLoopback(link) {
			link = LinkOf(h.Config.Node.Address.Addr())
		}
		if a.Prefix.Addr().Is4() && !slices.Contains(links, link) {
			links = append(links, link)
		}
	}
	return links
}

// GatewayLinks lists the interfaces with an IPv4 default route (proc_net(5),
// route).
func (h Machine) GatewayLinks() []string {
	var links []string
	for line := range strings.Lines(h.Read("proc/thread-self/net/route")) {
		const (
			destination = 1
			mask        = 7
			anywhere    = "00000000"
		)
		if f := strings.Fields(line); len(f) > mask && f[destination] == anywhere && f[mask] == anywhere {
			links = append(links, f[0])
		}
	}
	return links
}

// SourceDrops returns how many packets reverse path filtering has dropped since
// boot, or "" if that is unknown. The file has the counters' names on one line
// and their values on the next.
func (h Machine) SourceDrops() string {
	var names []string
	for line := range strings.Lines(h.Read("proc/thread-self/net/netstat")) {
		fields := strings.Fields(line)
		if i := slices.Index(names, "IPReversePathFilter"); i > 0 && i < len(fields) {
			return fields[i]
		}
		names = fields
	}
	return ""
}
