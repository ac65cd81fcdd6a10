package hostfacts

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/vip"
)

// This file reads the settings of the kernel that keep packets from some clients.

// LoopbackNetwork is an address on a loopback interface whose prefix covers other addresses. The kernel treats them all
// as local (fib_add_ifaddr in net/ipv4/fib_frontend.c).
type LoopbackNetwork struct {
	Link    string
	Address netip.Prefix
}

// LoopbackNetworks returns the loopback networks of this host, other than 127.0.0.0/8.
func LoopbackNetworks() (found []LoopbackNetwork, err error) {
	links, err := net.Interfaces()
	for _, link := range links {
		if link.Flags&net.FlagLoopback == 0 {
			continue
		}
		for _, p := range PrefixesOn(link) {
			if !p.IsSingleIP() && !p.Addr().IsLoopback() {
				found = append(found, LoopbackNetwork{link.Name, p})
			}
		}
	}
	return found, err
}

// StrictLinks lists the interfaces on which strict reverse path filtering drops what clients behind a router send to
// the VIPs, because the reply would leave on one of the gateways (rp_filter in ip-sysctl, RFC 3704 §2.2).
func (h Machine) StrictLinks(vips []vip.Address, gateways []string) []string {
	const strict = 1
	return slices.DeleteFunc(h.clientLinks(vips), func(link string) bool {
		return len(gateways) == 0 || slices.Contains(gateways, link) || h.LinkSetting(link, "rp_filter") != strict
	})
}

// clientLinks lists the interfaces on which packets for the VIPs arrive. For a
// VIP on a loopback interface, that is the interface of node.address.
func (h Machine) clientLinks(vips []vip.Address) []string {
	var links []string
	for _, a := range vips {
		link := a.Interface
		if IsLoopback(link) {
			link = LinkOf(h.Node)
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
