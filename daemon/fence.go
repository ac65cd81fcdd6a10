package daemon

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/dirty"
)

// grantedHolders delays the query for hosts to fence, see [group.awaitVIPs].
type grantedHolders struct {
	agent.Holders
	g *group
}

// Claim implements [agent.Holders].
func (h grantedHolders) Claim(ctx context.Context) (election.Claim, error) {
	if err := h.g.awaitVIPs(ctx); err != nil {
		return election.Claim{}, err
	}
	if err := h.g.dirty.Mark(ctx); err != nil {
		return election.Claim{}, err
	}
	return h.Holders.Claim(ctx)
}

// Fence implements [agent.Hooks].
func (x *scripts) Fence(ctx context.Context, m cluster.Member, term uint64, reason string) error {
	return x.g.dirty.Fence(ctx, dirty.Order{Host: dirty.Identity{ID: m.ID, Name: m.Name, Address: m.Address}, Term: term, Reason: reason})
}

// hasFenceDevice reports whether this host can switch another one off.
func hasFenceDevice(c *config.Config) bool { return len(c.Hooks.Fence) > 0 || c.Hooks.Agent != nil }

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
	case !hasFenceDevice(c) && c.Fences():
		return errors.New("no watchdog is on record for it, and this host has no fence agent")
	case !c.Fences():
		return errors.New("this host has no fencing for the group")
	case target.Address == c.Node.Address.String():
		return errors.New("this host has taken its address")
	}
	return nil
}

// fenceHere runs this host's fence script or agent, for itself or for the group's leader.
func (g *group) fenceHere(ctx context.Context, o dirty.Order) error {
	c := g.placed.Load().active
	if err := checkCanFence(c, o.Host); err != nil {
		return err
	}
	if c.Hooks.Agent != nil {
		if err := g.vetFenceDevice(c.Hooks.Agent, o); err != nil {
			return err
		}
	}
	address := o.Host.Address
	if a, err := netip.ParseAddrPort(address); err == nil {
		address = a.Addr().String()
	}
	err := g.cfg.Scripts.Fence(ctx, hooks.Event{
		Term: o.Term, Reason: o.Reason, Leader: g.node.Status().Leader.Name, OldHolder: o.Host.Name, OldAddress: address,
	})
	if err != nil {
		g.host.verifier.devices.Doubt()
	}
	return err
}
