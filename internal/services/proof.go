package services

import (
	"cmp"
	"context"
	"slices"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hooks"
)

// This file says, from a group's configuration, what proof its service needs and can give. An exclusive group records
// each start in the cluster's log, so that the next holder waits for proof of the stop. What a hook has started, only
// another hook can stop, so a state without a hook gives no such proof.

// IsExclusive reports whether a group's start is on record even if no stop has failed. The record costs a commit, which
// a group of plain units or hooks without fencing does not wait for.
func IsExclusive(fences bool, vipAfter string, list []Service) bool {
	return fences || vipAfter != "" || slices.ContainsFunc(list, Service.Exclusive)
}

// RequireProof tells the manager whether its group [IsExclusive]. Before the first call, it is.
func (m *Manager) RequireProof(required bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lenient = !required
}

// NeedsProof reports whether only a successful stop counts, and no sign that the service has ended.
func (m *Manager) NeedsProof() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isStrict()
}

// isStrict also covers the storage that a reload has removed. The caller holds m.mu.
func (m *Manager) isStrict() bool {
	return !m.lenient || slices.ContainsFunc(m.removed, func(u *unit) bool { return u.Exclusive() })
}

// stopItem stops an item. Unless the group needs proof, a stop command that has failed does not count if systemd has ended
// the unit's processes. systemd is then made to forget it, so that the unit is cleanly stopped for all observers.
func (m *Manager) stopItem(ctx context.Context, u *unit, item Item) error {
	for {
		err := item.Stop(ctx)
		if err == nil || m.NeedsProof() {
			return err
		}
		m.mu.Lock()
		name := u.Unit
		m.mu.Unlock()
		if !m.forgetFailedStop(ctx, name) {
			return err
		}
		m.log.Warn("a stop command has failed, but no process is left, so another host may start the service",
			zap.String("unit", name), zap.String("error", err.Error()))
	}
}

// forgetFailedStop resets a unit, or the member of it, that has ended with a failed stop command. It reports whether it
// has done so.
func (m *Manager) forgetFailedStop(ctx context.Context, unit string) bool {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	s, err := m.host.State(ctx, unit)
	return err == nil && s.Remains.HasEnded() && m.host.ResetFailed(ctx, cmp.Or(s.Remains.Unit, unit)) == nil
}

// Unhooked lists the states for which no hook runs.
func Unhooked(c hooks.Config) []string {
	return slices.DeleteFunc(hooks.States(), func(state string) bool { return len(c.Notify)+len(c.States[state]) > 0 })
}

// MissingStops lists the states in which no hook could stop what a MASTER hook has started.
func MissingStops(c hooks.Config) []string {
	return slices.DeleteFunc(Unhooked(c), func(state string) bool { return state == "MASTER" })
}
