package doctor

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/vip"
)

// directRouting finds IPVS real servers that are also members. With direct routing or tunneling a real server
// must accept packets for the VIP, which the gate of a standby drops.
func directRouting(_ context.Context, h *Host) ([]Finding, error) {
	var found []Finding
	routes := directRoutes(h.read("proc/net/ip_vs"))
	if len(routes) > 0 && h.statusErr != nil {
		return nil, errNoDaemon
	}
	for _, r := range routes {
		if !slices.ContainsFunc(h.cfg.Floating(), func(a vip.Address) bool { return a.Prefix.Addr() == r.service }) {
			continue
		}
		for _, m := range h.status.Cluster.Members {
			if at, err := netip.ParseAddrPort(m.Address); err == nil && at.Addr() == r.server && !m.Self && !m.Witness {
				found = append(found, Finding{
					What:   fmt.Sprintf("IPVS forwards connections for %s to the member %s without NAT", r.service, m.Name),
					Why:    "a standby drops all packets for the VIP, so those connections fail",
					Remedy: "run the real servers on hosts that are not members, or use NAT for them (`ipvsadm -m`, lb_kind NAT)",
				})
			}
		}
	}
	return slices.Compact(found), nil
}

type ipvsRoute struct{ service, server netip.Addr }

// directRoutes parses /proc/net/ip_vs (ip_vs_info_seq_show in the kernel).
func directRoutes(table string) []ipvsRoute {
	var routes []ipvsRoute
	var service netip.Addr
	for line := range strings.Lines(table) {
		switch f := strings.Fields(line); {
		case len(f) < 3:
		case f[0] != "->":
			service = ipvsAddress(f[1])
		case f[2] == "Route", f[2] == "Tunnel":
			routes = append(routes, ipvsRoute{service, ipvsAddress(f[1])})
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
