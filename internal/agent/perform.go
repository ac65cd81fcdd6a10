package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
)

// perform executes one action and returns its result, or nil. Slow actions run
// in the background and report their result later as an event.
func (a *Agent) perform(ctx context.Context, action Action) Event {
	switch x := action.(type) {
	case Bind, ResetConnections, Unbind, Announce, AnnounceAdded, Arm:
		defer a.noteKept(action)
		return a.callWithWatchdog(ctx, func() Event { return a.performKernel(action) })
	case SetCondition:
		a.cfg.Election.SetCondition(x.Condition)
	case StartChecks:
		a.startChecks(ctx, x)
	case StopChecks:
		a.checks.stop()
	case RunHook:
		a.runHook(ctx, x)
	case DropConnections:
		a.background.Go(a.dropConnections)
	case Bequeath:
		a.background.Go(func() { a.bequeath(ctx) })
	case Wait:
		a.background.Go(func() { a.wait(ctx, x) })
	case Reply:
		if x.Request != ownRequest {
			a.replies[x.Request] <- x
			delete(a.replies, x.Request)
		}
	case SetRun:
		a.cfg.Record.Report(x)
	case ConfirmUnits:
		a.cfg.Record.ConfirmUnits()
		return a.observe(false)
	case Proceed:
		close(a.proceed)
	case RecordFenced:
		a.cfg.Record.Fenced(x.Previous.ID)
	case RunFence:
		a.runFence(ctx, x)
	case RunPrepare:
		warming, cancel := context.WithCancelCause(ctx)
		a.cancelPrepare = cancel
		a.background.Go(func() {
			defer cancel(nil)
			a.Report(PrepareDone{Request: x.Request, Err: a.cfg.Hooks.Prepare(warming, x.Reason)})
		})
	case Exit:
	default:
		a.background.Go(func() { a.Report(a.performBlocking(ctx, action)) })
	}
	return nil
}

// performKernel executes an action on the kernel.
func (a *Agent) performKernel(action Action) Event {
	k := a.cfg.Kernel
	switch action.(type) {
	case Bind:
		return a.bind()
	case ResetConnections:
		if err := k.ResetConnections(); err != nil {
			a.cfg.Log.Warn("cannot reset the connections to the VIPs", zap.String("error", hint.Text(err)))
		}
	case Unbind:
		return Unbound{Err: hint.Text(k.Unbind()), Expired: time.Now().After(*a.expiry.Load())}
	case Announce:
		a.logAnnounceError(k.Announce())
	case AnnounceAdded:
		a.logAnnounceError(k.AnnounceAdded())
	case Arm:
		return GateChecked{Err: hint.Text(k.Arm())}
	}
	return nil
}

// routingError is an error of [Kernel].Bind after which the VIPs are bound, or the same from [Kernel].Bindable.
type routingError interface {
	error
	AddressesBound()
}

func isOfRoutes(err error) bool {
	_, is := errors.AsType[routingError](err)
	return is
}

// waitError is an error of [Kernel].Bindable that ends by itself once the cluster has answered.
type waitError interface {
	error
	AwaitsCluster()
}

func isWait(err error) bool {
	_, is := errors.AsType[waitError](err)
	return is
}

// pendingError is an error of [Config].BeforeBind that is no failure: its answer is not known yet.
type pendingError interface {
	error
	Pending()
}

// bind binds the VIPs. If the lease has ended, it reports that instead. After a [pendingError] it reports nothing, and
// the next step asks again.
func (a *Agent) bind() Event {
	if !a.mayBind() {
		return a.lease()
	}
	var err error
	if a.cfg.BeforeBind != nil {
		// BeforeBind may take long, so the lease is checked again afterwards.
		err = a.cfg.BeforeBind()
		if !a.mayBind() {
			return a.lease()
		}
	}
	if _, pending := errors.AsType[pendingError](err); pending {
		return nil
	}
	k := a.cfg.Kernel
	if err == nil {
		validFor := a.cfg.validity()
		err = k.Bind(validFor)
		// The expiry moves after a failure too, since some of the VIPs may have been bound.
		a.extendExpiry(validFor)
	}
	if err != nil {
		obstacle := k.Bindable()
		return Bound{
			Err: hint.Text(err), OfRoutes: isOfRoutes(err),
			Obstacle: hint.Text(obstacle), ObstacleOfRoutes: isOfRoutes(obstacle), ObstacleIsWait: isWait(obstacle), Tolerate: tolerance(obstacle),
		}
	}
	if a.State().Addresses.Obstacle != "" { // Bind succeeds on an interface without a carrier
		obstacle := k.Bindable()
		return Bound{Obstacle: hint.Text(obstacle), ObstacleOfRoutes: isOfRoutes(obstacle), ObstacleIsWait: isWait(obstacle)}
	}
	return Bound{}
}

// expiryMargin covers the kernel's rounding of a lifetime to seconds, and the delay of its timer.
const expiryMargin = 3 * time.Second

// extendExpiry records that a VIP may just have been bound for validFor.
func (a *Agent) extendExpiry(validFor time.Duration) {
	until := time.Now().Add(validFor + expiryMargin)
	known := a.expiry.Load()
	if known == nil || until.After(*known) {
		a.expiry.Store(&until)
	}
}

func (a *Agent) logAnnounceError(err error) {
	if err != nil {
		a.cfg.Log.Warn("cannot announce the VIPs", zap.String("error", hint.Text(err)))
	}
}

// mayBind rechecks the lease: since the last step it may have expired, or
// another member may have become leader.
func (a *Agent) mayBind() bool {
	s := a.State()
	l := a.cfg.Election.Lease()
	return l.Term == s.Lease.Term && (l.Held || (s.inGrace() && !l.Superseded))
}

// wait sleeps, then reports [Waited], unless ctx is done first.
func (a *Agent) wait(ctx context.Context, x Wait) {
	select {
	case <-time.After(x.For):
		a.Report(Waited{x.ID})
	case <-ctx.Done():
	}
}

// performBlocking executes an action that may block.
func (a *Agent) performBlocking(ctx context.Context, action Action) Event {
	switch x := action.(type) {
	case FindSuccessor:
		return a.findSuccessor(ctx, x)
	case Prepare:
		return a.prepareMove(ctx, x)
	case AwaitProbes:
		a.cfg.AwaitProbes(ctx, x.To)
		return Waited{x.ID}
	case HandOver:
		return HandedOver{Err: a.handOver(ctx, x)}
	case Preempt:
		return Preempted{Err: a.cfg.Mover.Preempt(ctx, x.Reason)}
	case RecordRelease:
		return ReleaseRecorded{Term: x.Term, Err: hint.Text(a.cfg.Holders.Released(x.Term))}
	case Claim:
		return a.claimTerm(ctx, x)
	}
	panic(fmt.Sprintf("nobody carries out %T", action)) // a new action needs a case above
}

// stopScripts cancels a fence that must not go on. It cancels the prepare hook once this
// host has the lease, because the MASTER hook then starts the service. It
// cancels the start of the units once they are not wanted, and ends the overtime of a start that holds something up.
func (a *Agent) stopScripts(s State) {
	if a.endOvertime != nil && !s.allowsOvertime() {
		a.endOvertime()
		a.endOvertime = nil
	}
	if a.cancelStart != nil && !s.mayStartUnits() {
		a.cancelStart()
		a.cancelStart = nil
	}
	if a.cancelFence != nil && !s.mayGoOnFencing() {
		a.cancelFence(errLeaseOver)
		a.cancelFence = nil
	}
	if a.cancelPrepare != nil && s.Lease.Held {
		a.cancelPrepare(errLeaseGained)
		a.cancelPrepare = nil
	}
}
