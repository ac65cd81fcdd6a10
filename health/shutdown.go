package health

import (
	"context"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
)

// IsShuttingDown reports whether systemd is shutting down or rebooting this
// host. It returns false if systemd does not respond within a second.
func IsShuttingDown(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	systemd, err := dbus.NewWithContext(ctx)
	if err != nil {
		return false
	}
	defer systemd.Close()
	state, err := systemd.SystemStateContext(ctx)
	return err == nil && state.Value.Value() == "stopping" // systemctl(1), is-system-running
}
