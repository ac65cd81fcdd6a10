package placement

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
)

// This file computes which part of a group's configuration can be in effect, and applies it to the gates, the
// interfaces and the agent.
//
// A VIP is granted if the cluster's log gives it to this group on this host. One without a grant is disputed if another
// group claims it, usually because the hosts' files differ during a reload. Otherwise its claim has only not been
// answered yet.

// Placement is the part of a group's configuration that is in effect, given the
// grants. A gate never opens while it covers a VIP without a grant. So that
// such a VIP does not block the rest of its group, it is withheld: placed
// behind a second gate that never opens.
type Placement struct {
	Want   *config.Config // what the group is configured to have
	Active *config.Config // what its gate, agent and hooks have
	// Withheld has the VIPs of Want that Active lacks.
	Withheld []vip.Address
	Taken    []vip.Address // those of Withheld that are granted, and that another machine has
	// Postponed says that the group's first hooks and units wait for a grant, since they could act on the service of
	// the group that still has the VIPs.
	Postponed bool
}

// Idle reports whether the hooks that the group has on other hosts are not in effect here.
func (p *Placement) Idle() bool { return p.Postponed || !p.Active.HasVIP() }

// place returns the placement of want under the current grants, and beside other machines.
func (g *Placer) place(want *config.Config) *Placement { return g.withoutTaken(g.placeGranted(want)) }

// placeGranted returns the placement of want under the current grants. If a grant is missing and nothing can be
// withheld, Active keeps the VIP, and so the whole gate stays closed.
func (g *Placer) placeGranted(want *config.Config) *Placement {
	before := g.placed.Load()
	p := &Placement{Want: want, Active: want}
	established := g.isEstablished()
	if before.Postponed && want.RunsService() && g.blocked.Load() != nil { // a reload has only taken the disputed VIPs out
		active := *want
		active.Hooks = before.Active.Hooks
		active.Services = before.Active.Services
		p.Active = &active
		p.Postponed = true
		return p
	}
	if g.claimed.granted(config.VIPAddresses(want)) == nil {
		return p
	}
	var missing, disputed []string
	for _, a := range config.VIPAddresses(want) {
		if err := g.claimed.granted([]string{a}); err != nil {
			missing = append(missing, a)
			if _, dispute := errors.AsType[cluster.Dispute](err); dispute {
				disputed = append(disputed, a)
			}
		}
	}
	needed := len(disputed) > 0 || g.Node.Lease().Held // otherwise the grant is imminent
	// Serving with the remaining VIPs starts the service. That is wrong for a group that is another one under a new
	// name, whose service still runs on the old holder.
	safe := established || (len(disputed) == len(missing) && g.sourcesRemain(disputed))
	someGranted := len(missing) < len(want.VIP.Addresses)
	mayWithhold := func() bool { return len(before.Withheld) > 0 || (needed && safe && g.canWithhold()) }
	switch active := *want; {
	case someGranted && mayWithhold():
		active.VIP = config.WithoutVIPs(want, missing).VIP
		active.Hooks.Addresses = config.Except(want.Hooks.Addresses, missing)
		active.Hooks.Interface = active.VIP.Addresses[0].Interface
		p.Active = &active
		p.Withheld = want.VIP.Without(active.VIP).Addresses
	case want.RunsService() && !before.Active.RunsService() && g.mayDisturb(missing):
		active.Hooks = before.Active.Hooks
		active.Services = before.Active.Services
		p.Active = &active
		p.Postponed = true
	}
	return p
}

// mayDisturb reports whether the group's first hooks could act on the service of another group that still has the
// addresses. A holder would start it. A standby would stop it, which matters only if that group is on this host.
func (g *Placer) mayDisturb(addresses []string) bool {
	return g.Node.Lease().Held || g.Agent.State().Hook.Role == agent.Master || slices.ContainsFunc(g.All(), func(o *Placer) bool {
		return o != g && len(config.Except(addresses, o.Claimed())) < len(addresses)
	})
}

// isEstablished reports whether the group has had all its addresses granted on this host, even before a restart.
// Then its service does not replace that of another group.
func (g *Placer) isEstablished() bool {
	had := config.VIPAddresses(g.placed.Load().Active)
	if len(had) > 0 && g.claimed.granted(had) == nil {
		g.Cluster.Claims.Establish(g.Name)
	}
	return len(had) > 0 && g.Cluster.Claims.Established(g.Name)
}

// sourcesRemain reports whether all other groups that claim one of the addresses are still in this host's file.
// Otherwise g may be such a group under a new name, and must not start the service before the old group has stopped it.
func (g *Placer) sourcesRemain(addresses []string) (remain bool) {
	for _, m := range g.Cluster.Status().Hosts() {
		for name, claimed := range g.Cluster.Claims.Claimed(m.ID) {
			if name == g.Name || len(config.Except(addresses, claimed)) == len(addresses) {
				continue
			}
			remain = g.File().In(name).HasVIP()
			if !remain {
				return false
			}
		}
	}
	return remain
}

// canWithhold reports whether VIPs may move between the two gates. The VIPs are briefly behind neither gate, which is
// safe only if no other program has added them to this host.
func (g *Placer) canWithhold() bool {
	return preflight.CheckNotForeign(g.Kernel) == nil
}

// Activate applies want, as far as it is granted. On error nothing has changed. The caller holds the [Lock], and
// releases the claim on a VIP only afterwards, since another group may bind the VIP as soon as the claim is gone.
func (g *Placer) Activate(ctx context.Context, want *config.Config) error {
	before := g.placed.Load()
	after := g.place(want)
	now := before.Active
	next := after.Active
	blocked := g.grants.check() != nil
	err := g.Agent.Adopt(ctx, func(validFor time.Duration) (agent.PolicyChanged, error) {
		if s := g.Agent.State(); s.Addresses.Bound && s.Move.Stage != agent.Staying && DisplacesVIPs(now, next) {
			return agent.PolicyChanged{}, errDisplacedInMove
		}
		// During the change the gate covers VIPs of both configurations, and so needs the grants of both. A missing
		// grant closes the gate before the kernel gets the new VIP.
		g.grants.cover(now, next)
		if err := g.changeKernel(before, after, validFor); err != nil {
			g.grants.cover(now)
			return agent.PolicyChanged{}, err
		}
		// The old VIPs have left the gate, so their grants stop mattering only now. The placement is published last,
		// since only the change in the kernel can fail.
		g.grants.cover(next)
		g.placed.Store(after)
		g.Configure(want, next)
		p := feature.Policy(next)
		p.Replaces = before.Idle() && !after.Idle()
		p.Displaced = DisplacesVIPs(now, next)
		return agent.PolicyChanged{
			Policy: p, Added: len(next.VIP.Without(now.VIP).Addresses) > 0,
			Untold: (!now.Hooks.Notifies() && next.Hooks.Notifies()) || (!now.RunsService() && next.RunsService()),
		}, nil
	})
	if err != nil {
		return err
	}
	g.Applied() // only now, since the new policy may have ended the supervision
	if blocked && g.grants.check() == nil {
		g.reportBindable()
	}
	return nil
}

// errDisplacedInMove keeps the changed items from stopping at once. A switchover removes the VIPs only at their old place.
var errDisplacedInMove = hint.New("an item before the VIPs cannot change during a switchover", "vipd applies the change when that has ended")

// DisplacesVIPs reports whether next changes the items that come before the VIPs, up to the one that vip_after names.
func DisplacesVIPs(now, next *config.Config) bool {
	n := 1 + slices.IndexFunc(next.Services, func(s config.Service) bool { return s.Unit == next.VIPAfter })
	return !slices.EqualFunc(now.Services[:min(n, len(now.Services))], next.Services[:n], config.Service.Same)
}

// changeKernel moves the VIPs between the two gates and the interfaces. On
// error nothing has changed.
func (g *Placer) changeKernel(before, after *Placement, validFor time.Duration) error {
	change := func(to *Placement) error {
		if g.claimed.granted(config.VIPAddresses(to.Active)) != nil {
			return g.Kernel.Change(to.Active.VIP, 0)
		}
		return g.Kernel.Change(to.Active.VIP, validFor)
	}
	k := g.Kernel
	if slices.Equal(before.Withheld, after.Withheld) {
		return change(after)
	}
	// A VIP can be behind only one gate. So those that return leave the second gate first, and the newly withheld ones
	// enter it last.
	staying := slices.DeleteFunc(slices.Clone(before.Withheld), func(a vip.Address) bool { return !slices.Contains(after.Withheld, a) })
	move := func(to *Placement) error {
		if err := k.Withhold(staying); err != nil {
			return err
		}
		if err := change(to); err != nil {
			return err
		}
		return k.Withhold(to.Withheld)
	}
	if err := move(after); err != nil {
		return errors.Join(err, move(before))
	}
	return nil
}

// Outdated reports whether the configuration or the grants call for another placement.
func (g *Placer) Outdated() bool {
	if g.Stopping() {
		return false
	}
	now := g.placed.Load()
	next := g.place(g.Settings())
	return now.Want != next.Want || now.Postponed != next.Postponed || !slices.Equal(now.Withheld, next.Withheld)
}

// Reconcile updates an outdated placement. The caller holds the [Lock].
func (g *Placer) Reconcile(ctx context.Context) error {
	if !g.Outdated() {
		return nil
	}
	return g.Activate(ctx, g.Settings())
}

// followGrants keeps the placement in line with the grants until ctx ends.
func (g *Placer) followGrants(ctx context.Context) error {
	failure := ""
	disputed := false
	for {
		changed := g.Cluster.NextChange()
		var retry <-chan time.Time
		// This first check avoids the lock, which all groups and the reload share. Reconcile checks again under the
		// lock.
		if g.Outdated() {
			end, err := g.Lock.Begin(ctx)
			if err != nil {
				return nil //nolint:nilerr // the group stops
			}
			err = g.Reconcile(ctx)
			end()
			if text := hint.Text(err); text != failure && text != "" && ctx.Err() == nil {
				g.Log.Warn("the current configuration is not applied to the group yet", zap.Error(err), zap.String("hint", hint.Of(err)))
			}
			failure = hint.Text(err)
			retry = time.After(time.Second)
		}
		was := disputed
		_, disputed = errors.AsType[cluster.Dispute](g.grants.check())
		if disputed && !was { // and not withheld
			g.reportBindable()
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
