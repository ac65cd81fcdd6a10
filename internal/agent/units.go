package agent

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/overtime"
)

// Units starts and stops the service's systemd units. The units start before the MASTER hook, and stop after every
// other hook. Both methods block until systemd has finished or ctx is done.
type Units interface {
	Start(ctx context.Context) error
	Stop(ctx context.Context) error
}

// noUnits is the [Units] of a service that hooks run.
type noUnits struct{}

func (noUnits) Start(context.Context) error { return nil }

func (noUnits) Stop(context.Context) error { return nil }

// runHook changes the role of the service in the background, once the holder checks have ended.
func (a *Agent) runHook(ctx context.Context, x RunHook) {
	// The agent's fields are read before the goroutine starts, since they belong to the Run goroutine.
	checks := a.checks
	s := a.State()
	units := a.cfg.Units
	a.proceed = make(chan struct{})
	if s.Policy.VIPLater {
		units = placedUnits{units, a.cfg.Place, a, a.proceed}
	}
	wanted, endOvertime := context.WithCancel(ctx)
	a.endOvertime = endOvertime
	ctx = overtime.While(ctx, wanted)
	starting, cancel := context.WithCancel(ctx)
	a.cancelStart = cancel
	a.background.Go(func() {
		defer cancel()
		defer endOvertime()
		checks.wait()
		done := a.changeRole(ctx, starting, x, units)
		if h := s.Hook; a.cfg.HookEnded != nil {
			h.end(done, time.Now())
			a.cfg.HookEnded(h)
		}
		// The result is reported last, since the report lets the next hook start.
		a.Report(done)
	})
}

// changeRole runs the hook and the units' jobs. The end of starting cancels the start of the units, but
// never a hook.
func (a *Agent) changeRole(ctx, starting context.Context, x RunHook, units Units) HookDone {
	if x.Role == Master {
		if err := units.Start(starting); err != nil && (starting.Err() != nil || errors.Is(err, dirty.ErrNotPermitted)) {
			return HookDone{Role: x.Role, Cancelled: true}
		} else if err != nil {
			return HookDone{Role: x.Role, Err: hint.Text(err), OfUnits: true}
		}
	}
	err := a.cfg.Hooks.Run(ctx, x.Role, x.Previous, x.Term, x.Reason)
	missing := errors.Is(err, dirty.ErrNoHook)
	if missing {
		err = nil
	}
	if x.Role == Master {
		return HookDone{Role: x.Role, Err: hint.Text(err)}
	}
	// The stop reverses the start, since the hook may need the units. The units are stopped after a failed hook too, so
	// that as little as possible runs on without the lease.
	unstopped := units.Stop(ctx)
	text := hint.Text(errors.Join(err, unstopped))
	return HookDone{Role: x.Role, Err: text, OfUnits: err == nil && unstopped != nil, Missing: missing}
}

// mayStartUnits reports whether a start of the units that is in progress may go on.
func (s State) mayStartUnits() bool { return s.wantsStart() && s.Lease.Held }

// allowsOvertime reports whether neither another hook nor a fence waits for the end of a start.
func (s State) allowsOvertime() bool { return s.wantsStart() && len(s.Fencing.Unfenced) == 0 }

// wantsStart reports whether the last hook is the MASTER hook that is wanted. That also holds in a grace period.
func (s State) wantsStart() bool {
	return s.Hook.Wanted == Master && s.Hook.WantedTerm == s.Hook.Term
}
