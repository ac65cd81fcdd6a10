package agent

import "context"

// This file implements vip_after, which puts the VIPs between two units: for example after a database, and before a
// proxy that must listen at them.
//
// A start or a stop then runs in two parts. After the first part, the job reports [ReachedVIP] and blocks. The agent
// binds or removes the VIPs, and lets the job go on with [Proceed]. So the agent still makes every change of the VIPs
// itself, and can refuse if the lease has ended meanwhile.

// Place gives the VIPs a place among the [Units]. Both methods block like those of Units.
type Place interface {
	StartBefore(ctx context.Context) error // starts the units that come before the VIPs
	StopAfter(ctx context.Context) error   // stops the others
}

// hasReachedVIPs reports whether this term's start has come as far as the VIPs.
func (s State) hasReachedVIPs() bool {
	h := s.Hook
	return (h.Role == Master && h.Term == s.Lease.Term && h.AtVIPs) || s.hasStarted()
}

// placeVIPs lets the units' jobs go on once the VIPs are bound for a start, or removed for a stop.
func (d *decision) placeVIPs() {
	if !d.Hook.AtVIPs {
		return
	}
	if d.Hook.Role != Master {
		d.unbind()
		if !d.silenced() {
			return
		}
	} else if d.serves() && d.mayStartUnits() {
		d.markServing()
	} else {
		return
	}
	d.Hook.proceed()
	d.do(Proceed{})
}

// placedUnits are the [Units] of one hook, which wait for the agent at the place of the VIPs.
type placedUnits struct {
	Units
	place Place
	agent *Agent
	// proceed is how the agent lets the second part begin.
	proceed <-chan struct{}
}

func (u placedUnits) Start(ctx context.Context) error {
	return u.inTwoParts(ctx, u.place.StartBefore, u.Units.Start)
}

func (u placedUnits) Stop(ctx context.Context) error {
	return u.inTwoParts(ctx, u.place.StopAfter, u.Units.Stop)
}

// inTwoParts runs first, waits until the agent has dealt with the VIPs, and runs second.
func (u placedUnits) inTwoParts(ctx context.Context, first, second func(context.Context) error) error {
	if err := first(ctx); err != nil {
		return err
	}
	u.agent.Report(ReachedVIP{})
	select {
	case <-u.proceed:
		return second(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
