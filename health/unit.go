package health

import (
	"context"
	"fmt"

	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/wait"
)

// Unit checks that a systemd unit is active, as systemctl is-active does. In a [Monitor] the check
// follows systemd's signals, and tolerates a restart of the unit or of systemd for a limited time.
type Unit struct {
	// Name is the full name, for example "apache2.service".
	Name string
}

// try reads the state of the unit once.
func (u Unit) try(ctx context.Context) error {
	state, err := systemd.Bus{}.State(ctx, u.Name)
	switch {
	case err != nil:
		return fmt.Errorf("ask systemd about %s: %w", u, err)
	case !state.Running():
		return fmt.Errorf("%s is %s", u, state)
	}
	return nil
}

// follow returns the probe for a series of runs. Call end after the last.
func (u Unit) follow(ctx context.Context) (probe Own, end func()) {
	changed := wait.NewSignal()
	f := services.Follow(ctx, systemd.Bus{}, services.Default(u.Name), func() {
		changed.Send()
	})
	return Own{What: u.String(), Changed: func() <-chan struct{} { return changed }, Try: func(ctx context.Context) error {
		switch v := f.Await(ctx); v.Phase {
		case services.Up, services.Restarting:
			return nil
		case services.Unknown:
			return fmt.Errorf("%s: systemd does not answer", u)
		default:
			return fmt.Errorf("%s is %s", u, v.Reason)
		}
	}}, f.Close
}

// IsShuttingDown reports whether systemd is shutting down or rebooting this
// host. It returns false if systemd does not respond within 10 seconds.
func IsShuttingDown(ctx context.Context) bool { return systemd.Bus{}.ShuttingDown(ctx) }

// following returns the runner for a series of runs, which is r unless it checks a unit. Call end after the last.
func (r *runner) following(ctx context.Context) (_ *runner, end func()) {
	u, isUnit := r.check.Probe.(Unit)
	if !isUnit || ctx.Err() != nil {
		return r, func() {}
	}
	follows := runner{check: r.check, try: r.try}
	follows.check.Probe, end = u.follow(ctx)
	return &follows, end
}

// changed returns the channel that tells when the next run is due early, or nil.
func (r *runner) changed() <-chan struct{} {
	if own, ok := r.check.Probe.(Own); ok && own.Changed != nil {
		return own.Changed()
	}
	return nil
}
