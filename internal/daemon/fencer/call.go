package fencer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// This file makes one fence from this host. It has three steps:
//
// First the fence waits for any other call for the same target, so that several groups share one run of the agent. Then
// the fence announces a request, so that the target starts nothing and other members do not call the device too. Last,
// the fence calls the device, and turns the result into a proof or into a request that stays open.
//
// Each step can take long, so whether the fence is still due is checked again just before the call.

const (
	// briefTimeout limits a write that a fence can do without.
	briefTimeout = time.Second
	pollInterval = 100 * time.Millisecond
)

// call is one run of an agent, for which the other groups wait.
type call struct {
	// key is the [Device.Key] of the call.
	key  string
	done chan struct{}
	err  error // set before done is closed
}

// Fence fences a host. It returns [dirty.ErrProved] if another group or member has done so meanwhile, and
// [dirty.ErrNotDue] if the caller must decide again.
func (f *Fencer) Fence(ctx context.Context, device Device, o dirty.Order) error {
	// The pair's state is taken before the wait for another call. A peer that returns during the wait voids the fence.
	decided := f.Pair()
	own := &call{key: device.Key, done: make(chan struct{})}
	if err := f.enter(ctx, own, o.Host); err != nil {
		return err
	}
	err := f.fenceAlone(ctx, decided, device, o)
	// A cancelled call says nothing about the device, so the groups that wait make their own.
	if ctx.Err() == nil {
		own.err = err
	}
	// The groups that wait read the result as soon as they are woken, so the call ends only now.
	f.leave(own, o.Host)
	return err
}

// enter waits until no other agent of this host runs for the target. The same call is not repeated after its failure.
func (f *Fencer) enter(ctx context.Context, own *call, host dirty.Identity) error {
	for {
		other, err := f.tryEnter(own, host)
		if other == nil {
			return err
		}
		select {
		case <-other.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if other.key == own.key && other.err != nil {
			return other.err
		}
	}
}

// tryEnter registers own, or returns the call that it has to wait for.
func (f *Fencer) tryEnter(own *call, host dirty.Identity) (other *call, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.target(host)
	switch {
	case f.postponed:
		return nil, dirty.ErrNotDue
	case own.key == "": // each group's hook may fence something else
	case t.call != nil:
		return t.call, nil
	default:
		t.call = own
	}
	f.calls++
	return nil, nil
}

// leave ends a call that [Fencer.enter] has admitted, and wakes those that wait for it.
func (f *Fencer) leave(own *call, host dirty.Identity) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.target(host); t.call == own {
		t.call = nil
	}
	f.calls--
	close(own.done)
}

// fenceAlone announces a request, and makes it unless another member is ahead. For decided, see [Fencer.checkDue].
func (f *Fencer) fenceAlone(ctx context.Context, decided pair.Status, device Device, o dirty.Order) error {
	for {
		if err := f.checkDue(ctx, decided, o.Host); err != nil {
			return err
		}
		// The request is announced before the others are read. Of two members that do so, the later in the log sees the
		// earlier.
		id, others := f.announce(ctx, device, o.Host)
		ahead := slices.IndexFunc(others, func(r request) bool { return r.Host == o.Host.ID && r.CutsPower && !r.Ended })
		// The member that is ahead is only waited for while it answers. A member that fences for the leader, and so has
		// no IsNeeded, does not wait at all.
		if ahead < 0 || o.IsNeeded == nil || !f.answers(ctx, others[ahead].by) {
			return f.request(ctx, decided, id, device, o)
		}
		// The own request is withdrawn before the wait, so that no third member waits for a call that is not being
		// made.
		f.withdraw(id)
		f.awaitEnd(ctx, others[ahead])
	}
}

// checkDue returns nil if the host is to be fenced now, and otherwise why not. decided is this host's view of its pair
// when the fence was asked for.
func (f *Fencer) checkDue(ctx context.Context, decided pair.Status, host dirty.Identity) error {
	// isDue cannot tell this: a peer that is in contact is due if it has failed to stop.
	hasReturned := f.isApart(decided, host.ID) && !f.isSilentSince(decided)
	switch {
	case f.Records.IsOff(host.ID):
		return dirty.ErrProved
	case hasReturned, !f.isDue(host.ID, 0, 0):
		return dirty.ErrNotDue
	}
	return context.Cause(ctx)
}

// answers reports whether a member responds within [briefTimeout].
func (f *Fencer) answers(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, briefTimeout)
	defer cancel()
	return f.Responds(ctx, id)
}

// awaitEnd waits while another member's agent runs, and that member answers.
func (f *Fencer) awaitEnd(ctx context.Context, other request) {
	answered := time.Now()
	for wait.Sleep(ctx, pollInterval) {
		if !slices.ContainsFunc(f.open(), func(r request) bool { return r.ID == other.ID && !r.Ended }) {
			return
		}
		if time.Since(answered) < briefTimeout {
			continue
		}
		if !f.answers(ctx, other.by) {
			return
		}
		answered = time.Now()
	}
}

// request calls the device for an announced request, and keeps the request open if the device may still act on it.
func (f *Fencer) request(ctx context.Context, decided pair.Status, id string, device Device, o dirty.Order) error {
	err := dirty.ErrProved
	if o.IsNeeded == nil || o.IsNeeded(ctx) {
		err = f.checkDue(ctx, decided, o.Host) // the announcement took time
	}
	if err != nil {
		f.withdraw(id)
		return err
	}
	// The state is taken before the call: the result proves nothing about what the host does after it has booted again.
	before := f.expect(o.Host)
	interrupted, err := f.callDevice(ctx, before.pair, device, o)
	if err == nil {
		f.prove(ctx, before, device, "was switched off")
	} else if !interrupted {
		f.noteResult(o.Host, before.pair.Contact, false, err)
	}
	// A success is passed on as proof before the request is closed, so that a member which waits for the request finds
	// the proof, and does not fence again.
	if interrupted || fence.MayStillAct(err) {
		f.keepOpen(id, device.Horizon)
	} else {
		f.withdraw(id)
	}
	return err
}

// callDevice ends the agent when a silent peer returns or is confirmed, since the agent may not have reached the device
// yet.
func (f *Fencer) callDevice(ctx context.Context, before pair.Status, device Device, o dirty.Order) (interrupted bool, _ error) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if f.isApart(before, o.Host.ID) {
		watching.Go(func() { cancel(f.awaitNeedless(ctx, before)) })
	}
	err := device.Off(ctx, o)
	if err != nil && ctx.Err() != nil {
		return true, errors.Join(context.Cause(ctx), err)
	}
	return false, err
}

// awaitNeedless returns an error once the peer is in contact again or known to be off, and nil when ctx ends.
func (f *Fencer) awaitNeedless(ctx context.Context, before pair.Status) error {
	for wait.Sleep(ctx, pollInterval) {
		if !f.isSilentSince(before) {
			return dirty.ErrNotDue
		}
		if f.Records.IsOff(before.Peer.ID) {
			return dirty.ErrProved
		}
	}
	return nil
}
