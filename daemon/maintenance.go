package daemon

import (
	"context"
	"errors"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// stopPoll is the pause between two looks at a service that is being stopped.
const stopPoll = 100 * time.Millisecond

var errHalted = errors.New(diag.HaltReason)

// StopService implements [control.Maintainer].
func (a api) StopService(ctx context.Context) error {
	if err := a.node.Maintenance().SetHalted(ctx, true); err != nil {
		return withExitCode(err)
	}
	a.cfg.Log.Warn("an operator has stopped the service on all hosts")
	for end := time.Now().Add(a.stopTime()); ; {
		hosts, err := a.dirty.Running(ctx)
		if err != nil || len(hosts) == 0 {
			return withExitCode(err)
		}
		if h := hosts[0]; h.Finding != dirty.Stopping || time.Now().After(end) || !wait.Sleep(ctx, stopPoll) {
			why := strings.TrimSuffix(", where "+h.Failure, ", where ")
			return hint.New("no host starts the service now, but it may still run on "+h.Name+why, "see `vipd status`, and repeat this command")
		}
	}
}

// StartService implements [control.Maintainer].
func (a api) StartService(ctx context.Context) error {
	return withExitCode(a.node.Maintenance().SetHalted(ctx, false))
}

// UnmanageService implements [control.Maintainer].
func (a api) UnmanageService(ctx context.Context) error {
	if err := a.setPaused(ctx, true); err != nil {
		return err
	}
	for end := time.Now().Add(a.cfg.settings().DrainTime + a.stopTime()); ; {
		s := a.agent.State()
		idle := !s.Lease.Held && !s.Orders.Unrelieved || s.Orders.Halted
		if s.Orders.Paused && idle && !s.Hook.Running && s.Hook.Role == s.Hook.Wanted && (!s.MayRun() || a.units.Unmanaged()) {
			return a.unmanage()
		}
		stays := s.Orders.Paused && !idle && (s.Search.Alone || s.Lease.Frozen)
		if stays || time.Now().After(end) || !wait.Sleep(ctx, stopPoll) {
			return hint.New("this host is paused, but the service has not stopped here, so vipd still manages it",
				"see `vipd status`; if no other host can take over, run `vipd service stop` first")
		}
	}
}

func (g *group) unmanage() error {
	g.pausing <- struct{}{}
	defer func() { <-g.pausing }()
	if !g.node.Paused() {
		return errors.New("this host was resumed meanwhile")
	}
	if err := g.node.Maintenance().SetUnmanaged(true); err != nil {
		return err
	}
	g.units.Unmanage(true)
	g.cfg.Log.Warn("an operator has taken over the service on this host", zap.String("hint", "`vipd resume` ends that"))
	return nil
}

// manage ends the effect of unmanage. The caller holds g.pausing.
func (g *group) manage() error {
	if err := g.node.Maintenance().SetUnmanaged(false); err != nil {
		return err
	}
	g.units.Unmanage(false)
	return nil
}
