package services

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/overtime"
)

// This file runs a single start or stop, called a job, and serializes the jobs of a manager: a series of them holds the
// turn, a semaphore.
//
// A start is not cancelled together with its caller. Whatever the start has begun could then come up after the
// following stop, on a host that has reported itself as clean. So the start runs to its end with the turn, and the stop
// waits for the turn. The end of the caller only ends the start's overtime.

// Job is a start or a stop of a unit.
type Job struct {
	Unit string
	// Start is false for a stop.
	Start   bool
	Began   time.Time
	Running bool
	// Took is set once the job is no longer Running.
	Took time.Duration
	Err  error // made from a [diag.Diagnostic]
}

func (j Job) String() string {
	if j.Start {
		return "start " + j.Unit
	}
	return "stop " + j.Unit
}

// inTurn calls f once no other series of jobs runs.
func (m *Manager) inTurn(ctx context.Context, f func() error) error {
	if err := m.takeTurn(ctx); err != nil {
		return err
	}
	defer func() { <-m.turn }()
	return f()
}

// detached is like inTurn, but does not wait for f once ctx is done.
func (m *Manager) detached(ctx context.Context, f func() error) error {
	if err := m.takeTurn(ctx); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() {
		err := f()
		// The turn is returned before the result, so that the caller's next series of jobs finds the turn free.
		<-m.turn
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// takeTurn blocks until the caller has the turn. A free turn is taken even if ctx is done.
func (m *Manager) takeTurn(ctx context.Context) error {
	select {
	case m.turn <- struct{}{}:
		return nil
	default:
	}
	select {
	case m.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// runJob runs one job. The caller has the turn.
func (m *Manager) runJob(ctx context.Context, u *unit, start bool) error {
	// The state is read before the job, which changes it. That read may wait, so ctx is checked afterwards: a start
	// that has begun cannot be cancelled.
	before := m.verdictOf(ctx, u).State
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	m.mu.Lock()
	s := u.Service
	// The permit is checked, and the unit marked as possibly running, in one step under the lock. A caller that
	// withdraws the permit and then reads the items therefore sees each start that has been admitted.
	if err := m.admit(u, start); err != nil || u.confirmed {
		m.mu.Unlock()
		return err
	}
	u.job = Job{Unit: s.Unit, Start: start, Began: time.Now(), Running: true}
	u.started = false
	if u.state == dirty.Stopped {
		u.state = dirty.Unknown
	}
	if start && !m.closed { // what a killed start has begun could come up after the stop
		var abort context.CancelFunc
		ctx, abort = context.WithCancel(overtime.Detach(ctx))
		defer abort()
		m.abort = abort
	}
	item := u.item
	do := func(ctx context.Context) error { return m.stopItem(ctx, u, item) }
	if start {
		do = item.Start
	}
	// A start makes systemd forget how the last stop has ended, so a failure is remembered here.
	if start && m.isStrict() {
		u.erased = u.failedStop(before)
	}
	erased := u.failedStop(before)
	m.signal()
	m.mu.Unlock()
	var killed bool
	var err error
	// A frozen process cannot act on the stop, which would last until the unit's timeout. So the kill comes first.
	if !start {
		killed, err = m.killIfFrozen(ctx, u)
	}
	if err == nil {
		err = do(ctx)
	}
	if err == nil && !start && erased != before.FailedStop {
		err = hint.New(erased.why, erased.remedy)
	}
	job, repeated, err := m.endJob(ctx, u, killed, err)
	if ctx.Err() == nil && !repeated {
		m.logJob(job, before.runs(), before.isInactive())
	}
	// The new follower gets its first verdict before the observers are woken to read it.
	m.verdictOf(ctx, u)
	m.Wake()
	return err
}

// endJob records the result of a unit's job. It returns the job, whether it is a stop that has failed again, and the
// error for the caller.
func (m *Manager) endJob(ctx context.Context, u *unit, killed bool, err error) (_ Job, repeated bool, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	start := u.job.Start
	u.freeze = freeze{}
	if killed {
		m.noteKill(u.job.Unit)
	}
	u.job.Running = false
	u.job.Took = time.Since(u.job.Began)
	u.started = start && ctx.Err() == nil
	if u.confirmed {
		err = nil
	}
	if ctx.Err() == nil {
		// A cancelled job says nothing about the unit, and above all proves no stop.
		u.noteResult(start, err)
	}
	err = u.job.describe(err)
	if ctx.Err() == nil {
		u.job.Err = err
	}
	u.failures++
	if err == nil || start {
		u.failures = 0
	}
	// A new follower judges the unit from here on, so that the state from before the job is not taken for a crash.
	u.unfollow()
	u.disturbed = time.Now()
	u.heldUp = false
	return u.job, u.failures > 1, err
}

// admit returns why u must not be started. Otherwise u may run from now on. The caller holds m.mu.
func (m *Manager) admit(u *unit, start bool) error {
	switch {
	case !start:
	case len(m.removed) > 0 || !slices.Contains(m.units, u):
		return errReloaded
	case m.restricted && !slices.Contains(m.permitted, u.Unit):
		return fmt.Errorf("%s: %w", u.Unit, ErrNotPermitted)
	default:
		u.state = dirty.MayRun
		u.confirmed = false
	}
	return nil
}

// describe turns the error of j into a diagnostic.
func (j Job) describe(err error) error {
	switch {
	case err == nil:
		return nil
	case j.Start:
		return diag.StartFailed(j.Unit, err.Error(), hint.Of(err)).Err()
	}
	return diag.StopFailed(j.Unit, err.Error(), hint.Of(err)).Err()
}

// logJob logs the result of a job. ran and wasInactive describe the unit before it, so that a job without an effect is
// not logged as a start or a stop.
func (m *Manager) logJob(j Job, ran, wasInactive bool) {
	fields := []zap.Field{zap.String("unit", j.Unit), zap.Duration("took", j.Took)}
	d, failed := diag.Of(j.Err)
	switch {
	case failed:
		events.UnitFailed.Error(m.log, append(fields, zap.String("code", string(d.Code)), zap.String("error", d.String()))...)
	case j.Start && ran:
		m.log.Info("unit adopted", fields[0])
	case j.Start:
		events.UnitStarted.Info(m.log, fields...)
	case !wasInactive:
		events.UnitStopped.Info(m.log, fields...)
	}
}
