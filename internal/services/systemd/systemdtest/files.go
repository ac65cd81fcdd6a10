package systemdtest

import (
	"context"
	"net/netip"
	"time"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/services/systemd"
)

// Define changes what the files of a unit say; nil makes it an ordinary one again.
func (h *Host) Define(name string, define func(*systemd.Definition)) {
	h.change(func() { h.unit(name).define = define })
}

// Inspect returns the definition of a unit.
func (h *Host) Inspect(_ context.Context, name string) (systemd.Definition, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.unit(name)
	d := systemd.Definition{State: u.state, ID: name, Manual: true}
	if u.define != nil {
		u.define(&d)
	}
	return d, nil
}

// Listen sets the TCP addresses on which a unit listens while it runs.
func (h *Host) Listen(name string, addresses ...string) {
	h.ListenFrom(time.Time{}, name, addresses...)
}

// ListenFrom is like [Host.Listen], for a unit that opens its ports only at the given time.
func (h *Host) ListenFrom(from time.Time, name string, addresses ...string) {
	var all []netstate.Listener
	for _, at := range addresses {
		all = append(all, netstate.Listener{At: netip.MustParseAddrPort(at)})
	}
	h.change(func() {
		h.unit(name).listeners = all
		h.unit(name).listensFrom = from
	})
}

// Listeners returns the sockets of a unit.
func (h *Host) Listeners(_ context.Context, name string) (found []netstate.Listener, known bool, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if u := h.unit(name); u.state.Running() && !time.Now().Before(u.listensFrom) {
		found = u.listeners
	}
	return found, true, nil
}

// Mask masks a unit, so that it does not start, or unmasks it.
func (h *Host) Mask(name string, masked bool) {
	h.Break(name, masked)
	h.change(func() {
		h.unit(name).state.Load = "loaded"
		if masked {
			h.unit(name).state.Load = "masked"
		}
	})
}
