package hostfacts

import (
	"context"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// directRoute is a real server to which IPVS forwards the packets of a service without NAT.
type directRoute struct{ Service, Server netip.Addr }

// realServers finds IPVS real servers that are also members. With direct routing or tunneling a real server must accept
// packets for the VIP, which the gate of a standby drops.
func (h Machine) realServers(context.Context) (found []hostreport.Problem) {
	for _, r := range directRoutes(h.Read("proc/net/ip_vs")) {
		for _, group := range h.Config.All() {
			if member := h.Members[r.Server]; member != "" && hasVIP(group, r.Service) {
				found = append(found, ofGroup(group, hostreport.Notice, diag.MemberIsRealServer(h.name(), r.Service, member)))
			}
		}
	}
	return found
}

// RoutesDirectly reports whether IPVS forwards packets for a VIP without NAT.
func (h Machine) RoutesDirectly() bool {
	return slices.ContainsFunc(directRoutes(h.Read("proc/net/ip_vs")), func(r directRoute) bool { return h.IsVIP(r.Service) })
}

// directRoutes parses /proc/net/ip_vs (ip_vs_info_seq_show in the kernel).
func directRoutes(table string) []directRoute {
	var routes []directRoute
	var service netip.Addr
	for line := range strings.Lines(table) {
		switch f := strings.Fields(line); {
		case len(f) < 3:
		case f[0] != "->":
			service = ipvsAddress(f[1])
		case f[2] == "Route", f[2] == "Tunnel":
			routes = append(routes, directRoute{service, ipvsAddress(f[1])})
		}
	}
	return routes
}

// ipvsAddress parses 0A0B0C64:0050 or [2001:0db8:…:0001]:0050. It returns the zero address for anything else.
func ipvsAddress(field string) netip.Addr {
	if bracketed, _, ok := strings.Cut(field, "]"); ok {
		address, _ := netip.ParseAddr(strings.TrimPrefix(bracketed, "["))
		return address
	}
	digits, _, _ := strings.Cut(field, ":")
	raw, _ := hex.DecodeString(digits)
	address, _ := netip.AddrFromSlice(raw)
	return address
}
