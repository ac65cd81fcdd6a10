package agent

import (
	"context"
	"errors"
	"reflect"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
)

// Record is the cluster's record of the dirty hosts, and this host's sources for it. Only Survey and Flush may block.
type Record interface {
	// Observe returns what is known about this host and, with others, about the rest.
	Observe(others bool) Observed
	Report(SetRun)
	ConfirmUnits()
	// Survey writes the last report to the log, and then returns the other hosts and the unreleased holders that may be
	// dirty.
	Survey(ctx context.Context, unreleased []dirty.Identity) ([]dirty.Suspect, error)
	// Fenced takes the proof for a host of the last survey.
	Fenced(id string)
	// Flush waits, for a limited time, until the next holder would know the last report.
	Flush(ctx context.Context)
}

// observe returns an [Observed] if anything has changed, or nil. Only a holder that fences looks at the other hosts, once
// in a tick.
func (a *Agent) observe(tick bool) Event {
	s := a.State()
	e := a.cfg.Record.Observe(tick && s.Policy.Fence && s.Lease.Held)
	if !tick {
		e.Suspects = a.observed.Suspects
	}
	if reflect.DeepEqual(e, a.observed) && !(tick && (e.Inherited || e.Recovered)) {
		return nil
	}
	a.observed = e
	return e
}

// claimTerm asks which hosts are dirty.
func (a *Agent) claimTerm(ctx context.Context, x Claim) Claimed {
	var unreleased []dirty.Identity
	// This host is recorded as the holder before the survey. Only that record puts an unreleased predecessor on the
	// list that the survey needs.
	if a.State().Policy.Fence {
		c, err := a.cfg.Holders.Claim(ctx)
		if err != nil {
			return Claimed{Term: x.Term, Err: hint.Text(err), CutOff: errors.Is(err, diag.ErrCutOff)}
		}
		for _, m := range c.Unfenced {
			unreleased = append(unreleased, identityOf(m))
		}
	}
	hosts, err := a.cfg.Record.Survey(ctx, unreleased)
	// The term is read last. Lease terms only increase, so an unchanged term means that both answers are for that term.
	if err == nil && a.cfg.Election.Lease().Term != x.Term {
		err = errors.New("the lease has moved to another term")
	}
	return Claimed{Term: x.Term, Dirty: hosts, Err: hint.Text(err), CutOff: errors.Is(err, diag.ErrCutOff)}
}

// runFence fences in the background. A success counts even if the fence was cancelled meanwhile.
func (a *Agent) runFence(ctx context.Context, x RunFence) {
	fencing, cancel := context.WithCancelCause(ctx)
	a.cancelFence = cancel
	a.background.Go(func() {
		defer cancel(nil)
		err := a.cfg.Hooks.Fence(fencing, x.Previous, x.Term, x.Reason)
		void := (err != nil && fencing.Err() != nil) || dirty.IsVoid(err)
		a.Report(Fenced{Term: x.Term, Err: hint.Text(err), Void: void, Needed: errors.Is(err, dirty.ErrNeeded)})
	})
}

// ConfirmStopped takes an operator's word that what has failed to stop on this host does not run.
func (a *Agent) ConfirmStopped(ctx context.Context) error {
	request := int(a.requests.Add(1))
	return a.submit(ctx, request, StopConfirmed{request}).Err
}
