package agent

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/hint"
)

// Restart is the time after `vipd restart` in which this host carries its service into the next term. If the lease
// expires before that, the service waits as in a [Grace] period.
type Restart struct {
	Term  uint64    `json:"Term"`  // of the previous process's lease; 0 if no restart is in progress
	Until time.Time `json:"Until"` // when the service stops waiting
}

// InProgress reports whether this host carries its service over a restart.
func (r Restart) InProgress() bool { return r.Term != 0 }

// carriesOver reports whether the service continues as it is, healthy or not.
func (s State) carriesOver() bool { return s.Restart.InProgress() && s.fitness() != lease.Unable }

// noteRaisedTerm carries the service into a raised term as it does after a restart.
func (d *decision) noteRaisedTerm(was Lease) {
	if was.Held && d.Lease.Held && d.Lease.RaisedFrom == was.Term {
		d.Restart.Term = was.Term
	}
}

// updateRestart ends the restart once its outcome is known. The lease of the new term may at first be only the rest of
// the inherited one, so that takes a tick.
func (d *decision) updateRestart() {
	l := d.Lease
	kept := l.Held && l.Term > d.Restart.Term && !l.Ending && d.retry
	lost := !l.Held && !d.inGrace()
	if kept || lost {
		d.Restart = Restart{}
	}
}

// Busy returns what is in progress that a restart would interrupt; "" if nothing is.
func (s State) Busy() string {
	switch {
	case s.Orders.Stopping:
		return "it is stopping"
	case s.Move.Stage != Staying, s.Search.Request != nil, s.Warmup.Request != 0, !s.Warmup.Until.IsZero(), s.Preemption.Asking:
		return "a switchover is in progress"
	case s.Fencing.Running, s.Fencing.Claiming, s.Release.Running, s.cleared() && len(s.Fencing.Unfenced) > 0:
		return "it is fencing the previous holder"
	case s.Hook.Running:
		return "its " + string(s.Hook.Role) + " hook or its units' jobs are running"
	case s.Service.Restarting:
		return "it is restarting the service"
	case s.inGrace(), s.Lease.Ending, s.Restart.InProgress() && s.Lease.Term == s.Restart.Term:
		return "it is regaining its lease"
	}
	return ""
}

// Resumed returns the state in which the agent of a new process continues from s, the result of [Agent.Suspend].
// A holder's service waits for the lease until the given time.
func (s State) Resumed(until time.Time) State {
	next := State{
		Lease: s.Lease, Health: s.Health, Gate: s.Gate, Addresses: s.Addresses, Network: s.Network, Interference: s.Interference, Hook: s.Hook, Service: s.Service,
		Backoff: s.Backoff, Risks: s.Risks, Fencing: s.Fencing, Release: s.Release, Told: s.Told,
		Connections: s.Connections, Run: Run{Service: s.Run.Service, Failure: s.Run.Failure, Verified: s.Run.Verified},
	}
	next.Service.endChecks()
	if s.Lease.Held {
		next.Restart = Restart{Term: s.Lease.Term, Until: until}
	}
	return next
}

// suspension is a call of [Agent.Suspend].
type suspension struct {
	extra  time.Duration
	result chan error
	ended  <-chan struct{}
}

// Suspend stops the agent between two steps until ctx is done, and returns its state. It first extends the
// lifetime of the bound VIPs by extra. It fails if the agent is [State.Busy].
func (a *Agent) Suspend(ctx context.Context, extra time.Duration) (State, error) {
	s := suspension{extra, make(chan error, 1), ctx.Done()}
	select {
	case a.suspensions <- s:
	case <-a.done:
		return State{}, errStopping
	case <-ctx.Done():
		return State{}, context.Cause(ctx)
	}
	select {
	case err := <-s.result:
		return a.State(), err
	case <-ctx.Done():
		return State{}, context.Cause(ctx)
	}
}

func (a *Agent) staySuspended(ctx context.Context, s suspension) {
	a.process(ctx, a.lease())
	state := a.State()
	if busy := state.Busy(); busy != "" {
		s.result <- errors.New(busy)
		return
	}
	if state.Addresses.Complete && a.mayBind() {
		validFor := a.cfg.validity() + s.extra
		_ = a.cfg.Kernel.Bind(validFor) // the next tick tries again, and handles the error
		a.extendExpiry(validFor)
	}
	s.result <- nil
	select {
	case <-s.ended:
	case <-ctx.Done():
	}
}

// begin takes the first steps. After a restart it leaves the VIPs alone, and does not wait for the kernel.
func (a *Agent) begin(ctx context.Context) {
	a.extendExpiry(a.cfg.validity()) // of what a previous run has left
	if r := a.cfg.Resume; r != nil {
		a.extendExpiry(a.cfg.validity() + time.Until(r.Restart.Until))
		a.process(ctx, a.lease())
		return
	}
	// VIPs that an earlier run has left are removed before any step, since this process has no lease for them.
	released := a.perform(ctx, Unbind{})
	a.process(ctx, a.callWithWatchdog(ctx, func() Event { return GateChecked{Err: hint.Text(a.cfg.Kernel.Check())} }))
	a.process(ctx, released)
}
