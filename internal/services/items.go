package services

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/systemd"
)

// This file tells the host's record which items may run here, and takes the record's permission to start them. Other
// hosts start an item as soon as this one reports it as stopped. So an item that systemd calls inactive still counts as
// running while a stop command has failed or a process is left.

// Items returns the state of each item by name. It does not block. A removed item may run until it is verified
// stopped. One that has moved to another group is unknown.
func (m *Manager) Items() map[string]dirty.Item {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[string]dirty.Item)
	for _, s := range m.moved {
		all[s.Unit] = dirty.Item{OCF: s.isOCF()}
	}
	for _, u := range m.units {
		all[u.Unit] = dirty.Item{State: u.state, Failure: u.failureText(), OCF: u.isOCF()}
	}
	for _, u := range m.removed {
		listed := all[u.Unit]
		all[u.Unit] = dirty.Item{State: dirty.MayRun, Failure: cmp.Or(u.failureText(), listed.Failure), OCF: u.isOCF() || listed.OCF}
	}
	return all
}

// failureText returns the failure of the last stop as a sentence that names u, or "".
func (u *unit) failureText() string {
	if u.failure == "" {
		return ""
	}
	return diag.StopFailed(u.Unit, u.failure, "").Text
}

// Permit makes the manager start only these items. Before the first call, it starts all.
func (m *Manager) Permit(names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.restricted = true
	m.permitted = slices.Clone(names)
	m.signal()
}

// Confirm takes the operator's word that the items whose stop has failed do not run. They count as stopped until they are
// started or seen running. For an OCF resource that begins with its next monitor.
func (m *Manager) Confirm() {
	m.mu.Lock()
	defer m.mu.Unlock()
	var failed []Service // a unit can be both listed and removed
	for _, u := range m.removed {
		if u.failure != "" {
			failed = append(failed, u.Service)
		}
	}
	m.resources.Confirm()
	for _, u := range slices.Concat(m.units, m.removed) {
		if u.instance == nil && !u.verdict().State.runs() && (u.failure != "" || slices.ContainsFunc(failed, u.Same)) {
			u.erased = failure{}
			u.state = dirty.Stopped
			u.failure = ""
			u.confirmed = true
			u.seenInactive = u.verdict().State.isInactive()
			m.forget(u)
		}
	}
	m.signal()
}

// Unconfirmed returns an item whose stop has failed and that is seen running, or "". pending says that a monitor has yet to
// decide about a confirmation. It does not block.
func (m *Manager) Unconfirmed() (name string, pending bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range slices.Concat(m.units, m.removed) {
		runs := u.failure != "" && u.verdict().State.runs()
		if u.instance != nil {
			s := u.instance.Status()
			if s.Confirming {
				return "", true
			}
			runs = s.Failure != "" && s.Phase == ocf.Running
		}
		if runs {
			name = u.Unit
		}
	}
	return name, false
}

// Probe returns the OCF resources that no monitor has found stopped since a time, and makes one due. Unless all is set, it
// does so only for the time in which an operator may have started them. systemd reports a unit by itself.
func (m *Manager) Probe(since time.Time, all bool) (doubted []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !all && !m.unmanaged {
		since = m.managedAt
	}
	for _, u := range m.units {
		if u.instance != nil && !since.IsZero() && !u.instance.StoppedSince(since) {
			doubted = append(doubted, u.Unit)
		}
	}
	return doubted
}

// IsUnitStopped reports whether systemd shows a unit as cleanly stopped. The unit need not be listed. A name without a
// unit type is that of an OCF resource, and a unit that systemd does not know may be one too. Neither counts as stopped.
func (m *Manager) IsUnitStopped(ctx context.Context, name string) bool {
	if !strings.Contains(name, ".") {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, systemd.BusyTimeout)
	defer cancel()
	s, err := m.host.State(ctx, name)
	o := observeUnit(name, s)
	return err == nil && !s.Unusable() && o.isInactive() && !o.Unverified
}

// observe updates the state of u from its verdict. The caller holds Manager.mu.
func (u *unit) observe() {
	v := u.verdict()
	// During a job, the result of the job decides, and not what the unit passes through.
	if u.job.Running || v.State.Activity == Unseen {
		return
	}
	inactive := v.State.isInactive()
	clean := inactive && !v.State.Unverified && u.failedStop(v.State) == failure{}
	notStartedSince := !v.State.runs() && (inactive || !u.seenInactive)
	// The remains of a failed stop do not undo its confirmation. Only a new start does.
	if u.confirmed && !clean && notStartedSince {
		u.seenInactive = inactive
		return
	}
	u.confirmed = false
	switch {
	case !clean:
		u.state = dirty.MayRun
	// A unit that this host has started stays dirty while it is inactive, since systemd may restart it.
	case !u.started:
		u.state = dirty.Stopped
		u.failure = ""
		u.erased = failure{}
	}
}

// failedStop returns the stop command of u that has failed. A failed start does not undo it.
func (u *unit) failedStop(o Observation) failure {
	if o.Failed {
		return cmp.Or(o.FailedStop, u.erased)
	}
	return failure{}
}

// noteResult updates the state of u after a job. The caller holds Manager.mu.
func (u *unit) noteResult(start bool, err error) {
	switch {
	case err == nil && start:
		u.failure = ""
		u.erased = failure{}
	case err == nil:
		u.state = dirty.Stopped
		u.failure = ""
	case !start:
		u.state = dirty.MayRun
		u.failure = err.Error()
		u.remedy = hint.Of(err)
	}
}
