package controltest

import (
	"context"

	"github.com/vipd/vipd/internal/control"
)

// LogLevel implements control.Daemon.
func (h *Host) LogLevel(ctx context.Context) (control.LogLevel, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return control.LogLevel{}, err
	}
	defer unlock()
	return h.level, nil
}

// SetLogLevel implements control.Daemon.
func (h *Host) SetLogLevel(ctx context.Context, l control.LogLevel) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	h.level = l
	return nil
}
