package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/event"
	"github.com/vipd/vipd/internal/ocf"
)

// Manager starts and stops the units of one group, one job at a time. It starts a unit only within
// [Manager.Start] and [Manager.Supervise], so the caller decides when units may run. Its methods are safe
// for concurrent use.
type Manager struct {
	host      Systemd
	resources *ocf.Set
	log       *zap.Logger
	turn      chan struct{} // semaphore: held during a series of jobs

	mu      sync.Mutex
	units   []*unit // in the order of their start
	removed []*unit // no longer listed, and yet to be stopped
	standby bool    // the units must not run
	placed  bool    // Start, Stop or Allow has been called
	closed  bool
	next    chan struct{} // closed at the next change
}

// unit is a listed unit. Manager.mu guards its fields.
type unit struct {
	Service
	instance   *ocf.Instance // nil unless it is an OCF resource; never changed
	follower   *Follower     // replaced after each job, so that it knows no earlier state; nil until Run needs one
	started    bool          // its start was tried, and no stop since
	resumed    Phase         // as the previous process has left it, until it is followed
	job        Job           // the running or the last one
	stray      time.Time     // when it was last found running on this standby
	disturbed  time.Time     // when it was last seen not to be up
	restarting bool          // at the last change of its verdict
	restarts   bool          // it is among the removed only to be stopped before its next start
	failures   int           // of the stop, in a row
}

// Job is a start or a stop of a unit.
type Job struct {
	Unit    string
	Start   bool
	Began   time.Time
	Running bool
	Took    time.Duration
	Err     error // made from a [diag.Diagnostic]
}

func (j Job) String() string {
	if j.Start {
		return "start " + j.Unit
	}
	return "stop " + j.Unit
}

// NewManager returns the manager of the units in list. Call [Manager.Run] next.
func NewManager(host Systemd, resources *ocf.Set, list []Service, log *zap.Logger) *Manager {
	m := &Manager{host: host, resources: resources, log: log, turn: make(chan struct{}, 1), next: make(chan struct{})}
	for _, left := range resources.Resources() {
		m.removed = append(m.removed, m.newUnit(Of(left)))
	}
	m.Set(list, nil)
	return m
}

// Set replaces the list. The units that it lacks will be stopped, unless they are in elsewhere, the list
// of another manager. Set does not block, and has no effect on systemd before [Manager.Wake] or a job.
func (m *Manager) Set(list, elsewhere []Service) {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.keepResources()
	cut := m.firstRedefined(list)
	before, restarted := slices.Concat(m.removed, m.units[:cut]), m.units[cut:]
	m.units = nil
	for _, s := range list {
		u := m.newUnit(s)
		if i := slices.IndexFunc(before, func(u *unit) bool { return u.same(s) && !u.restarts }); i >= 0 {
			u = before[i]
			before = slices.Delete(before, i, i+1)
		}
		if u.Service != s && u.follower != nil {
			u.follower.setTimeouts(s)
		}
		u.Service, m.units = s, append(m.units, u)
	}
	for _, u := range restarted {
		u.restarts = true
	}
	m.removed = slices.DeleteFunc(append(before, restarted...), func(u *unit) bool {
		moved := slices.ContainsFunc(elsewhere, u.same)
		if moved {
			u.unfollow()
		}
		return moved
	})
}

// Wake makes the manager and its observers look at the units again.
func (m *Manager) Wake() {
	m.mu.Lock()
	defer m.mu.Unlock()
	close(m.next)
	m.next = make(chan struct{})
}

// Changed returns a channel that is closed at the next change of a unit.
func (m *Manager) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.next
}

// Start starts the units in order, or adopts those that run. It ends at the first failure.
func (m *Manager) Start(ctx context.Context) error {
	m.Allow()
	began := time.Now()
	err := m.inTurn(ctx, func() error { return m.startEach(ctx, every) })
	if err == nil && m.has(every) {
		event.UnitsStarted.Debug(m.log, zap.Duration("took", time.Since(began)))
	}
	return err
}

func every(*unit) bool { return true }

// Stop stops the units in reverse order, all of them even if one fails, and keeps them stopped.
func (m *Manager) Stop(ctx context.Context) error {
	return m.inTurn(ctx, func() (err error) {
		m.mu.Lock()
		units, first, began := slices.Clone(m.units), !m.placed, time.Now()
		m.placed = true
		m.mu.Unlock()
		defer func() {
			m.mu.Lock()
			m.standby = ctx.Err() == nil // otherwise a job may still run, which Run would overtake
			m.mu.Unlock()
			m.Wake()
		}()
		err = m.stopRemoved(ctx)
		for _, u := range slices.Backward(units) {
			if first && m.verdictOf(ctx, u).State.Running() {
				m.logStray(u)
			}
			err = errors.Join(err, m.runJob(ctx, u, false))
		}
		if err == nil && len(units) > 0 {
			event.UnitsStopped.Debug(m.log, zap.Duration("took", time.Since(began)))
		}
		return err
	})
}

// Allow lets others start the units until the next [Manager.Stop].
func (m *Manager) Allow() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.standby, m.placed = false, true
	for _, u := range m.units {
		u.stray = time.Time{}
	}
}

// Supervise starts the units that a reload adds, and those that a package upgrade has left stopped, until
// ctx is done. A unit that fails to start then fails its [Manager.Check]. It returns true, and earlier, if
// the host shuts down and takes a unit with it.
// Before it starts an OCF resource, it calls await, which may block and forbid that.
func (m *Manager) Supervise(ctx context.Context, await func(context.Context) error) (shutdown bool) {
	for ctx.Err() == nil {
		changed := m.Changed()
		if m.has(func(u *unit) bool { return u.verdict().Phase == Shutdown }) {
			return true
		}
		if m.has((*unit).isDue) && (!m.has(func(u *unit) bool { return u.isDue() && u.OCF != nil }) || await(ctx) == nil) {
			_ = m.inTurn(ctx, func() error { return m.startEach(ctx, (*unit).isDue) }) // logged, and the check fails
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

// startEach starts the units for which due is true, after those that a reload has removed have made room.
func (m *Manager) startEach(ctx context.Context, due func(*unit) bool) error {
	_ = m.stopRemoved(ctx) // it stays a diagnostic, and is no reason to serve nothing
	m.mu.Lock()
	units := slices.Clone(m.units)
	m.mu.Unlock()
	for _, u := range units {
		m.mu.Lock()
		starts, failed := due(u), u.job.Start && u.job.Err != nil && u.verdict().Phase != Up
		m.mu.Unlock()
		switch {
		case starts:
			if err := m.runJob(ctx, u, true); err != nil {
				return err
			}
		case failed:
			return nil // the later units need it
		}
	}
	return nil
}

func (m *Manager) stopRemoved(ctx context.Context) (failures error) {
	m.mu.Lock()
	removed := slices.Clone(m.removed)
	m.mu.Unlock()
	for _, u := range slices.Backward(removed) {
		err := m.runJob(ctx, u, false)
		failures = errors.Join(failures, err)
		m.mu.Lock()
		if i := slices.Index(m.removed, u); i >= 0 && err == nil {
			m.removed = slices.Delete(m.removed, i, i+1)
			m.keepResources()
			u.unfollow()
		}
		m.mu.Unlock()
	}
	return failures
}

// inTurn calls f once no other series of jobs runs.
func (m *Manager) inTurn(ctx context.Context, f func() error) error {
	select {
	case m.turn <- struct{}{}:
	default:
		select {
		case m.turn <- struct{}{}:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	defer func() { <-m.turn }()
	return f()
}

// runJob runs one job. The caller has the turn.
func (m *Manager) runJob(ctx context.Context, u *unit, start bool) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	before := m.verdictOf(ctx, u).State
	m.mu.Lock()
	s := u.Service
	u.job = Job{Unit: s.Unit, Start: start, Began: time.Now(), Running: true}
	u.started = false
	m.mu.Unlock()
	err := execute(ctx, m.hostOf(u), s, start)
	m.mu.Lock()
	u.job.Running, u.job.Took, u.started = false, time.Since(u.job.Began), start && ctx.Err() == nil
	if ctx.Err() == nil {
		u.job.Err = err
	}
	if u.failures++; err == nil || start {
		u.failures = 0
	}
	u.unfollow()
	u.disturbed = time.Now()
	job, repeated := u.job, u.failures > 1
	m.mu.Unlock()
	if ctx.Err() == nil && !repeated {
		m.logJob(job, before.Running(), before.Stopped())
	}
	m.verdictOf(ctx, u)
	m.Wake()
	return err
}

// execute has a job run within its timeout.
func execute(ctx context.Context, host Systemd, s Service, start bool) error {
	do, timeout, key, failed := host.Stop, s.StopTimeout, "stop_timeout", diag.StopFailed
	if start {
		do, timeout, key, failed = host.Start, s.StartTimeout, "start_timeout", diag.StartFailed
	}
	if s.OCF == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, timeout, fmt.Errorf("its %s of %v has expired", key, timeout))
		defer cancel()
	}
	if err := do(ctx, s.Unit); err != nil {
		return failed(s.Unit, err.Error(), hint.Of(err)).Err()
	}
	return nil
}

func (m *Manager) logJob(j Job, ran, rested bool) {
	fields := []zap.Field{zap.String("unit", j.Unit), zap.Duration("took", j.Took)}
	d, failed := diag.Of(j.Err)
	switch {
	case failed:
		event.UnitFailed.Error(m.log, append(fields, zap.String("code", string(d.Code)), zap.String("error", d.String()))...)
	case j.Start && ran:
		m.log.Info("unit adopted", fields[0])
	case j.Start:
		event.UnitStarted.Info(m.log, fields...)
	case !rested:
		event.UnitStopped.Info(m.log, fields...)
	}
}

// has reports whether f is true for a listed unit.
func (m *Manager) has(f func(*unit) bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.units, f)
}

// verdictOf returns the verdict of u, for which it waits up to a second if u was not followed.
func (m *Manager) verdictOf(ctx context.Context, u *unit) Verdict {
	m.mu.Lock()
	f := m.follow(ctx, u)
	m.mu.Unlock()
	if f == nil {
		return Verdict{}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return f.Await(ctx)
}

// follow returns the follower of u, or nil if nobody would close one. The caller holds m.mu.
func (m *Manager) follow(ctx context.Context, u *unit) *Follower {
	if u.follower == nil && !m.closed && (slices.Contains(m.units, u) || slices.Contains(m.removed, u)) {
		u.follower, u.resumed = followFrom(context.WithoutCancel(ctx), m.hostOf(u), u.Service, u.resumed, func() { m.noteChange(u) }), Unknown
	}
	return u.follower
}

func (m *Manager) noteChange(u *unit) {
	m.mu.Lock()
	v := u.verdict()
	restarts := u.started && v.Phase == Restarting && !u.restarting
	if u.restarting || v.Phase != Up {
		u.disturbed = time.Now()
	}
	u.restarting = v.Phase == Restarting
	name := u.Unit
	m.mu.Unlock()
	if restarts {
		event.UnitRestarting.Info(m.log, zap.String("unit", name), zap.String("reason", v.Reason))
	}
	m.Wake()
}

// unfollow ends the follower of u. It does not wait, because the follower may be waiting for Manager.mu.
func (u *unit) unfollow() {
	if u.follower != nil {
		u.follower.cancel()
		u.follower = nil
	}
}

func (u *unit) verdict() Verdict {
	if u.follower == nil {
		return Verdict{}
	}
	return u.follower.Verdict()
}

// isDue reports whether a holder has yet to start u.
func (u *unit) isDue() bool { return !u.started || u.verdict().Phase == Abandoned }
