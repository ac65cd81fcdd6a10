package services

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/systemd"
)

// This file decides whether a unit with the key liveness is killed. A frozen unit would ignore its stop until systemd's
// timeout, so it is killed first, and its stop is then verified like any other. Package systemd says what is frozen.

const (
	// groupsLifetime is how long the control groups of a unit are used before systemd is asked again.
	groupsLifetime = 30 * time.Second
	// followWindow is how long after its start a unit is left alone if it freezes as it did on the previous holder. The
	// cause has then followed the VIP. The window ends, because a frozen unit serves nobody and the cause may have gone.
	followWindow = 5 * time.Minute
)

// freeze is what the check knows about one run of a unit. Each job resets it.
type freeze struct {
	groups     []string  // the control groups of the unit and its members
	groupsRead time.Time // when systemd has named them
	frozen     bool      // at the last check
	// killedOn is the host that has killed the unit for the same reason just before it came here; "" if there is none.
	// The unit is then left alone.
	killedOn string
}

// CheckLiveness fails if a unit that has that key is frozen. killedOn returns another host that has killed the unit,
// and that nobody has repaired since, or "".
func (m *Manager) CheckLiveness(ctx context.Context, unit string, killedOn func(context.Context) string) error {
	u, found := m.lookUp(unit)
	if !found {
		return nil
	}
	frozen := m.isFrozen(ctx, u, systemd.FrozenPatience)
	m.mu.Lock()
	justStarted := time.Since(u.job.Began) < followWindow
	m.mu.Unlock()
	other := ""
	if frozen && justStarted {
		other = killedOn(ctx)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	u.freeze.frozen = frozen
	u.freeze.killedOn = other
	if frozen && other == "" {
		return systemd.ErrFrozen
	}
	return nil
}

// lookUp returns the listed unit of a name.
func (m *Manager) lookUp(name string) (u *unit, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := m.place(name)
	if i < 0 {
		return nil, false
	}
	return m.units[i], true
}

// isFrozen reports whether u is frozen from now on for a span of time. It asks systemd rarely, since that is slow when the host is loaded.
func (m *Manager) isFrozen(ctx context.Context, u *unit, span time.Duration) bool {
	m.mu.Lock()
	s := u.Service
	known := u.freeze
	m.mu.Unlock()
	if !s.Liveness.IsValid() {
		return false
	}
	if len(known.groups) == 0 || time.Since(known.groupsRead) > groupsLifetime {
		known.groups = m.readGroups(ctx, u, known.groups)
	}
	return m.host.IsFrozen(ctx, known.groups, span)
}

// readGroups renews the control groups of u. It returns the old ones if systemd does not answer at once.
func (m *Manager) readGroups(ctx context.Context, u *unit, old []string) []string {
	m.mu.Lock()
	name := u.Unit
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	groups, err := m.host.ControlGroups(ctx, name)
	if err != nil {
		return old
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	u.freeze.groups = groups
	u.freeze.groupsRead = time.Now()
	return groups
}

// killTimeout limits the wait for the end of a killed unit's main process.
const killTimeout = time.Second

// killIfFrozen precedes the stop of u, and reports whether it has tried to kill it. It fails if ctx is done before it can
// tell, and the stop must then not begin.
func (m *Manager) killIfFrozen(ctx context.Context, u *unit) (killed bool, _ error) {
	m.mu.Lock()
	name := u.Unit
	hasKey := u.Liveness.IsValid()
	span := systemd.FrozenPatience
	if u.freeze.frozen { // the check has waited already, but the unit may have been continued since
		span = 0
	}
	m.mu.Unlock()
	if !hasKey {
		return false, nil
	}
	if !m.isFrozen(ctx, u, span) {
		return false, context.Cause(ctx)
	}
	m.log.Warn("killing a unit whose processes are suspended", zap.String("unit", name))
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	if err := m.host.Kill(ctx, name); err != nil {
		m.log.Warn("cannot kill the unit, so its stop may take long",
			zap.String("unit", name), zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	return true, nil
}

// Killed returns the units that vipd has killed on this host, and that have not run here since. A killed program
// cleans nothing up, and a socket or lock file that it has left can make its next start fail.
func (m *Manager) Killed() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.killed), func(name string) bool { return m.place(name) < 0 })
}

// SetKilled restores [Manager.Killed] of an earlier daemon. Call it before [Manager.Run].
func (m *Manager) SetKilled(units []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.killed = slices.Clone(units)
}

// noteKill records that a unit was killed. The caller holds m.mu.
func (m *Manager) noteKill(name string) {
	if !slices.Contains(m.killed, name) {
		m.killed = append(m.killed, name)
	}
}

// forgetKill records that a unit has started. The caller holds m.mu.
func (m *Manager) forgetKill(name string) {
	m.killed = slices.DeleteFunc(m.killed, func(killed string) bool { return killed == name })
}

// freezeDiagnostics reports a frozen unit that is left alone, and a killed one. The caller holds m.mu.
func (m *Manager) freezeDiagnostics(u *unit) (all []diag.Diagnostic) {
	if u.freeze.killedOn != "" && u.Liveness.IsValid() {
		all = append(all, diag.FrozenAgain(u.Unit, u.freeze.killedOn))
	}
	if slices.Contains(m.killed, u.Unit) {
		all = append(all, diag.Killed(u.Unit))
	}
	return all
}
