// Package services runs the systemd units and OCF resources of a group on its holder, and keeps them stopped
// elsewhere.
package services

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/ocf"
	"github.com/vipd/vipd/internal/sockets"
	"github.com/vipd/vipd/internal/systemd"
)

// Service is one item of the configuration key services.
type Service struct {
	// Unit is the full name of a systemd unit, or the name of the OCF resource.
	Unit string
	// OCF is nil for a unit. A resource has timeouts of its own.
	OCF *ocf.Resource
	// StartTimeout and StopTimeout limit the wait for systemd's job.
	StartTimeout, StopTimeout time.Duration
	// RestartTimeout limits the time that systemd's Restart= may take to bring the unit back.
	RestartTimeout time.Duration
}

// Default returns the service of a unit with the default timeouts. Those for jobs exceed systemd's
// default of 90 s, so that the unit's own settings apply first.
func Default(unit string) Service {
	return Service{Unit: unit, StartTimeout: 2 * time.Minute, StopTimeout: 2 * time.Minute, RestartTimeout: 10 * time.Second}
}

// Systemd is the service manager of a host; see [systemd.Host].
type Systemd interface {
	State(ctx context.Context, unit string) (systemd.State, error)
	Watch(ctx context.Context, unit string, report func(systemd.State, error))
	Start(ctx context.Context, unit string) error
	Stop(ctx context.Context, unit string, spare ...string) error
	Inspect(ctx context.Context, unit string) (systemd.Definition, error)
	Listeners(ctx context.Context, unit string) (found []sockets.Listener, known bool, err error)
	ShuttingDown(ctx context.Context) bool
	Upgrading() bool
}
