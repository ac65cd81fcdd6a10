package daemon

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/vipd/vipd/daemon/internal/netcheck"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/vip"
)

// owners probes the network for other machines that answer for the VIPs, for
// all lists concurrently.
func (h *host) owners(lists []vip.Config) ([]vip.Owner, error) {
	found, problems := make([][]vip.Owner, len(lists)), make([]error, len(lists))
	var wg sync.WaitGroup
	for i, list := range lists {
		switch {
		case len(list.Addresses) == 0:
		case h.cfg.Owners != nil:
			found[i], problems[i] = h.cfg.Owners(list)
		default:
			wg.Go(func() { found[i], problems[i] = vip.NewBinder(list).Owners(vip.Questions) })
		}
	}
	wg.Wait()
	return slices.Concat(found...), errors.Join(problems...)
}

// checkNoOtherOwner returns an error that names the other machines that answer for an address of any group. It
// is for a host without a cluster, where no named group runs yet.
func (h *host) checkNoOtherOwner() error {
	var named []vip.Config
	for _, part := range h.cfg.settings().Groups {
		named = append(named, part.VIP)
	}
	own, ownErr := h.main.cfg.Kernel.Owners(vip.Questions)
	others, err := h.owners(named)
	if err := errors.Join(ownErr, err); err != nil {
		h.cfg.Log.Warn("cannot check for duplicate addresses", zap.Error(err))
	}
	return addressInUseError(slices.Concat(own, others))
}

// checkAddedNotInUse returns an error if a machine outside the cluster answers for an address that next adds. The
// holder of a group checks that. A group that is new here may have no holder, so every host checks, but
// ignores the addresses that another member claims: that member may answer by now.
func (h *host) checkAddedNotInUse(ctx context.Context, next *config.Config) error {
	if h.node.Status().Cluster == "" {
		return nil // init checks
	}
	now := h.cfg.settings()
	var lists []vip.Config
	var served []string
	for _, part := range next.All() {
		added := without(part, ips(now.Floating()))
		switch {
		case slices.ContainsFunc(h.all(), func(g *group) bool { return g.name == part.Group && g.node.Lease().Held }):
			lists, served = append(lists, added.VIP), append(served, addressStrings(added)...)
		case len(now.In(part.Group).VIP.Addresses) == 0:
			lists = append(lists, added.VIP)
		}
	}
	owners, err := h.owners(lists)
	if err != nil {
		return err
	}
	return afterClaims(ctx, func() error {
		claimed := except(h.claimedByOthers(), served)
		return addressInUseError(slices.DeleteFunc(slices.Clone(owners), func(o vip.Owner) bool { return slices.Contains(claimed, o.Addr.String()) }))
	})
}

// claimedByOthers lists the addresses that other members claim, for any group.
func (h *host) claimedByOthers() (all []string) {
	s := h.node.Status()
	for _, m := range s.Hosts() {
		for _, addresses := range h.node.Claimed(m.ID) {
			if m.ID != s.ID {
				all = append(all, addresses...)
			}
		}
	}
	return all
}

// addressInUseError returns an error that names the owners; nil if there are none.
func addressInUseError(owners []vip.Owner) error {
	if len(owners) == 0 {
		return nil
	}
	return &control.Error{
		Message: "another host already has the VIP, so two would answer: " + netcheck.OwnersText(owners),
		Advice: "`ip neigh` may tell which host that is; if it is in a cluster, join that: `vipd token create` there prints the command;" +
			" otherwise remove the VIP there; use `vipd init --force` only if you know that the reply is not from a host",
		Code: control.CodeFailed,
	}
}
