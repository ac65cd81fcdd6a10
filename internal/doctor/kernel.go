package doctor

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/vipd/vipd/internal/hostfacts"
)

// reversePathFilter finds interfaces on which strict reverse path filtering drops clients' packets. Such an interface
// may serve only its own subnet, so it is reported only if packets have been dropped. The kernel does not count
// whose they were, so the status only compares the setting between the hosts.
func reversePathFilter(_ context.Context, h *Host) ([]Finding, error) {
	facts := h.facts()
	drops := facts.SourceDrops()
	var unknown error
	var found []Finding
	for _, link := range facts.StrictLinks(h.cfg.Floating()) {
		if drops == "" || drops == "0" {
			unknown = fmt.Errorf("rp_filter would drop what clients behind a router send to %s, and none is known to have tried", link)
			continue
		}
		found = append(found, Finding{
			What: fmt.Sprintf("this host drops what clients behind a router send to %s, "+
				"since its answer would leave on %s (rp_filter is 1; packets dropped since the boot: %s)",
				link, facts.GatewayLinks()[0], drops),
			Why:    "these clients get no answer from the VIP, nor do load balancers",
			Remedy: "`sysctl -w net.ipv4.conf.all.rp_filter=2`, and the same in a file in /etc/sysctl.d",
		})
	}
	return found, unknown
}

// answersARP finds a holder that would answer ARP requests for a VIP on lo. In
// that setup a load balancer with direct server return has the address too.
// announce: false declares that the network ignores ARP, and turns the check
// off.
func answersARP(_ context.Context, h *Host) ([]Finding, error) {
	up := hostfacts.LinkOf(h.cfg.Node.Address.Addr())
	quiet := make(map[netip.Addr]bool)
	for _, group := range h.cfg.All() {
		for _, a := range group.VIP.Addresses {
			quiet[a.Prefix.Addr()] = !group.VIP.Announce
		}
	}
	for _, a := range h.cfg.Floating() {
		if quiet[a.Prefix.Addr()] || !a.Prefix.Addr().Is4() || !hostfacts.IsLoopback(a.Interface) || h.facts().LinkSetting(up, "arp_ignore") > 0 {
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
