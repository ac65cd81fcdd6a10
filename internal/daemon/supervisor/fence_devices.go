package supervisor

import (
	"context"
	"errors"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
)

// This file makes sure that a fence would hit the right machine. Each host regularly asks its fence agent for the power
// state of every other member. That finds a wrong password before a failover needs it, and it finds a wrong target: a
// device that calls a running host off belongs to another machine.

// checkIdentified returns an error if the tests of a device rule it out for an order.
func checkIdentified(found fence.Identification, o dirty.Order) error {
	switch {
	case found == fence.Wrong:
		return hint.Add(dirty.ErrWrongDevice, "correct its target under fencing on all hosts, and run `vipd reload`")
	case found != fence.Right && o.Tested:
		return errors.New("its fence device has not passed a test on this host")
	}
	return nil
}

// deviceKey identifies a member's device for the [fence.Watcher].
func deviceKey(device *fence.Device, id, name string) string {
	return id + fence.Call{Device: device, Host: name}.Key()
}

// checkNotReplaced returns an error if a fence would switch another member off, and leave the previous holder running. An
// agent's targets go by name. A hook gets the old address too, which tells the two apart unless it is the same.
func checkNotReplaced(s cluster.Status, previous dirty.Identity, byName bool) error {
	for _, m := range s.Members {
		if m.Name == previous.Name && m.ID != previous.ID && (byName || m.Address == previous.Address) {
			return errors.New("another host has taken the name of the previous holder " + previous.Name + ", and a fence would switch that one off")
		}
	}
	return nil
}

// fencing says which other hosts this one could fence with the group's agent; nil if the group has none. Groups with
// the same settings share the tests. It does not block.
func (g *Supervisor) fencing() *hostreport.Fencing {
	cfg := g.Active()
	device := cfg.Hooks.Agent
	if device == nil {
		return nil
	}
	f := &hostreport.Fencing{Devices: make(map[string]hostreport.Link), Proceeds: cfg.FenceProceeds}
	s := g.Node.Status()
	for _, m := range s.Hosts() {
		call := fence.Call{Device: device, Action: fence.Status, Host: m.Name}
		switch {
		case m.ID == s.ID || m.Witness:
		case call.Check() != nil:
			f.Missing = append(f.Missing, m.Name)
		default:
			test := func(ctx context.Context) error { return g.testFenceDevice(ctx, device, m.Member) }
			if failure, tested := g.Host.Devices.Result(deviceKey(device, m.ID, m.Name), test); tested {
				f.Devices[m.Name] = hostreport.Link{Failure: cluster.Brief(failure)}
			}
		}
	}
	return f
}

// testFenceDevice asks the agent for the status of a member. A device that calls a running host off belongs to
// another machine, and off would succeed without any effect.
func (g *Supervisor) testFenceDevice(ctx context.Context, device *fence.Device, m cluster.Member) error {
	ran := g.Host.Cluster.Responds(ctx, m.ID) // it may be starting or stopping, so ask before and after
	err := g.Scripts.FenceStatus(ctx, device, m.Name)
	if errors.Is(err, fence.ErrOff) && ran && g.Host.Cluster.Responds(ctx, m.ID) {
		return fence.Contradiction(m.Name)
	}
	return err
}

// MissingTargets returns a warning for each present member that next has no fencing target for.
func (g *Supervisor) MissingTargets(next *config.Config) (all []diag.Diagnostic) {
	device := next.In(g.Name).Hooks.Agent
	for _, m := range g.Node.Status().Hosts() {
		if device != nil && !m.Witness && (fence.Call{Device: device, Action: fence.Off, Host: m.Name}).Check() != nil {
			all = append(all, diag.FenceTargetMissing(m.Name, []string{next.Node.Name}))
		}
	}
	return all
}
