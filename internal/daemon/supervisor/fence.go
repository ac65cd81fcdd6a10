package supervisor

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/holders"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file connects a group's fence script or fence agent to the fencer, which decides when and by which member a host
// is fenced.
//
// A fence that succeeds is taken as proof that the service has stopped there. So most of this file refuses the calls
// that would succeed without that effect: a script that a reload has removed, or a target that now stands for another
// machine. The checks are repeated just before the call, since the fencer may have waited.

// Holders delays the query for hosts to fence, see [Config.AwaitVIPs].
type Holders struct {
	agent.Holders
	g *Supervisor
}

// Claim implements [agent.Holders]. A claim logs this host as the holder, and returns the earlier holders without a
// release. The claim first waits for the VIPs, so that a group which cannot serve fences nobody.
func (h Holders) Claim(ctx context.Context) (holders.Claim, error) {
	if err := h.g.AwaitVIPs(ctx); err != nil {
		return holders.Claim{}, err
	}
	// The mark precedes the entry that makes this host the holder. A successor that relies on a watchdog has no proof
	// for a holder without a record.
	h.g.applyMark()
	if err := h.g.Dirty.Mark(ctx); err != nil {
		return holders.Claim{}, err
	}
	return h.Holders.Claim(ctx)
}

// Fence implements [agent.Hooks].
func (x *Hooks) Fence(ctx context.Context, m cluster.Member, term uint64, reason string) error {
	if err := x.g.Node.Outdated.CheckFence(ctx, m.ID); err != nil {
		return err
	}
	_, members := x.g.Node.Dirty()
	group := fencer.GroupFencer{Members: members, Evidence: x.g.Dirty, Local: x.g}
	host := dirty.Identity{ID: m.ID, Name: m.Name, Address: m.Address}
	return group.Fence(ctx, dirty.Order{Host: host, Term: term, Reason: reason})
}

// FenceTime implements [fencer.Local].
func (g *Supervisor) FenceTime() time.Duration { return fenceTimeout(g.Active()) }

// fenceTimeout returns how long one call of the fence script or agent may take.
func fenceTimeout(c *config.Config) time.Duration {
	if c.Hooks.Agent != nil {
		return c.Hooks.Agent.CallTimeout()
	}
	return c.Hooks.Timeout
}

// checkCanFence returns an error if a fence by this host would succeed without being proof.
func checkCanFence(c *config.Config, target dirty.Identity) error {
	switch {
	case !feature.HasFenceDevice(c) && c.Fences():
		return errors.New("no watchdog is on record for it, and this host has no fence agent")
	case !c.Fences():
		return errors.New("this host has no fencing for the group")
	case target.Address == c.Node.Address.String():
		return errors.New("this host has taken its address")
	}
	return nil
}

// checkTarget returns an error if this host's fence script or agent would not reach the host of an order.
func (g *Supervisor) checkTarget(o dirty.Order) error {
	c := g.Active()
	if err := checkCanFence(c, o.Host); err != nil {
		return err
	}
	if err := checkNotReplaced(g.Node.Status(), o.Host, c.Hooks.Agent != nil); err != nil {
		return err
	}
	if device := c.Hooks.Agent; device != nil {
		return checkIdentified(g.Host.Devices.Found(deviceKey(device, o.Host.ID, o.Host.Name)), o)
	}
	return nil
}

// FenceHere fences with this host's script or agent, for itself or for the group's leader.
func (g *Supervisor) FenceHere(ctx context.Context, o dirty.Order) error {
	if err := g.checkTarget(o); err != nil {
		return err
	}
	return g.Host.Fencer.Fence(ctx, g.Device(o.Host), o)
}

// Device returns the group's fence script or agent for a host.
func (g *Supervisor) Device(host dirty.Identity) fencer.Device {
	c := g.Active()
	device := c.Hooks.Agent
	if device == nil {
		return fencer.Device{Horizon: c.Hooks.Timeout, Off: g.runFence}
	}
	return fencer.Device{
		Key:       deviceKey(device, host.ID, host.Name),
		CutsPower: c.FenceFlaw() == fence.NoFlaw,
		Horizon:   device.Horizon(),
		Off:       g.runAgent,
		IsOff:     func(ctx context.Context) (bool, error) { return g.isOff(ctx, device, host) },
	}
}

// isOff asks the fence agent whether a host is off. The answer is proof too, and so needs the same checks as a fence.
func (g *Supervisor) isOff(ctx context.Context, device *fence.Device, host dirty.Identity) (bool, error) {
	if err := g.checkTarget(dirty.Order{Host: host}); err != nil {
		return false, err
	}
	if err := g.Scripts.FenceStatus(ctx, device, host.Name); !errors.Is(err, fence.ErrOff) {
		return false, err
	}
	return true, nil
}

// runAgent does not let a script stand in for the agent after a reload, since a script may only cut off the storage.
func (g *Supervisor) runAgent(ctx context.Context, o dirty.Order) error {
	if g.Active().Hooks.Agent == nil {
		return dirty.ErrNotDue
	}
	return g.runFence(ctx, o)
}

// runFence calls the fence script or agent once. After a failure, all devices are tested again.
func (g *Supervisor) runFence(ctx context.Context, o dirty.Order) error {
	if err := g.checkTarget(o); err != nil {
		return err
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

// defers reports whether the fence of a silent host has to wait. lasted is how long this host was without a leader
// before its election, and led how long it has led since.
func (g *Supervisor) defers(host dirty.Identity, lasted, led time.Duration) bool {
	return g.Active().Fences() && g.Host.Fencer.Defers(host, lasted, led)
}

// started returns when this host began to start the service, and whether that still runs.
func (g *Supervisor) started() (time.Time, bool) {
	hook := g.Agent.State().Hook
	return hook.Since, hook.Role == agent.Master && hook.Wanted == agent.Master
}

// fenceObstacle keeps the group away from a host that may yet be switched off. A service that has run undisturbed since
// before the request stays: most likely the requester was cut off, and never reached the device.
func (g *Supervisor) fenceObstacle() error {
	since, runs := g.started()
	if !runs {
		since = time.Now()
	}
	return g.Host.Fencer.Threat(since, g.Node.Lease().Held)
}
