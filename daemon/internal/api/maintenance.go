package api

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon/internal/convert"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// stopPoll is the pause between two looks at a service that is being stopped.
const stopPoll = 100 * time.Millisecond

// StopService implements [control.Maintainer].
func (g *Group) StopService(ctx context.Context) error {
	if err := g.Node.Maintenance().SetHalted(ctx, true); err != nil {
		return convert.WithExitCode(err)
	}
	g.Log.Warn("an operator has stopped the service on all hosts")
	since := time.Now()
	for end := since.Add(g.Service.StopTime()); ; {
		hosts, err := g.Service.Dirty.Running(ctx, since)
		if err != nil || len(hosts) == 0 {
			return convert.WithExitCode(err)
		}
		if h := hosts[0]; h.Finding != dirty.Stopping && h.Finding != dirty.Unverified || time.Now().After(end) || !wait.Sleep(ctx, stopPoll) {
			why := strings.TrimSuffix(", where "+h.Failure, ", where ")
			return hint.New("no host starts the service now, but it may still run on "+h.Name+why, "see `vipd status`, and repeat this command")
		}
	}
}

// probeWait is how long a start waits for the hosts' probes and stops. A later probe is for the holder to wait for.
const probeWait = 10 * time.Second

// StartService implements [control.Maintainer].
func (g *Group) StartService(ctx context.Context) error {
	if err := g.checkNoCopy(ctx); err != nil {
		return err
	}
	return convert.WithExitCode(g.Node.Maintenance().SetHalted(ctx, false))
}

// checkNoCopy has all hosts probe a stopped service again, and returns an error if it may run on one that answers. It
// waits for a stop in progress, such as that of an item which a reload has just removed.
func (g *Group) checkNoCopy(ctx context.Context) error {
	for since := time.Now(); g.Node.Maintenance().Halted(); {
		hosts, err := g.Service.Dirty.Running(ctx, since)
		if err != nil && !errors.Is(err, dirty.ErrEarlierRelease) {
			return convert.WithExitCode(err)
		}
		pending, overdue := false, time.Since(since) > probeWait
		for _, h := range hosts {
			if h.Finding == dirty.Failed || h.Finding == dirty.Stopping && overdue {
				why := strings.TrimSuffix(", where "+h.Failure, ", where ")
				return hint.New("the service stays stopped, because a copy may still run on "+h.Name+why,
					"stop it there, and repeat this command; `vipd resume "+h.Name+"` has vipd stop it on an unmanaged host")
			}
			pending = pending || h.Finding == dirty.Unverified || h.Finding == dirty.Stopping
		}
		if !pending || overdue {
			break
		}
		if !wait.Sleep(ctx, stopPoll) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// UnmanageService implements [control.Maintainer].
func (g *Group) UnmanageService(ctx context.Context) error {
	if err := g.Service.SetPaused(ctx, true); err != nil {
		return err
	}
	for end := time.Now().Add(g.Settings().DrainTime + g.Service.StopTime()); ; {
		s := g.Agent.State()
		idle := !s.Lease.Held && !s.Orders.Unrelieved || s.Orders.Halted
		if s.Orders.Paused && idle && !s.Hook.Running && s.Hook.Role == s.Hook.Wanted && (!s.MayRun() || g.Service.Units.Unmanaged()) {
			return g.Service.Unmanage()
		}
		stays := s.Orders.Paused && !idle && (s.Search.Alone || s.Lease.Frozen)
		if stays || time.Now().After(end) || !wait.Sleep(ctx, stopPoll) {
			return hint.New("this host is paused, but the service has not stopped here, so vipd still manages it",
				"see `vipd status`; if no other host can take over, run `vipd service stop` first")
		}
	}
}

// ConfirmStopped implements [control.StopConfirmer].
func (g *Group) ConfirmStopped(ctx context.Context, t control.Target) error {
	return convert.WithExitCode(g.Service.ConfirmStopped(ctx, t.Node))
}
