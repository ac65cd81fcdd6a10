package systemdtest

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/vipd/vipd/internal/services/liveness"
	"github.com/vipd/vipd/internal/wait"
)

// StopTimeout is how long the stop of a hung unit takes.
const StopTimeout = 90 * time.Second

// Hang makes a running unit ignore requests and its stop.
func (h *Host) Hang(name string) {
	h.change(func() { h.unit(name).hangs = h.unit(name).state.Running() })
}

// Hangs reports whether that still lasts.
func (h *Host) Hangs(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unit(name).hangs
}

// Answers probes a unit.
func (h *Host) Answers(ctx context.Context, name string, _ netip.AddrPort) error {
	if h.Hangs(name) {
		wait.Sleep(ctx, liveness.Timeout)
		return liveness.ErrHangs
	}
	if !h.Peek(name).Running() {
		return errors.New("connection refused")
	}
	return nil
}

// Kill ends a unit that has Restart=.
func (h *Host) Kill(_ context.Context, name string) error {
	h.Crash(name, true)
	return nil
}
