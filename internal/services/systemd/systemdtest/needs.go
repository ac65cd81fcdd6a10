package systemdtest

import (
	"context"
	"maps"
	"slices"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/services/systemd"
)

// SetNeeds sets what the start of a unit would meet. The unit itself is added to the units that start.
func (h *Host) SetNeeds(name string, needs systemd.Needs) {
	h.change(func() { h.unit(name).needs = needs })
}

// Needs returns what the start of a unit would meet.
func (h *Host) Needs(_ context.Context, name string) (systemd.Needs, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.unit(name)
	if u.state.Running() {
		return systemd.Needs{}, nil
	}
	needs := u.needs
	needs.Starts = append([]string{name}, needs.Starts...)
	return needs, nil
}

// Sockets returns those of all running units.
func (h *Host) Sockets() (all []netstate.Listener, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(h.units)) {
		if u := h.units[name]; u.state.Running() {
			all = append(all, u.listeners...)
		}
	}
	return all, nil
}

// Disable takes a unit out of the boot, or puts it back.
func (h *Host) Disable(name string, disabled bool) {
	h.change(func() { h.unit(name).disabled = disabled })
}

// IsLeftOutOfBoot reports whether a unit is disabled.
func (h *Host) IsLeftOutOfBoot(_ context.Context, name string) (bool, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unit(name).disabled, nil
}
