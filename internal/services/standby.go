package services

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file has the manager's background loop, which keeps the items stopped on a standby. A stray is an item that may
// run there anyway: the boot, a package upgrade or an operator has started it, or its stop has failed. Each stray is
// stopped, again and again if necessary, because the holder runs the same service.

// stopRetryDelay is the pause after a stop in the background has failed or was put off.
const stopRetryDelay = time.Second

// Run follows the units until ctx is done. It stops those that a reload has removed, and those that run
// after [Manager.Stop]. Its end kills a start in flight.
func (m *Manager) Run(ctx context.Context) error {
	defer m.close()
	for ctx.Err() == nil {
		changed := m.woken()
		freed := m.owners.next()
		var retry <-chan time.Time
		if m.needsStop(ctx) && m.inTurn(ctx, func() error { return m.stopStrays(ctx) }) != nil {
			m.noteHoldUp(ctx)
			// A failed stop is itself a change, which would repeat it without a pause.
			changed = nil
			retry = time.After(m.retryDelay())
		}
		select {
		case <-changed:
		case <-freed:
		case <-retry:
		case <-ctx.Done():
		}
	}
	return nil
}

// needsStop follows all units, and reports whether one must be stopped.
func (m *Manager) needsStop(ctx context.Context) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.own()
	for _, u := range m.units {
		m.follow(ctx, u)
	}
	return len(m.removed) > 0 || slices.ContainsFunc(m.units, m.isStray)
}

// isStray reports whether u may run although it must not. The caller holds m.mu.
func (m *Manager) isStray(u *unit) bool {
	return m.standby && u.state == dirty.MayRun && !m.awaitsOwner(u)
}

// stopStrays stops the units that must not run, up to the first failure. It lets a package upgrade finish the start of a unit first,
// because the upgrade would fail with that job.
func (m *Manager) stopStrays(ctx context.Context) error {
	if err := m.stopRemoved(ctx); err != nil {
		return err
	}
	m.mu.Lock()
	units := slices.Clone(m.units)
	m.mu.Unlock()
	for _, u := range slices.Backward(units) {
		m.verdictOf(ctx, u) // a unit that a reload has just added must not be skipped for lack of a state
		m.mu.Lock()
		s := u.verdict().State
		stray := m.isStray(u)
		// Only a unit that somebody else has started is worth a warning.
		known := u.started || u.heldUp || u.failures > 0 || s.isInactive()
		m.mu.Unlock()
		if !stray {
			continue
		}
		if s.Activity == Unseen || s.Stopping || (s.Commanded && m.host.Upgrading()) {
			return nil // the earlier units wait for this one, whose next state is a change
		}
		if !known {
			m.mu.Lock()
			u.stray = time.Now()
			m.mu.Unlock()
			m.logStray(u)
		}
		if err := m.runJob(ctx, u, false); err != nil {
			return err
		}
	}
	return nil
}

// noteHoldUp marks the units that a failed stop leaves running, so that they are not reported as started on a standby.
func (m *Manager) noteHoldUp(ctx context.Context) {
	m.mu.Lock()
	units := slices.Clone(m.units)
	m.mu.Unlock()
	for _, u := range units {
		m.verdictOf(ctx, u) // a new daemon may not have seen it yet
		m.mu.Lock()
		u.heldUp = m.isStray(u)
		m.mu.Unlock()
	}
}

func (m *Manager) logStray(u *unit) {
	m.mu.Lock()
	d := diag.OnStandby(u.Unit)
	m.mu.Unlock()
	events.UnitOnStandby.Warn(m.log, zap.String("unit", d.Subject), zap.String("code", string(d.Code)), zap.String("hint", d.Hint))
}

// close gives up all items, and ends the followers and any start in flight.
func (m *Manager) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	m.own()
	m.abort()
	for _, u := range slices.Concat(m.units, m.removed) {
		u.unfollow()
	}
}
