package supervisor

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file pauses and resumes a host. A paused host does not take the group. If it is also unmanaged, vipd leaves the
// items on it alone, so that an operator can run them by hand.
//
// Both states are stored before they take effect, and only a paused host can be unmanaged. The other members are told,
// because they must not take the silence of an unmanaged host for proof that nothing runs there.

// SetPaused pauses or resumes this host.
func (g *Supervisor) SetPaused(_ context.Context, paused bool) error {
	g.pausing <- struct{}{}
	defer func() { <-g.pausing }()
	// Only a paused host can be unmanaged, so that state ends before the pause does.
	if !paused || !g.Node.Paused() { // stored data may have the host as unmanaged without a pause
		if err := g.manage(); err != nil {
			return err
		}
	}
	if err := g.Node.SetPaused(paused); err != nil {
		return err
	}
	g.Agent.Report(agent.PauseChanged{Paused: paused})
	return nil
}

// Unmanage leaves the service on this paused host to an operator.
func (g *Supervisor) Unmanage() error {
	g.pausing <- struct{}{}
	defer func() { <-g.pausing }()
	if !g.Node.Paused() {
		return errors.New("this host was resumed meanwhile")
	}
	if err := g.Node.Orders.SetUnmanaged(true); err != nil {
		return err
	}
	g.setUnmanaged(true)
	g.Log.Warn("an operator has taken over the service on this host", zap.String("hint", "`vipd resume` ends that"))
	return nil
}

// manage ends the effect of Unmanage. The caller holds g.pausing.
func (g *Supervisor) manage() error {
	if err := g.Node.Orders.SetUnmanaged(false); err != nil {
		return err
	}
	g.setUnmanaged(false)
	return nil
}

// setUnmanaged applies the stored state to the items, and reports it to the other members.
func (g *Supervisor) setUnmanaged(unmanaged bool) {
	g.Units.Unmanage(unmanaged)
	_, members := g.Node.Dirty()
	members.ReportUnmanaged(unmanaged)
}

// runByHand returns the items that run on this host while it is unmanaged, sorted.
func (g *Supervisor) runByHand() (names []string) {
	if !g.Units.Unmanaged() {
		return nil
	}
	for name, item := range g.Units.Items() {
		if item.State == dirty.MayRun {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// RunsByHand reports whether a member says that it is unmanaged, and runs a part of the service.
func (g *Supervisor) RunsByHand(ctx context.Context, id string) bool {
	s := g.Node.Status()
	if id == s.ID {
		return len(g.runByHand()) > 0
	}
	if !slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == id && m.Paused }) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, max(time.Second, 2*s.Detect))
	defer cancel()
	parts, _ := g.Host.Fetch(ctx, id) // without an answer it says nothing
	return len(parts[g.Name].ByHand) > 0
}

// errHalted is the error of a survey while an operator has stopped the service or has taken it over.
var errHalted = errors.New(diag.HaltReason)
