package services

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file starts the items of a group on its holder, one at a time and in the order of the list. An item that already
// runs is adopted, and not restarted. The list may change with a reload at any moment, so the next item is chosen again
// after each job.

// ErrNotPermitted says that [Manager.Permit] keeps an item from starting.
var ErrNotPermitted = dirty.ErrNotPermitted

// errReloaded says that a reload has come between the choice of a unit and its start.
var errReloaded = errors.New("the list has changed")

// Start starts the units in order, or adopts those that run. The series ends at the first failure. After
// [Manager.StartThrough], Start continues with the next unit. When ctx is done, Start returns and starts no further
// unit, but the start in flight goes on, and the next stop waits for that start.
func (m *Manager) Start(ctx context.Context) error {
	// The manager leaves standby first, or its loop would stop the units as they come up.
	m.Allow()
	began := time.Now()
	err := m.detached(ctx, func() error {
		m.mu.Lock()
		done := slices.Clone(m.units[:slices.Index(m.units, m.through)+1])
		m.through = nil
		m.mu.Unlock()
		return m.startEach(ctx, func(u *unit) bool { return !slices.Contains(done, u) || u.isDue() })
	})
	if err == nil && m.has(every) {
		events.UnitsStarted.Debug(m.log, zap.Duration("took", time.Since(began)))
	}
	return err
}

// StartThrough is like [Manager.Start], but ends after the item of that name. Without such an item it starts nothing.
func (m *Manager) StartThrough(ctx context.Context, name string) error {
	m.Allow()
	return m.detached(ctx, func() error {
		err := m.startEach(ctx, func(u *unit) bool { return slices.Index(m.units, u) <= m.place(name) })
		m.mu.Lock()
		defer m.mu.Unlock()
		if i := m.place(name); i >= 0 && err == nil {
			m.through = m.units[i]
		}
		return err
	})
}

// place returns the index of the listed item of that name, or -1. The caller holds m.mu.
func (m *Manager) place(name string) int {
	return slices.IndexFunc(m.units, func(u *unit) bool { return u.Unit == name })
}

func every(*unit) bool { return true }

// Supervise starts the permitted units that a reload adds, and those that a package upgrade has left stopped, until ctx
// is done. A unit that fails to start then fails its [Manager.Check]. Supervise returns true, and earlier, if the host
// shuts down and takes a unit with it.
func (m *Manager) Supervise(ctx context.Context) (shutdown bool) {
	due := func(u *unit) bool { return !m.halted && len(m.removed) == 0 && u.isDue() } // Run stops the removed ones
	for ctx.Err() == nil {
		// The channel is taken before the units are read, so that no change in between is missed.
		changed := m.woken()
		if m.has(func(u *unit) bool { return u.verdict().Phase == Shutdown }) {
			return true
		}
		if m.has(due) {
			_ = m.detached(ctx, func() error { return m.startEach(ctx, due) }) // logged, and the check fails
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

// startEach starts the units for which due is true, after those that a reload has removed have stopped.
func (m *Manager) startEach(ctx context.Context, due func(*unit) bool) error {
	tried := make(map[*unit]bool)
	for {
		// The removed items stop before each start, and not only before the first. The list is an order of dependence,
		// and a reload may have replaced an item whose successors still run.
		if err := m.stopRemoved(ctx); err != nil {
			return err
		}
		u := m.nextDue(func(u *unit) bool { return !tried[u] && due(u) })
		if u == nil {
			return nil
		}
		err := m.runJob(ctx, u, true)
		tried[u] = err == nil
		if err != nil && !errors.Is(err, errReloaded) {
			return err
		}
	}
}

// nextDue returns the first unit that is due, or nil. A unit after one that has failed to start is not due.
func (m *Manager) nextDue(due func(*unit) bool) *unit {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		if due(u) {
			return u
		}
		if u.job.Start && u.job.Err != nil && u.verdict().Phase != Up {
			break
		}
	}
	return nil
}
