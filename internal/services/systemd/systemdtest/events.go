package systemdtest

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/services/systemd"
)

// Crash kills a running unit. With restart, its Restart= applies.
func (h *Host) Crash(name string, restart bool) {
	h.change(func() {
		switch u := h.unit(name); {
		case !u.state.Running():
		case restart:
			u.state.Restarts++
			h.follow(u, stage{active: "activating", lasts: RestartDelay}, starting, running)
		default:
			h.follow(u, stage{active: "failed"})
		}
	})
}

// Restart does what `systemctl try-restart` does.
func (h *Host) Restart(name string) {
	h.change(func() {
		if u := h.unit(name); u.state.Running() {
			u.state.Restarts = 0
			h.follow(u, stage{"deactivating", "restart", Step}, starting, running)
		}
	})
}

// Upgrade stops a unit for a package upgrade that lasts d, and does not start it again.
func (h *Host) Upgrade(name string, d time.Duration) {
	h.change(func() { h.upgrades++ })
	h.Queue(name, false)
	time.AfterFunc(d, func() { h.change(func() { h.upgrades-- }) })
}

// Reexec makes systemd unreachable for d.
func (h *Host) Reexec(d time.Duration) {
	h.change(func() { h.away++ })
	time.AfterFunc(d, func() { h.change(func() { h.away-- }) })
}

// Break says whether each start of a unit fails from now on.
func (h *Host) Break(name string, broken bool) { h.change(func() { h.unit(name).broken = broken }) }

// Leave says what each stop of a unit leaves behind from now on. It replaces what the last one has left, unless r is zero.
func (h *Host) Leave(name string, r systemd.Remains) {
	h.change(func() {
		u := h.unit(name)
		none := systemd.Remains{}
		u.leaves = r
		if r != none && u.state.Remains != none {
			u.state.Remains = r
		}
	})
}

// Clean removes what a stop has left and will leave, and does what `systemctl reset-failed` does.
func (h *Host) Clean(name string) {
	h.change(func() {
		u := h.unit(name)
		u.leaves = systemd.Remains{}
		if u.state.Active == "failed" {
			h.follow(u, stopped)
		}
	})
}

// ResetFailed does what `systemctl reset-failed` does. The next stop fails again.
func (h *Host) ResetFailed(_ context.Context, name string) error {
	h.change(func() {
		if u := h.unit(name); u.state.Active == "failed" && u.state.Remains.Process == 0 {
			u.state.Active = "inactive"
			u.state.Remains = systemd.Remains{}
		}
	})
	return nil
}

// Slow adds d to each step of a unit from now on.
func (h *Host) Slow(name string, d time.Duration) { h.change(func() { h.unit(name).slow = d }) }

// ShutDown begins a shutdown, which stops the units.
func (h *Host) ShutDown() {
	h.change(func() {
		h.stopping = true
		for _, u := range h.units {
			h.follow(u, stopping, stopped)
		}
	})
}

// PowerOff ends all units at once.
func (h *Host) PowerOff() {
	h.change(func() {
		for _, u := range h.units {
			u.leaves = systemd.Remains{}
			h.follow(u, stopped)
		}
	})
}
