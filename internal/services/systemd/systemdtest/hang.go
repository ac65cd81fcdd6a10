package systemdtest

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
)

// StopTimeout is how long the stop of a hung unit takes.
const StopTimeout = 90 * time.Second

// Hang freezes a running unit, which then ignores its clients and its stop.
func (h *Host) Hang(name string) {
	h.change(func() { h.unit(name).hangs = h.unit(name).state.Running() })
}

// Thaw ends [Host.Hang].
func (h *Host) Thaw(name string) {
	h.change(func() { h.unit(name).hangs = false })
}

// Hangs reports whether that still lasts.
func (h *Host) Hangs(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unit(name).hangs
}

// Fill makes clients wait at a port for some time, as those of a full server do.
func (h *Host) Fill(port uint16, lasts time.Duration) {
	h.change(func() { h.queue = queue{port, time.Now(), time.Now().Add(lasts)} })
}

// queue is the last call of [Host.Fill].
type queue struct {
	port        uint16
	from, until time.Time
}

// Traffic returns the wait of those clients.
func (h *Host) Traffic(ports []uint16) (netstate.Traffic, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Contains(ports, h.queue.port) || time.Now().After(h.queue.until) {
		return netstate.Traffic{}, nil
	}
	return netstate.Traffic{Wait: time.Since(h.queue.from), Port: h.queue.port}, nil
}

// ControlGroups names the group of a unit like the unit.
func (h *Host) ControlGroups(ctx context.Context, name string) ([]string, error) {
	_, err := h.State(ctx, name)
	return []string{name}, err
}

// IsFrozen reports whether a unit hangs, and still does after span.
func (h *Host) IsFrozen(ctx context.Context, groups []string, span time.Duration) bool {
	return slices.ContainsFunc(groups, h.Hangs) && wait.Sleep(ctx, span) && slices.ContainsFunc(groups, h.Hangs)
}

// Kill ends a unit that has Restart=.
func (h *Host) Kill(_ context.Context, name string) error {
	h.Crash(name, true)
	return nil
}
