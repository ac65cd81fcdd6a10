package services

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/systemd"
)

// This file answers questions about the items without changing them: for the status, for the health checks, and for the
// decision whether this host could start the service.

// The states of a unit in a [Report].
const (
	StateRunning    = "running"
	StateStarting   = "starting"
	StateRestarting = "restarting"
	StateStopping   = "stopping"
	StateStopped    = "stopped"
	StateFailed     = "failed" // it should run and does not, or cannot run at all
	StateUnknown    = "unknown"
)

// Report is the state of a unit for operators.
type Report struct {
	Unit  string
	Agent string // of an OCF resource
	// State is one of the constants above, and Since is when it began.
	State  string
	Since  time.Time
	Reason string // why it has failed or restarts
	// Last is the running job, or else the last one.
	Last Job
}

// Reports returns the state of each unit. It does not block.
func (m *Manager) Reports() (all []Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, u := range m.units {
		r := u.report()
		if o := u.verdict().State; o.obstructs(i == 0) && r.State == StateStopped {
			r.State = StateFailed
			r.Reason = o.Refusal
		}
		all = append(all, r)
	}
	return all
}

// report returns the state of u. A job in progress and a failed stop come before what systemd says. The caller holds
// Manager.mu.
func (u *unit) report() Report {
	v := u.verdict()
	r := Report{Unit: u.Unit, Agent: u.agent(), Since: v.Since, Last: u.job}
	switch {
	case u.job.Running && u.job.Start && v.Phase != Up:
		r.State = StateStarting
		r.Since = u.job.Began
	case u.job.Running && !u.job.Start && !v.State.isInactive():
		r.State = StateStopping
		r.Since = u.job.Began
	case u.failure != "" && (v.State.Activity == Unseen || v.State.isInactive()):
		r.State = StateFailed
		r.Reason = u.failure
	case v.State.Activity == Unseen:
		r.State = StateUnknown
		r.Reason = v.Reason
	case v.Phase == Up:
		r.State = StateRunning
	case v.State.obstructs(true) && u.IsUnit(), u.started && v.Phase == Down:
		r.State = StateFailed
		r.Reason = v.Reason
	case u.started && v.Phase != Shutdown:
		r.State = StateRestarting
		r.Reason = v.Reason
	case v.State.isInactive():
		r.State = StateStopped
	case v.State.Activity == Ending:
		r.State = StateStopping
	default:
		r.State = StateStarting
	}
	return r
}

const (
	// slowJob is how long a unit may start, restart or stop before a diagnostic says so.
	slowJob = time.Second
	// strayMemory is how long a diagnostic recalls a unit that ran on this standby.
	strayMemory = time.Minute
)

// Diagnostics returns the problems of the units that their checks do not report. It does not block.
func (m *Manager) Diagnostics() (all []diag.Diagnostic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.unmanaged {
		all = append(all, diag.ServiceUnmanaged())
	}
	for _, u := range slices.Concat(m.units, m.removed) {
		r := u.report()
		if u.failure != "" {
			all = append(all, diag.StopFailed(u.Unit, u.failure, u.remedy))
		} else if slices.Contains([]string{StateStarting, StateRestarting, StateStopping}, r.State) && time.Since(r.Since) > slowJob {
			all = append(all, diag.Busy(u.Unit, r.State))
		}
		if d := u.verdict().State.Warning; d.Code != "" {
			all = append(all, d)
		}
		if !u.stray.IsZero() && time.Since(u.stray) < strayMemory {
			all = append(all, diag.OnStandby(u.Unit))
		}
		all = append(all, m.freezeDiagnostics(u)...)
	}
	return append(all, m.clientWarnings...)
}

// Check returns why a unit that was started is down, or which failed stop keeps it from starting, or nil.
func (m *Manager) Check(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		// A unit that is restarting is no failure yet.
		if v := u.verdict(); u.Unit == name && u.started && v.Phase == Down {
			return errors.New(v.Reason)
		}
		if i := slices.IndexFunc(m.removed, func(old *unit) bool { return old.failure != "" }); i >= 0 && u.Unit == name && !u.started {
			return errors.New("not started, because " + m.removed[i].failureText())
		}
	}
	return nil
}

// exitDelay is how long a process may take from closing its ports until systemd sees it end.
const exitDelay = 50 * time.Millisecond

// Restarted returns when a unit was last not up, which explains why a check of the service fails. It is
// now if one is not up now, and zero without units. It asks systemd, since a signal may be on its way.
func (m *Manager) Restarted(ctx context.Context) (last time.Time) {
	m.mu.Lock()
	var asked []Item
	for _, u := range m.units {
		asked = append(asked, u.item)
	}
	none := len(m.units) == 0
	m.mu.Unlock()
	if none {
		return last
	}
	ctx, cancel := context.WithTimeout(ctx, systemd.BusyTimeout)
	defer cancel()
	select {
	case <-time.After(exitDelay):
	case <-ctx.Done():
	}
	for _, item := range asked {
		if item.IsOut(ctx) {
			return time.Now()
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		if !u.started || u.verdict().Phase != Up || (len(m.removed) > 0 && m.removed[len(m.removed)-1].failure == "") {
			return time.Now()
		}
		if u.disturbed.After(last) {
			last = u.disturbed
		}
	}
	return last
}

// Obstacle returns why a unit could not be started, or nil if no reason is known.
func (m *Manager) Obstacle(ctx context.Context) error {
	m.mu.Lock()
	units := slices.Clone(m.units)
	m.mu.Unlock()
	for i, u := range units {
		v := m.verdictOf(ctx, u)
		m.mu.Lock()
		s := u.Service
		m.mu.Unlock()
		if v.State.obstructs(i == 0) && v.Phase == Down {
			return v.State.Obstacle.Err()
		} else if v.Phase == Down && v.State.Activity == Unseen {
			return unreachable(s.Unit, v.Silence).Err()
		}
	}
	return nil
}

// Stopped reports whether all units are known to be stopped.
func (m *Manager) Stopped() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.removed) == 0 && !slices.ContainsFunc(m.units, func(u *unit) bool { return u.state != dirty.Stopped })
}

// Recovered reports whether an item runs whose last start has failed.
func (m *Manager) Recovered() bool {
	return m.has(func(u *unit) bool { return u.job.Start && u.job.Err != nil && u.verdict().Phase == Up })
}

// Busy reports whether a unit is being started or stopped.
func (m *Manager) Busy() bool { return len(m.turn) > 0 }

// LastDisturbed returns when a unit was last seen not to be up. It does not block.
func (m *Manager) LastDisturbed() (last time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		if u.disturbed.After(last) {
			last = u.disturbed
		}
	}
	return last
}
