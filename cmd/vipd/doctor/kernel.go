package doctor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// loopbackNetworks finds whole subnets on a loopback interface, where the
// kernel treats every address of the subnet as local (fib_add_ifaddr in
// net/ipv4/fib_frontend.c).
func loopbackNetworks(context.Context, *Host) ([]Finding, error) {
	links, err := net.Interfaces()
	var found []Finding
	for _, link := range links {
		if link.Flags&net.FlagLoopback == 0 {
			continue
		}
		for _, p := range prefixesOn(link) {
			if p.IsSingleIP() || p.Addr().IsLoopback() {
				continue
			}
			found = append(found, Finding{
				What: fmt.Sprintf("%s is on %s with its whole network, so this host takes all of %s for itself", p, link.Name, p.Masked()),
				Why:  "no packet of this host reaches another host in there",
				Remedy: fmt.Sprintf("ip address del %s dev %s; if this host needs the address, and it does not float: ip address add %s/%d dev %s",
					p, link.Name, p.Addr(), p.Addr().BitLen(), link.Name),
			})
		}
	}
	return found, err
}

// reversePathFilter finds interfaces on which strict reverse path filtering drops
// clients' packets, because the reply would leave on another interface
// (rp_filter in ip-sysctl, RFC 3704 §2.2). Such an interface may serve only its
// own subnet, so it is reported only if packets have been dropped.
func reversePathFilter(_ context.Context, h *Host) ([]Finding, error) {
	gateways := h.gatewayLinks()
	drops := h.sourceDrops()
	if len(gateways) == 0 {
		return nil, nil
	}
	var unknown error
	var found []Finding
	for _, link := range h.clientLinks() {
		const strict = 1
		if h.linkSetting(link, "rp_filter") != strict || slices.Contains(gateways, link) {
			continue
		}
		if drops == "" || drops == "0" {
			unknown = fmt.Errorf("rp_filter would drop what clients behind a router send to %s, and none is known to have tried", link)
			continue
		}
		found = append(found, Finding{
			What: fmt.Sprintf("this host drops what clients behind a router send to %s, "+
				"since its answer would leave on %s (rp_filter is 1; packets dropped since the boot: %s)",
				link, gateways[0], drops),
			Why:    "these clients get no answer from the VIP, nor do load balancers",
			Remedy: "`sysctl -w net.ipv4.conf.all.rp_filter=2`, and the same in a file in /etc/sysctl.d",
		})
	}
	return found, unknown
}

// clientLinks lists the interfaces on which packets for the VIPs arrive. For a
// VIP on a loopback interface, that is the interface of node.address.
func (h *Host) clientLinks() []string {
	var links []string
	for _, a := range h.cfg.Floating() {
		link := a.Interface
		if isLoopback(link) {
			link = linkOf(h.cfg.Node.Address.Addr())
		}
		if a.Prefix.Addr().Is4() && !slices.Contains(links, link) {
			links = append(links, link)
		}
	}
	return links
}

// gatewayLinks lists the interfaces with an IPv4 default route (proc_net(5),
// route).
func (h *Host) gatewayLinks() []string {
	var links []string
	for line := range strings.Lines(h.read("proc/thread-self/net/route")) {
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

// sourceDrops returns how many packets reverse path filtering has dropped since
// boot, or "" if that is unknown. The file has the counters' names on one line
// and their values on the next.
func (h *Host) sourceDrops() string {
	var names []string
	for line := range strings.Lines(h.read("proc/thread-self/net/netstat")) {
		fields := strings.Fields(line)
		if i := slices.Index(names, "IPReversePathFilter"); i > 0 && i < len(fields) {
			return fields[i]
		}
		names = fields
	}
	return ""
}

// answersARP finds a holder that would answer ARP requests for a VIP on lo. In
// that setup a load balancer with direct server return has the address too.
// announce: false declares that the network ignores ARP, and turns the check
// off.
func answersARP(_ context.Context, h *Host) ([]Finding, error) {
	up := linkOf(h.cfg.Node.Address.Addr())
	quiet := make(map[netip.Addr]bool)
	for _, group := range h.cfg.All() {
		for _, a := range group.VIP.Addresses {
			quiet[a.Prefix.Addr()] = !group.VIP.Announce
		}
	}
	for _, a := range h.cfg.Floating() {
		if quiet[a.Prefix.Addr()] || !a.Prefix.Addr().Is4() || !isLoopback(a.Interface) || h.linkSetting(up, "arp_ignore") > 0 {
			continue
		}
		return []Finding{{
			What: fmt.Sprintf("as the holder, this host answers ARP requests on %s for %s, which is on %s", up, a.Prefix.Addr(), a.Interface),
			Why:  "a load balancer in this network has the VIP too, and clients would bypass it",
			Remedy: "`sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2`, and the same in a file in /etc/sysctl.d; " +
				"where the network ignores ARP, as in most clouds, write `announce: false` under vip",
		}}, nil
	}
	return nil, nil
}
