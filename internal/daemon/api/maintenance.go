package api

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// stopPoll is the pause between two looks at a service that is being stopped.
const stopPoll = 100 * time.Millisecond

// stopWait is how long a stop waits for the hosts, a little less than a command may take. Each host ends its stop by its
// own timeouts, which this one, as a witness, need not know.
const stopWait = 270 * time.Second

// StopService handles [control.PostServiceStop].
func (g *GroupServer) StopService(ctx context.Context) error {
	if old := g.Node.Outdated.Diagnostics(); len(old) > 0 { // it may not know the order, and start the service
		return old[0].Err()
	}
	if !g.Node.Orders.Halted() {
		if err := g.Service.Host.Fencer.CheckStop(ctx); err != nil {
			return err
		}
	}
	if err := g.Node.Orders.SetHalted(ctx, true); err != nil {
		return feature.WithExitCode(err)
	}
	g.Log.Warn("an operator has stopped the service on all hosts")
	control.SetProgress(ctx, "the hosts to say where the service runs")
	since := time.Now()
	halted := false
	for {
		found, err := g.findCopies(ctx, since)
		if err != nil || len(found) == 0 {
			return feature.WithExitCode(err)
		}
		wasHalted := halted // this host's log may not have had the order at first
		halted = g.Node.Orders.Halted()
		if wasHalted && !halted {
			return hint.New("`vipd service start` has ended the stop meanwhile", "see `vipd status`")
		}
		control.SetProgress(ctx, found.awaited())
		if !slices.ContainsFunc(found, serviceCopy.pending) || time.Since(since) > stopWait || !wait.Sleep(ctx, stopPoll) {
			return found.refusal("no host starts the service now, but it may still run on ")
		}
	}
}

// probeWait is how long a start waits for the hosts' probes and stops. A later probe is for the holder to wait for.
const probeWait = 10 * time.Second

// StartService handles [control.PostServiceStart].
func (g *GroupServer) StartService(ctx context.Context) error {
	if g.Node.Orders.Halted() {
		g.HostServer.TakeOverIdle(ctx)
	}
	if err := g.checkNoCopy(ctx); err != nil {
		return err
	}
	control.SetProgress(ctx, "the cluster's leader")
	return feature.WithExitCode(g.Node.Orders.SetHalted(ctx, false))
}

// checkNoCopy has all hosts probe a stopped service again, and returns an error if it may run on one that answers or is
// unmanaged. It waits for a stop in progress, such as that of an item which a reload has just removed.
func (g *GroupServer) checkNoCopy(ctx context.Context) error {
	control.SetProgress(ctx, "the hosts to say where the service runs")
	since := time.Now()
	for g.Node.Orders.Halted() {
		found, err := g.findCopies(ctx, since)
		if err != nil {
			return feature.WithExitCode(err)
		}
		overdue := time.Since(since) > probeWait
		blocking := slices.DeleteFunc(slices.Clone(found), func(c serviceCopy) bool {
			needsOperator := c.Finding == dirty.Failed || c.Finding == dirty.Unmanaged || c.byHand
			return !needsOperator && (c.Finding != dirty.Stopping || !overdue)
		})
		if len(blocking) > 0 {
			return blocking.refusal("the service stays stopped, because a copy may still run on ")
		}
		if !slices.ContainsFunc(found, serviceCopy.pending) || overdue {
			break
		}
		control.SetProgress(ctx, found.awaited())
		if !wait.Sleep(ctx, stopPoll) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// UnmanageService handles [control.PostServiceUnmanage].
func (g *GroupServer) UnmanageService(ctx context.Context) error {
	if err := g.Service.SetPaused(ctx, true); err != nil {
		return err
	}
	end := time.Now().Add(g.Settings().DrainTime + g.Service.StopTime())
	for {
		s := g.Agent.State()
		idle := (!s.Lease.Held && !s.Orders.Unrelieved) || s.Orders.Halted
		hookDone := !s.Hook.Running && s.Hook.Role == s.Hook.Wanted
		nothingToStop := !s.MayRun() || g.Service.Units.Unmanaged()
		if s.Orders.Paused && idle && hookDone && nothingToStop {
			return g.unmanage(ctx)
		}
		const managed = "this host is paused, but vipd still manages the service here: "
		control.SetProgress(ctx, "this host to hand over and stop the service")
		switch holds := s.Orders.Paused && !idle; {
		case holds && s.Lease.Frozen:
			return hint.New(managed+"the cluster is frozen", "run `vipd thaw` or `vipd service stop`, and repeat this command")
		case holds && s.Search.Alone:
			return hint.New(managed+"no other host can take over", "run `vipd service stop`, and repeat this command")
		case time.Now().After(end) || !wait.Sleep(ctx, stopPoll):
			return hint.New(managed+"it has not stopped", "see `vipd status`, and repeat this command")
		}
	}
}

// unmanage also waits a moment for the log, so that the other hosts know even if this one falls silent next.
func (g *GroupServer) unmanage(ctx context.Context) error {
	if err := g.Service.Unmanage(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, members := g.Node.Dirty()
	members.AwaitReport(ctx)
	return nil
}

// ConfirmStopped handles [control.PostConfirmStopped].
func (g *GroupServer) ConfirmStopped(ctx context.Context, t control.Target) error {
	if err := g.HostServer.TakeOver(ctx, t.Node); err != nil {
		return feature.WithExitCode(err)
	}
	return feature.WithExitCode(g.Service.ConfirmStopped(ctx, t.Node))
}
