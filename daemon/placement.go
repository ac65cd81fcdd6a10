package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/vip"
)

// placement is the part of a group's configuration that is in effect, given the
// grants. A gate never opens while it covers a VIP without a grant. So that
// such a VIP does not block the rest of its group, it is withheld: placed
// behind a second gate that never opens.
type placement struct {
	want      *config.Config // what the group is configured to have
	active    *config.Config // what its gate, agent and hooks have
	withheld  []vip.Address
	taken     []vip.Address // those of withheld that are granted, and that another machine has
	postponed bool          // the group's first hooks wait for a grant, see [group.mayDisturb]
}

// idle reports whether the hooks that the group has on other hosts are not in effect here.
func (p *placement) idle() bool { return p.postponed || !p.active.HasVIP() }

// place returns the placement of want under the current grants, and beside other machines.
func (g *group) place(want *config.Config) *placement { return g.withoutTaken(g.placeGranted(want)) }

func (g *group) placeGranted(want *config.Config) *placement {
	before, p := g.placed.Load(), &placement{want: want, active: want}
	established := g.isEstablished()
	if before.postponed && want.RunsService() && g.blocked.Load() != nil { // a reload has only taken the disputed VIPs out
		active := *want
		active.Hooks, active.Services = before.active.Hooks, before.active.Services
		p.active, p.postponed = &active, true
		return p
	}
	if g.claims.granted(addressStrings(want)) == nil {
		return p
	}
	var missing, disputed []string
	for _, a := range addressStrings(want) {
		if err := g.claims.granted([]string{a}); err != nil {
			missing = append(missing, a)
			if _, dispute := errors.AsType[cluster.Dispute](err); dispute {
				disputed = append(disputed, a)
			}
		}
	}
	needed := len(disputed) > 0 || g.node.Lease().Held // otherwise the grant is imminent
	safe := established || len(disputed) == len(missing) && g.sourcesRemain(disputed)
	switch active := *want; {
	case len(missing) < len(want.VIP.Addresses) && (len(before.withheld) > 0 || needed && safe && g.canWithhold()):
		active.VIP, active.Hooks.Addresses = without(want, missing).VIP, except(want.Hooks.Addresses, missing)
		p.active, p.withheld = &active, want.VIP.Without(active.VIP).Addresses
	case want.RunsService() && !before.active.RunsService() && g.mayDisturb(missing):
		active.Hooks, active.Services = before.active.Hooks, before.active.Services
		p.active, p.postponed = &active, true
	}
	return p
}

// mayDisturb reports whether the group's first hooks could act on the service of another group that still has the
// addresses. A holder would start it. A standby would stop it, which matters only if that group is on this host.
func (g *group) mayDisturb(addresses []string) bool {
	return g.node.Lease().Held || g.agent.State().Hook.Role == agent.Master || slices.ContainsFunc(g.host.all(), func(o *group) bool {
		return o != g && len(except(addresses, *o.claims.own.Load())) < len(addresses)
	})
}

// isEstablished reports whether the group has had all its addresses granted on this host, even before a restart.
// Then its service does not replace that of another group.
func (g *group) isEstablished() bool {
	had := addressStrings(g.placed.Load().active)
	if len(had) > 0 && g.claims.granted(had) == nil {
		g.host.node.Establish(g.name)
	}
	return len(had) > 0 && g.host.node.Established(g.name)
}

// sourcesRemain reports whether all other groups that claim one of the addresses are still in this host's
// file. Otherwise g may be such a group under a new name, and must not start the service before that has stopped it.
func (g *group) sourcesRemain(addresses []string) (remain bool) {
	for _, m := range g.host.node.Status().Hosts() {
		for name, claimed := range g.host.node.Claimed(m.ID) {
			if name == g.name || len(except(addresses, claimed)) == len(addresses) {
				continue
			}
			if remain = g.host.cfg.settings().In(name).HasVIP(); !remain {
				return false
			}
		}
	}
	return remain
}

// canWithhold reports whether VIPs may move between the two gates. They are
// briefly behind neither, which is safe only if no other program has added them
// to this host.
func (g *group) canWithhold() bool {
	return hasSecondGate(g.cfg.Platform) && checkNotForeign(g.cfg.Kernel) == nil
}

// activate applies want, as far as it is granted. On error nothing has changed.
// The caller holds [host.reloads], and releases the claim on a VIP only
// afterwards.
func (g *group) activate(ctx context.Context, want *config.Config) error {
	before, after := g.placed.Load(), g.place(want)
	now, next := before.active, after.active
	blocked := g.grants.check() != nil
	err := g.agent.Adopt(ctx, func(validFor time.Duration) (agent.PolicyChanged, error) {
		if s := g.agent.State(); s.Addresses.Bound && s.Move.Stage != agent.Staying && displacesVIPs(now, next) {
			return agent.PolicyChanged{}, errDisplacedInMove
		}
		g.grants.cover(now, next)
		if err := g.changeKernel(before, after, validFor); err != nil {
			g.grants.cover(now)
			return agent.PolicyChanged{}, err
		}
		g.grants.cover(next)
		g.placed.Store(after)
		g.node.Set(g.host.membership(after)) // before the agent asks again whose service has had the VIPs
		g.cfg.Events.Redact(want.Redact())   // before the first call of a new script
		g.cfg.Scripts.Set(next.Hooks)
		g.units.Set(next.Services, unitsOfOthers(g.host.cfg.settings(), g.name))
		g.setCloud(next)
		g.dirty.Reconfigured()
		p := policy(next)
		p.Replaces, p.Displaced = before.idle() && !after.idle(), displacesVIPs(now, next)
		return agent.PolicyChanged{
			Policy: p, Added: len(next.VIP.Without(now.VIP).Addresses) > 0,
			Untold: !now.Hooks.Notifies() && next.Hooks.Notifies() || !now.RunsService() && next.RunsService(),
		}, nil
	})
	if err != nil {
		return err
	}
	g.units.Wake() // only now, since the new policy may have ended the supervision
	if blocked && g.grants.check() == nil {
		g.reportBindable()
	}
	return nil
}

// errDisplacedInMove keeps the changed items from stopping at once. A switchover removes the VIPs only at their old place.
var errDisplacedInMove = hint.New("an item before the VIPs cannot change during a switchover", "vipd applies the change when that has ended")

// displacesVIPs reports whether next changes the items that come before the VIPs, up to the one that vip_after names.
func displacesVIPs(now, next *config.Config) bool {
	n := 1 + slices.IndexFunc(next.Services, func(s config.Service) bool { return s.Unit == next.VIPAfter })
	return !slices.EqualFunc(now.Services[:min(n, len(now.Services))], next.Services[:n], func(a, b config.Service) bool {
		return a.Unit == b.Unit && a.OCF.Same(b.OCF)
	})
}

// changeKernel moves the VIPs between the two gates and the interfaces. On
// error nothing has changed.
func (g *group) changeKernel(before, after *placement, validFor time.Duration) error {
	change := func(to *placement) error {
		if g.claims.granted(addressStrings(to.active)) != nil {
			return g.cfg.Kernel.Change(to.active.VIP, 0)
		}
		return g.cfg.Kernel.Change(to.active.VIP, validFor)
	}
	k := g.cfg.Platform
	if slices.Equal(before.withheld, after.withheld) {
		return change(after)
	}
	staying := slices.DeleteFunc(slices.Clone(before.withheld), func(a vip.Address) bool { return !slices.Contains(after.withheld, a) })
	move := func(to *placement) error {
		if err := k.Withhold(staying); err != nil {
			return err
		}
		if err := change(to); err != nil {
			return err
		}
		return k.Withhold(to.withheld)
	}
	if err := move(after); err != nil {
		return errors.Join(err, move(before))
	}
	return nil
}

// outdated reports whether the configuration or the grants call for another placement.
func (g *group) outdated() bool {
	if g.stops.Load() > 0 {
		return false
	}
	now, next := g.placed.Load(), g.place(g.cfg.settings())
	return now.want != next.want || now.postponed != next.postponed || !slices.Equal(now.withheld, next.withheld)
}

// reconcile updates an outdated placement. The caller holds [host.reloads].
func (g *group) reconcile(ctx context.Context) error {
	if !g.outdated() {
		return nil
	}
	return g.activate(ctx, g.cfg.settings())
}

// followGrants keeps the placement in line with the grants until ctx ends.
func (g *group) followGrants(ctx context.Context) error {
	for failure := ""; ; {
		changed := g.host.node.NextChange()
		var retry <-chan time.Time
		if g.outdated() {
			end, err := g.host.reloads.begin(ctx)
			if err != nil {
				return nil //nolint:nilerr // the group stops
			}
			err = g.reconcile(ctx)
			end()
			if text := hint.Text(err); text != failure && text != "" && ctx.Err() == nil {
				g.cfg.Log.Warn("the current configuration is not applied to the group yet", zap.Error(err), zap.String("hint", hint.Of(err)))
			}
			failure, retry = hint.Text(err), time.After(time.Second)
		}
		select {
		case <-changed:
		case <-g.recheck:
		case <-retry:
		case <-ctx.Done():
			return nil
		}
	}
}
