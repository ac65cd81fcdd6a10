package services

import (
	"slices"

	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file carries the items over `vipd restart`. They keep running while the daemon is replaced, and the new process
// learns only whether they were started and healthy. So the old process first waits until there is no more to know.

// Resume makes the manager continue where that of a previous process has ended, without a job. started says
// whether that has started the units; otherwise it has stopped them. healthy names those that passed their last
// check. Call it before [Manager.Run].
func (m *Manager) Resume(started bool, healthy ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.signal()
	m.standby = !started
	m.placed = true
	for _, u := range m.units {
		// An item that has to be stopped in its former place is not taken as started, and neither are those after it.
		started = started && !slices.ContainsFunc(m.removed, func(old *unit) bool { return old.Unit == u.Unit })
		u.started = started
		if started {
			u.state = dirty.MayRun
			u.resumed.Phase = Up // so that a restart of the unit between the two processes is no failure
			// Nobody has watched the package manager meanwhile, so a clean stop is no proof of a failure either.
			u.resumed.upgraded = u.instance == nil && slices.Contains(healthy, u.Unit)
		}
	}
}

// Settled reports whether the manager of a new process would judge the units as this one does. It would take a unit
// that is restarting for a failed one, and know nothing of a removed one.
func (m *Manager) Settled() bool {
	m.mu.Lock()
	removing := len(m.removed) > 0
	m.mu.Unlock()
	return !removing && !m.Busy() && !m.has(isRestarting)
}

// AwaitsStart reports whether a holder has yet to start a unit that a reload has added. The manager of a new process
// would take it for a failed one. A unit after one that has failed to start does not count, since it is not due.
func (m *Manager) AwaitsStart() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		if !u.started {
			return !m.standby
		}
		if u.job.Err != nil && u.verdict().Phase != Up {
			break
		}
	}
	return false
}
