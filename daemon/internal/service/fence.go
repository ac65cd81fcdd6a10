package service

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/conf"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/dirty"
)

// Holders delays the query for hosts to fence, see [Config.AwaitVIPs].
type Holders struct {
	agent.Holders
	g *Group
}

// Claim implements [agent.Holders].
func (h Holders) Claim(ctx context.Context) (election.Claim, error) {
	if err := h.g.AwaitVIPs(ctx); err != nil {
		return election.Claim{}, err
	}
	if err := h.g.Dirty.Mark(ctx); err != nil {
		return election.Claim{}, err
	}
	return h.Holders.Claim(ctx)
}

// Fence implements [agent.Hooks].
func (x *Hooks) Fence(ctx context.Context, m cluster.Member, term uint64, reason string) error {
	return x.g.Dirty.Fence(ctx, dirty.Order{Host: dirty.Identity{ID: m.ID, Name: m.Name, Address: m.Address}, Term: term, Reason: reason})
}

// fenceTimeout returns how long one call of the fence script or agent may take.
func fenceTimeout(c *config.Config) time.Duration {
	if c.Hooks.Agent != nil {
		return c.Hooks.Agent.Timeout
	}
	return c.Hooks.Timeout
}

// checkCanFence returns an error if a fence by this host would succeed without being proof.
func checkCanFence(c *config.Config, target dirty.Identity) error {
	switch {
	case !conf.HasFenceDevice(c) && c.Fences():
		return errors.New("no watchdog is on record for it, and this host has no fence agent")
	case !c.Fences():
		return errors.New("this host has no fencing for the group")
	case target.Address == c.Node.Address.String():
		return errors.New("this host has taken its address")
	}
	return nil
}

// fenceHere runs this host's fence script or agent, for itself or for the group's leader.
func (g *Group) fenceHere(ctx context.Context, o dirty.Order) error {
	c := g.Active()
	if err := checkCanFence(c, o.Host); err != nil {
		return err
	}
	if err := checkNotReplaced(g.Node.Status(), o.Host, c.Hooks.Agent != nil); err != nil {
		return err
	}
	if device := c.Hooks.Agent; device != nil {
		if err := checkIdentified(g.Host.Devices.Found(deviceKey(device, o.Host.ID, o.Host.Name)), o); err != nil {
			return err
		}
	}
	address := o.Host.Address
	if a, err := netip.ParseAddrPort(address); err == nil {
		address = a.Addr().String()
	}
	err := g.Scripts.Fence(ctx, hooks.Event{
		Term: o.Term, Reason: o.Reason, Leader: g.Node.Status().Leader.Name, OldHolder: o.Host.Name, OldAddress: address,
	})
	if err != nil {
		g.Host.Devices.Doubt()
		return err
	}
	return checkCanFence(g.Active(), o.Host) // a script that a reload has just removed succeeds without running
}
