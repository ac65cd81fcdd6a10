package fencer

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file chooses the member that fences for a group's leader. The leader tries its own device first, and then asks
// the other members, because the leader may be the only member that cannot reach the device.
//
// Each attempt begins with a reservation: the cluster's leader then counts the target as gone. Without reservations,
// two groups could each switch off a host that the other needs for its quorum.

// Members is the part of [dirty.Members] that a fence needs.
type Members interface {
	// Peers returns the other hosts, and Scope the group's present state.
	Peers() []dirty.Peer
	Scope() dirty.Scope
	// Reserve announces a fence to the cluster's leader, or fails with [dirty.ErrNeeded].
	Reserve(ctx context.Context, id string, during time.Duration) error
	// FenceFrom has the member id fence with its own device.
	FenceFrom(ctx context.Context, id string, o dirty.Order) error
}

// Evidence tells a fence that other proof has made it unnecessary. [dirty.Access] implements it.
type Evidence interface {
	// CancelOnProof returns a context that ends with [dirty.ErrProved] once the host is no longer on record.
	CancelOnProof(ctx context.Context, id string) (_ context.Context, stop func())
	// IsProvedSinceSurvey asks the cluster's leader the same, and reports false in doubt.
	IsProvedSinceSurvey(ctx context.Context, id string) bool
}

// Local is a group's fence script or agent on this host.
type Local interface {
	// FenceHere checks that the script or agent would reach the right machine, and passes it to [Fencer.Fence].
	FenceHere(context.Context, dirty.Order) error
	// FenceTime returns how long one call of the script or agent may take.
	FenceTime() time.Duration
}

// GroupFencer fences for one group, on the host that leads it. All fields are required.
type GroupFencer struct {
	Members  Members
	Evidence Evidence
	Local    Local
}

// shortenTimeout limits the call that shortens a reservation, for which the start of the service waits.
const shortenTimeout = 250 * time.Millisecond

// Fence fences a host by any member, and fails with [dirty.ErrNeeded] if the quorum needs that host. Once there is
// other proof, Fence gives up with [dirty.ErrProved]: a dead device would hold up the service, and a late call could
// hit the repaired host.
func (g GroupFencer) Fence(ctx context.Context, o dirty.Order) error {
	defer g.shortenReservation(ctx, o.Host.ID)
	fencing, stop := g.Evidence.CancelOnProof(ctx, o.Host.ID)
	defer stop()
	o.IsNeeded = func(ctx context.Context) bool { return !g.Evidence.IsProvedSinceSurvey(ctx, o.Host.ID) }
	err := g.fenceByAny(fencing, o)
	if err != nil && errors.Is(context.Cause(fencing), dirty.ErrProved) {
		return dirty.ErrProved
	}
	return err
}

// fenceByAny tries this host, and then each of the others. If all fail, the result is this host's error.
func (g GroupFencer) fenceByAny(ctx context.Context, o dirty.Order) error {
	peers := g.Members.Peers()
	if _, err := g.reserve(ctx, o.Host.ID); err != nil {
		return err
	}
	own := g.Local.FenceHere(ctx, o)
	if own == nil || dirty.IsVoid(own) {
		return own
	}
	// The others probably have the same wrong target in their files, and would switch off an innocent machine.
	o.Tested = errors.Is(own, dirty.ErrWrongDevice)
	for _, p := range peers {
		canFence := p.ID != o.Host.ID && p.Candidate && p.Heard
		if !canFence || ctx.Err() != nil {
			continue
		}
		// The last reservation covered only one attempt, and the quorum may have changed since.
		limit, err := g.reserve(ctx, o.Host.ID)
		if err != nil {
			return errors.Join(own, err)
		}
		if g.fenceFrom(ctx, p.ID, o, limit) == nil {
			return nil
		}
	}
	return own
}

// reserve announces one attempt to fence a host, and returns how long that attempt may take.
func (g GroupFencer) reserve(ctx context.Context, id string) (time.Duration, error) {
	limit := g.Local.FenceTime() + time.Second + 2*g.Members.Scope().Detect
	return limit, g.Members.Reserve(ctx, id, limit)
}

func (g GroupFencer) fenceFrom(ctx context.Context, id string, o dirty.Order, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return g.Members.FenceFrom(ctx, id, o)
}

// shortenReservation lets a reservation end after detect. The reservation must not end at once: for that long, the last
// acknowledgement of the fenced host still makes that host look like a part of the quorum.
func (g GroupFencer) shortenReservation(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, shortenTimeout)
	defer cancel()
	_ = g.Members.Reserve(ctx, id, g.Members.Scope().Detect) // or else the reservation expires
}
