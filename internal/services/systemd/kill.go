package systemd

import (
	"context"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/services/liveness"
	"github.com/vipd/vipd/internal/wait"
)

// Answers is [liveness.Probe].
func (Host) Answers(ctx context.Context, unit string, at netip.AddrPort) error {
	return liveness.Probe(ctx, unit, at)
}

// Kill kills all processes of a unit, and waits until systemd has noticed. A stop command that fails after that is no
// failed stop.
func (Host) Kill(ctx context.Context, unit string) error {
	return explainDenial(unit, retry(ctx, func(c *conn) error {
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
