package agent

import (
	"context"
	"time"
)

// change is a configuration change for the agent to apply.
type change struct {
	carryOut func(validFor time.Duration) (PolicyChanged, error)
	reply    chan error
}

// Adopt applies a changed configuration. It calls carryOut, serialized with all
// other VIP changes, to update the VIPs in the kernel and return the resulting
// event. validFor is the lifetime for new VIPs, or 0 if they must not be bound.
// If carryOut fails, Adopt returns its error and keeps the old policy.
//
// Adopt blocks while the agent performs an action. ctx bounds only that wait:
// once started, the change runs to completion.
func (a *Agent) Adopt(ctx context.Context, carryOut func(validFor time.Duration) (PolicyChanged, error)) error {
	c := change{carryOut, make(chan error, 1)}
	select {
	case a.changes <- c:
	case <-a.done:
		return errStopping
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return <-c.reply
}

func (a *Agent) reconfigure(ctx context.Context, c change) error {
	a.take(ctx, a.lease()) // the lease may have expired while this process was suspended
	var validFor time.Duration
	if s := a.State(); s.Addresses.Complete && s.Move.keeps() && a.mayBind() {
		validFor = a.cfg.validity()
	}
	a.placed++ // invalidates a running drift check, which would compare new VIPs with old ones
	failed := make(chan error, 1)
	changed := a.patiently(ctx, func() Event {
		e, err := c.carryOut(validFor)
		failed <- err
		return e
	})
	if changed == nil {
		return errStopping
	}
	if err := <-failed; err != nil {
		return err
	}
	a.take(ctx, changed)
	return nil
}
