package doctor

import (
	"context"
	"fmt"
	"slices"
)

// directRouting finds IPVS real servers that are also members. With direct routing or tunneling a real server
// must accept packets for the VIP, which the gate of a standby drops.
func directRouting(_ context.Context, h *Host) ([]Finding, error) {
	// The routes are read first, so that a host without any passes even if its daemon does not answer.
	routes := h.facts().DirectRoutes()
	if len(routes) > 0 && h.statusErr != nil {
		return nil, errNoDaemon
	}
	var found []Finding
	for _, r := range routes {
		if member := h.members()[r.Server]; member != "" {
			found = append(found, Finding{
				What:   fmt.Sprintf("IPVS forwards connections for %s to the member %s without NAT", r.Service, member),
				Why:    "a standby drops all packets for the VIP, so those connections fail",
				Remedy: "run the real servers on hosts that are not members, or use NAT for them (`ipvsadm -m`, lb_kind NAT)",
			})
		}
	}
	return slices.Compact(found), nil
}
