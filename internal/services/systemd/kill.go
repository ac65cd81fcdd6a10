package systemd

import (
	"context"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
)

// This file has what the key liveness needs of the host: finding the processes of a unit, and killing a unit that is
// frozen. The methods that only pass a call on exist so that a simulated host can replace them.

// ControlGroups returns those of a unit and its members. A unit without processes may have none.
func (Bus) ControlGroups(ctx context.Context, unit string) (groups []string, err error) {
	err = attempt(ctx, func(c *conn) error {
		r := &reader{conn: c}
		for _, name := range r.family(ctx, unit) {
			if path.Ext(name) != ".service" {
				continue
			}
			if group := read[string](ctx, r, name, "Service", "ControlGroup"); group != "" {
				groups = append(groups, group)
			}
		}
		return r.err
	})
	return groups, err
}

// IsFrozen is [IsFrozen].
func (Bus) IsFrozen(ctx context.Context, groups []string, span time.Duration) bool {
	return IsFrozen(ctx, groups, span)
}

// Traffic is [netstate.TrafficAt].
func (Bus) Traffic(ports []uint16) (netstate.Traffic, error) { return netstate.TrafficAt(ports) }

// Kill kills all processes of a unit, and waits until systemd has noticed. A stop command that fails after that is no
// failed stop.
func (Bus) Kill(ctx context.Context, unit string) error {
	return explainDenial(unit, retry(ctx, func(c *conn) error {
		c.thaw(ctx, unit)
		before, err := c.ownState(ctx, unit)
		if err != nil {
			return err
		}
		if err := c.manager().CallWithContext(ctx, manager+".KillUnit", 0, unit, "all", int32(unix.SIGKILL)).Err; err != nil {
			return err
		}
		for wait.Sleep(ctx, 5*time.Millisecond) {
			now, err := c.ownState(ctx, unit)
			if err != nil || !now.Running() || now.Restarts != before.Restarts {
				return err
			}
		}
		return ctx.Err()
	}))
}

// thaw undoes `systemctl freeze`. It precedes a kill and a stop: recent releases of systemd refuse to stop a frozen unit,
// and cannot thaw it any more once its processes have been killed.
func (c *conn) thaw(ctx context.Context, unit string) {
	state, err := property[string](ctx, c, unitPath(unit), "Unit", "FreezerState")
	if err != nil || state == "running" { // systemd before 246 has no freezer
		return
	}
	_ = c.manager().CallWithContext(ctx, manager+".ThawUnit", 0, unit).Err // the stop reports a unit that stays frozen
}
