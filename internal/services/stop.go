package services

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/event"
)

// Stop stops the units in reverse order, all of them even if one fails, and keeps them stopped.
func (m *Manager) Stop(ctx context.Context) error {
	return m.inTurn(ctx, func() error {
		began := time.Now()
		err := m.stopAfter(ctx, "")
		if err == nil && m.has(every) {
			event.UnitsStopped.Debug(m.log, zap.Duration("took", time.Since(began)))
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.standby = ctx.Err() == nil // otherwise a job may still run, which Run would overtake
		m.wake()
		return err
	})
}

// StopAfter stops the items after the one of that name in reverse order; all, if there is none. [Manager.Supervise]
// then starts nothing. Call [Manager.Stop] or [Manager.Start] next.
func (m *Manager) StopAfter(ctx context.Context, name string) error {
	return m.inTurn(ctx, func() error {
		m.mu.Lock()
		m.halted = true
		m.mu.Unlock()
		return m.stopAfter(ctx, name)
	})
}

func (m *Manager) stopAfter(ctx context.Context, name string) error {
	m.mu.Lock()
	units, first := slices.Clone(m.units[m.place(name)+1:]), !m.placed
	m.placed, m.through = true, nil
	m.mu.Unlock()
	err := m.stopRemoved(ctx)
	for _, u := range slices.Backward(units) {
		if first && m.verdictOf(ctx, u).State.Running() {
			m.logStray(u)
		}
		err = errors.Join(err, m.runJob(ctx, u, false))
	}
	return err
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
			m.wake()
		}
		m.mu.Unlock()
	}
	return failures
}
