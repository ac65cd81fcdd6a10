package agent

import (
	"context"
	"time"
)

// configChange is a configuration change for the agent to apply.
type configChange struct {
	apply func(validFor time.Duration) (PolicyChanged, error)
	reply chan error
}

// Adopt applies a changed configuration. It calls apply, serialized with all
// other VIP changes, to update the VIPs in the kernel and return the resulting
// event. validFor is the lifetime for new VIPs, or 0 if they must not be bound.
// If apply fails, Adopt returns its error and keeps the old policy.
//
// Adopt blocks while the agent performs an action. ctx bounds only that wait:
// once started, the change runs to completion.
func (a *Agent) Adopt(ctx context.Context, apply func(validFor time.Duration) (PolicyChanged, error)) error {
	c := configChange{apply, make(chan error, 1)}
	select {
	case a.changes <- c:
	case <-a.done:
		return errStopping
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return <-c.reply
}

func (a *Agent) reconfigure(ctx context.Context, c configChange) error {
	a.process(ctx, a.lease()) // the lease may have expired while this process was suspended
	var validFor time.Duration
	if s := a.State(); s.Addresses.Complete && s.Move.keepsAddresses() && a.mayBind() {
		validFor = a.cfg.validity()
	}
	a.bindGeneration++ // invalidates a running drift check, which would compare new VIPs with old ones
	failed := make(chan error, 1)
	changed := a.callWithWatchdog(ctx, func() Event {
		e, err := c.apply(validFor)
		// The expiry moves after a failure too, since some of the new VIPs may have been bound.
		if validFor > 0 {
			a.extendExpiry(validFor)
		}
		failed <- err
		return e
	})
	if changed == nil {
		return errStopping
	}
	if err := <-failed; err != nil {
		return err
	}
	// The policy comes before the observation, since the policy decides whether an inherited service is taken over.
	a.process(ctx, changed)
	a.process(ctx, a.observe(false))
	return nil
}
