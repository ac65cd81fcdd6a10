package hostfacts

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
)

// DirectRoute is a real server to which IPVS forwards the packets of a service without NAT.
type DirectRoute struct{ Service, Server netip.Addr }

// DirectRoutes returns this host's direct routes whose service is a VIP.
func (h Machine) DirectRoutes() []DirectRoute {
	routes := directRoutes(h.Read("proc/net/ip_vs"))
	return slices.DeleteFunc(routes, func(r DirectRoute) bool { return !h.IsVIP(r.Service) })
}

// directRoutes parses /proc/net/ip_vs (ip_vs_info_seq_show in the kernel).
func directRoutes(table string) []DirectRoute {
	var routes []DirectRoute
	var service netip.Addr
	for line := range strings.Lines(table) {
		switch f := strings.Fields(line); {
		case len(f) < 3:
		case f[0] != "->":
			service = ipvsAddress(f[1])
		case f[2] == "Route", f[2] == "Tunnel":
			routes = append(routes, DirectRoute{service, ipvsAddress(f[1])})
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
