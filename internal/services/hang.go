package services

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/services/liveness"
)

// A unit that hangs would ignore its stop until systemd's timeout. One with the key liveness is killed instead, and its
// stop is then verified like any other.

// CheckLiveness probes a unit that has that key.
func (m *Manager) CheckLiveness(ctx context.Context, s Service) error {
	err := m.host.Answers(ctx, s.Unit, s.Liveness)
	if ctx.Err() != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		if u.Unit == s.Unit {
			u.hangs = errors.Is(err, liveness.ErrHangs)
		}
	}
	return err
}

// mustKill reports whether a unit hangs that is to be stopped. hung is the result of its last probe, which may be too old.
// A VIP is not probed again, since its gate may have closed.
func (m *Manager) mustKill(ctx context.Context, s Service, hung bool) bool {
	switch {
	case !s.Liveness.IsValid():
		return false
	case hung || !s.Liveness.Addr().IsLoopback():
		return hung
	}
	return errors.Is(m.host.Answers(ctx, s.Unit, s.Liveness), liveness.ErrHangs) && ctx.Err() == nil
}

// killTimeout limits the wait for the end of a killed unit's main process.
const killTimeout = time.Second

func (m *Manager) kill(ctx context.Context, unit string) {
	m.log.Warn("killing a unit that does not answer", zap.String("unit", unit))
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	if err := m.host.Kill(ctx, unit); err != nil {
		m.log.Warn("cannot kill the unit, so its stop may take long", zap.String("unit", unit), zap.Error(err), zap.String("hint", hint.Of(err)))
	}
}
