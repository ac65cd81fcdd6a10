package placement

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// This file lets a group serve some of its VIPs while a machine outside the cluster answers for the others, as during a
// migration. Those are called taken. They are withheld behind a second gate that never opens, and the [vacancy] then
// asks only for the rest. They are probed each second, and return to the group when their owners have gone.

// taken is the VIPs that a group leaves to other machines.
type taken struct {
	// owners has each taken VIP with the machine that answers for it.
	owners []vip.Owner
	since  time.Time // when all last answered
}

// addresses returns the taken VIPs. t may be nil.
func (t *taken) addresses() (all []string) {
	if t != nil {
		for _, o := range t.owners {
			all = append(all, o.Addr.String())
		}
	}
	return all
}

func (t *taken) diagnostics() []diag.Diagnostic {
	if t == nil {
		return nil
	}
	return []diag.Diagnostic{diag.ServedElsewhere(lanwatch.OwnersText(t.owners))}
}

// leaveTo withholds the VIPs of owners, unless no other VIP would be left.
func (g *Placer) leaveTo(owners []vip.Owner) {
	next := &taken{owners: owners, since: time.Now()}
	if was := g.taken.Load(); was != nil {
		next.owners = append(slices.DeleteFunc(slices.Clone(was.owners), func(o vip.Owner) bool {
			return slices.Contains(next.addresses(), o.Addr.String())
		}), owners...)
	}
	if len(config.Except(config.VIPAddresses(g.placed.Load().Active), next.addresses())) > 0 && g.canWithhold() {
		g.taken.Store(next)
		g.recheck.Send()
		g.vacancy.left.Send()
	}
}

// withoutTaken returns p with the taken VIPs withheld too.
func (g *Placer) withoutTaken(p *Placement) *Placement {
	gone := g.taken.Load().addresses()
	all := config.VIPAddresses(p.Active)
	if left := len(config.Except(all, gone)); left == 0 || left == len(all) {
		return p
	}
	active := *p.Active
	active.VIP = config.WithoutVIPs(p.Active, gone).VIP
	active.Hooks.Addresses = config.Except(active.Hooks.Addresses, gone)
	active.Hooks.Interface = active.VIP.Addresses[0].Interface
	p.Withheld = p.Want.VIP.Without(active.VIP).Addresses
	p.Taken = p.Active.VIP.Without(active.VIP).Addresses
	p.Active = &active
	return p
}

// watchTaken gives the taken VIPs back to the group once their owners have fallen silent. If another MAC address
// answers instead, that is the holder's.
func (g *Placer) watchTaken(ctx context.Context) error {
	for {
		if g.taken.Load() == nil {
			select {
			case <-g.vacancy.left:
			case <-ctx.Done():
			}
		}
		if !wait.Sleep(ctx, time.Second) {
			return nil
		}
		was := g.taken.Load()
		if was == nil {
			continue
		}
		var found []vip.Owner
		if p := g.placed.Load(); p.Want.VIP.Announce && !p.Want.VIP.NoDuplicateCheck {
			found, _ = g.Pace.Ask(ctx, p.Taken, false, g.Pace.Charged(g.Segment.OwnersOf)) // a host that cannot ask must not keep a VIP down
		}
		still := slices.DeleteFunc(slices.Clone(was.owners), func(o vip.Owner) bool {
			return !slices.ContainsFunc(found, func(f vip.Owner) bool { return f.String() == o.String() })
		})
		switch {
		// A short silence proves nothing: the owner may be another cluster in the middle of a failover.
		case len(still) < len(was.owners) && time.Since(was.since) <= ownerSilence:
		case len(still) == 0:
			g.taken.CompareAndSwap(was, nil)
		default:
			g.taken.CompareAndSwap(was, &taken{still, time.Now()})
		}
		g.recheck.Send()
	}
}
