package reload

import (
	"slices"

	"github.com/vipd/vipd/internal/config"
)

// A holder whose group receives a VIP from another group reloads last, because the VIP is granted only when no member
// has it in its old group. If the groups of several holders receive VIPs, as in a swap, they cannot all be last. One
// then goes ahead: its group keeps serving its other VIPs, and binds the new ones once the others have reloaded.

// awaitsOnlyHolders reports whether all members that keep the addresses from this host would refuse next themselves.
func (h *Reloader) awaitsOnlyHolders(addresses []string, next *config.Config) bool {
	awaited := h.keepers(h.Cluster.Outline().ID, addresses, next)
	wouldAccept := func(id string) bool { return len(h.keepers(id, h.received(id, next), next)) == 0 }
	return len(awaited) > 0 && !slices.ContainsFunc(awaited, wouldAccept)
}

// keepers returns the IDs of the members, apart from one, that claim one of the addresses for another group than next.
func (h *Reloader) keepers(except string, addresses []string, next *config.Config) (ids []string) {
	for _, m := range h.Cluster.Outline().Hosts() {
		if _, keeps := h.claimedElsewhere(m.ID, addresses, next); keeps && m.ID != except {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// received returns the addresses that next adds to the groups that another member leads and has VIPs in.
func (h *Reloader) received(id string, next *config.Config) (addresses []string) {
	for _, g := range h.Groups() {
		if had := h.Cluster.Claims.Claimed(id)[g.Name]; len(had) > 0 && g.Node.Outline().Leader.ID == id {
			addresses = append(addresses, config.Except(config.VIPAddresses(next.In(g.Name)), had)...)
		}
	}
	return addresses
}
