package services

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/overtime"
	"github.com/vipd/vipd/internal/services/systemd"
)

// This file adapts a systemd unit to the interface [Item]: it adds the timeouts of the configuration to its jobs, and
// translates systemd's states.

// systemdUnit is the [Item] of a unit.
type systemdUnit struct {
	Service
	host Systemd
	// spare returns the units that its stop must leave alone, although they are its triggers or members.
	spare func() []string
}

func (u systemdUnit) Start(ctx context.Context) error {
	ctx, cancel := u.limitStart(ctx)
	defer cancel()
	return u.host.Start(ctx, u.Unit)
}

func (u systemdUnit) limitStart(ctx context.Context) (context.Context, context.CancelFunc) {
	if u.StartTimeout > 0 {
		return withLimit(ctx, "start_timeout", u.StartTimeout)
	}
	return overtime.Limit(ctx, u.StartLimit(), errors.New("it was still starting when a stop or a fence could wait no longer"))
}

func (u systemdUnit) Stop(ctx context.Context) error {
	ctx, cancel := withLimit(ctx, "stop_timeout", u.StopTimeout)
	defer cancel()
	return u.host.Stop(ctx, u.Unit, u.spare()...)
}

// withLimit returns a context whose expiry names the configuration key that has set it.
func withLimit(ctx context.Context, key string, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("its %s of %v has expired", key, timeout))
}

func (u systemdUnit) Watch(ctx context.Context, report func(Observation, error)) {
	u.host.Watch(ctx, u.Unit, func(s systemd.State, err error) { report(observeUnit(u.Unit, s), err) })
}

func (u systemdUnit) IsOut(ctx context.Context) bool {
	s, err := u.host.State(ctx, u.Unit)
	return err == nil && !s.Running()
}

func (u systemdUnit) StopTime(last Job) time.Duration {
	if last.Running && last.Start {
		return u.StopTimeout + max(0, u.StartLimit()-time.Since(last.Began))
	}
	return u.StopTimeout
}

// observeUnit translates the state of a unit. One that is inactive with remains, such as a process, is Unverified.
func observeUnit(name string, s systemd.State) Observation {
	o := Observation{
		Activity: Unready, Text: s.String(), Failed: s.Active == "failed", Commanded: s.Job != "", Stopping: s.Job == "stop",
		Starting: s.Starting(), Restarts: s.Restarts, Words: s.Words, Unverified: s.Remains != systemd.Remains{} || s.Disk != "",
	}
	switch {
	case s.Running():
		o.Activity = Running
	case s.Stopped():
		o.Activity = Inactive
	case s.Active == "deactivating":
		o.Activity = Ending
	}
	if err := (systemd.Remains{Command: s.Remains.Command}).Err(name); err != nil {
		o.FailedStop = failure{err.Error(), hint.Of(err)}
	}
	if s.Emptied {
		o.Warning = diag.Emptied(name)
	}
	if s.Unusable() {
		o.Obstacle = unusable(name, s, nil)
	}
	return o
}
