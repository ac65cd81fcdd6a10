package agent

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
)

// driftCheckInterval is the interval of drift checks when the kernel reports no change.
// The kernel should report every change, so this is only a safety net.
const driftCheckInterval = 30 * time.Second

// driftResult is the result of a drift check, as events in processing order.
type driftResult struct {
	bindGeneration int // value of [Agent.bindGeneration] when the check started
	events         []Event
}

// startDriftCheck starts a drift check, which compares the kernel's state with the
// agent's, unless one is running. The check runs in the background: the kernel
// may take seconds to answer while another program changes interfaces, and the
// loop must be free to act on a newly gained lease.
func (a *Agent) startDriftCheck() {
	if a.driftDone != nil {
		return
	}
	looking := make(chan driftResult, 1)
	// The state and the generation are read before the check begins, so that a bind or an unbind during the check makes
	// its result stale.
	s := a.State()
	placed := a.bindGeneration
	a.driftDone = looking
	a.lastDriftCheck = time.Now()
	a.background.Go(func() { looking <- driftResult{placed, a.inspect(s)} })
}

// tick does the once-a-second work. If a drift check is needed, the [Tick] is deferred until the check ends, because
// renewing the VIPs would hide that another program removed one. If the check takes more than a second, the next tick
// does not wait for the check, or the VIPs could expire.
func (a *Agent) tick(ctx context.Context, changed bool) {
	hindered := a.State().Addresses.Obstacle != "" // the kernel does not report every obstacle that clears
	wanted := changed || hindered || time.Since(a.lastDriftCheck) >= driftCheckInterval
	if a.tickDeferred || (a.driftDone == nil && !wanted) {
		a.process(ctx, Tick{})
	}
	a.tickDeferred = a.driftDone != nil || wanted
	if a.tickDeferred {
		a.startDriftCheck()
	}
}

// tryReceive receives from tokens without blocking and reports whether it got a
// value.
func tryReceive(tokens <-chan struct{}) bool {
	select {
	case <-tokens:
		return true
	default:
		return false
	}
}

// finishDriftCheck processes the result of a drift check, then any deferred tick. If the
// VIPs were bound or removed meanwhile, the result is stale and a new check
// starts.
func (a *Agent) finishDriftCheck(ctx context.Context, v driftResult) {
	a.driftDone = nil
	if v.bindGeneration != a.bindGeneration {
		a.startDriftCheck()
		return
	}
	for _, e := range v.events {
		a.process(ctx, e)
	}
	if a.tickDeferred {
		a.tickDeferred = false
		a.process(ctx, Tick{})
	}
}

// inspect compares the gate, interfaces and VIPs in the kernel with s.
func (a *Agent) inspect(s State) []Event {
	// Each event gets a step of its own, and [Drifted] comes last because its step depends on the others: a missing VIP
	// must not be bound again behind a broken gate, and one that has gone with its interface is no interference.
	var events []Event
	if s.Gate.Armed {
		if err := a.cfg.Kernel.Check(); err != nil {
			events = append(events, GateChecked{Err: hint.Text(err)})
		}
	}
	obstacle := a.cfg.Kernel.Bindable()
	events = append(events, Bindable{Err: hint.Text(obstacle), Tolerate: tolerance(obstacle), OfRoutes: isOfRoutes(obstacle), IsWait: isWait(obstacle)})
	bound, err := a.cfg.Kernel.Bound()
	if err != nil {
		a.cfg.Log.Warn("cannot read the VIPs", zap.String("error", hint.Text(err)))
	}
	return append(events, Drifted{Missing: err == nil && !bound, Strays: a.strays(s)})
}

// strays lists the VIPs that are present although the agent has bound none.
func (a *Agent) strays(s State) []string {
	if s.Addresses.Bound {
		return nil
	}
	found, err := a.cfg.Kernel.Present()
	if err != nil {
		a.cfg.Log.Warn("cannot list the VIPs", zap.String("error", hint.Text(err)))
	}
	return found
}

// callWithWatchdog runs a kernel call and feeds the watchdog until the call ends. If ctx is done first,
// callWithWatchdog returns nil and leaves the call running.
//
// A serving holder feeds the watchdog because being killed would cost it the
// lease. A holder that is not serving yet does not, because another host may be
// able to serve.
func (a *Agent) callWithWatchdog(ctx context.Context, call func() Event) Event {
	answer := make(chan Event, 1)
	go func() { answer <- call() }()
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case e := <-answer:
			return e
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			if s := a.State(); !s.Lease.Held || s.Addresses.Complete {
				a.cfg.Alive()
			}
		}
	}
}
