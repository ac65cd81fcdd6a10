package services

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
)

// This file stops the items of a group in the reverse order of their start. A stop ends at the first failure and leaves
// the earlier items running: a file system must not be unmounted under a database that still runs. The manager's loop
// then retries in the background.

// Stop stops the units in reverse order, and keeps them stopped. After a failure the earlier units run on, until the
// failed one has stopped.
func (m *Manager) Stop(ctx context.Context) error {
	return m.inTurn(ctx, func() error {
		began := time.Now()
		err := m.stopLater(ctx, "")
		if err == nil && m.has(every) {
			events.UnitsStopped.Debug(m.log, zap.Duration("took", time.Since(began)))
		}
		// Standby begins after a failure too, since the manager's loop is what retries the stop.
		m.standBy(ctx)
		return err
	})
}

// standBy leaves it to [Manager.Run] to keep the units stopped, and to retry a failed stop.
func (m *Manager) standBy(ctx context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.standby = ctx.Err() == nil // otherwise a job may still run, which Run would overtake
	m.signal()
}

// StopAfter stops the items after the one of that name in reverse order; all, if there is none. [Manager.Supervise]
// then starts nothing. Call [Manager.Stop] or [Manager.Start] next. After a failure it is like Stop.
func (m *Manager) StopAfter(ctx context.Context, name string) error {
	return m.inTurn(ctx, func() error {
		m.mu.Lock()
		m.halted = true
		m.mu.Unlock()
		err := m.stopLater(ctx, name)
		if err != nil {
			m.standBy(ctx)
		}
		return err
	})
}

// stopLater stops the removed units, and then the listed ones after the one of that name, or all. The caller has the
// turn.
func (m *Manager) stopLater(ctx context.Context, name string) error {
	m.mu.Lock()
	units := slices.Clone(m.units[m.place(name)+1:])
	first := !m.placed
	m.placed = true
	m.through = nil
	m.mu.Unlock()
	// The removed items go first, as before a start. They may still use a listed item.
	if err := m.stopRemoved(ctx); err != nil {
		return err
	}
	for _, u := range slices.Backward(units) {
		if m.has(func(listed *unit) bool { return listed == u && m.awaitsOwner(u) }) {
			continue // Run stops it later, if its owner does not
		}
		if first && m.verdictOf(ctx, u).State.runs() {
			m.logStray(u)
		}
		if err := m.runJob(ctx, u, false); err != nil {
			return err
		}
	}
	return m.stopRemoved(ctx) // of a reload in the meantime
}

// stopRemoved stops the removed units in reverse order, up to the first failure.
func (m *Manager) stopRemoved(ctx context.Context) error {
	for {
		m.mu.Lock()
		removed := slices.Clone(m.removed)
		m.mu.Unlock()
		if len(removed) == 0 {
			return nil
		}
		u := removed[len(removed)-1]
		if !m.owners.excludes(m, u.Unit) { // otherwise the group that it was to come from still has it
			if err := m.runJob(ctx, u, false); err != nil {
				return err
			}
		}
		m.mu.Lock()
		// The item is forgotten only after its stop, so that a failure keeps it on record.
		m.forget(u)
		m.mu.Unlock()
	}
}

// StopTime returns how long [Manager.Stop] may take, with its wait for a start in flight.
func (m *Manager) StopTime() (total time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range slices.Concat(m.removed, m.units) {
		total += u.item.StopTime(u.job)
	}
	return total
}
