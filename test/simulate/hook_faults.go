package simulate

import (
	"time"

	"github.com/vipd/vipd/internal/config"
)

// removeHooks reloads a host, mostly the holder, with a file that lacks some or all hooks. A switchover follows. A
// group that needs no proof takes a missing hook for a stop, as keepalived does.
func removeHooks(n *nemesis) {
	if !n.hosts[0].fences() {
		return
	}
	h, lasts := n.host(), 2*n.span()
	if d := n.serving(true); d != nil && !n.rng.in(4) {
		h = d.host
	}
	states := pick(n.rng, [][]string{{}, {"MASTER"}, {"MASTER", "BACKUP"}, {"MASTER", "FAULT", "STOP"}})
	n.timeline.add(h.name, "its file has only the hooks %q for %s", states, lasts)
	h.onlyHooks.Store(&states)
	n.later(0, func() { h.reloadHooks() })
	n.later(lasts, h.restoreHooks)
	n.transfer()
}

// useStateHooks replaces the notify hook in the file of h.
func (h *host) useStateHooks(c *config.Config) {
	if states := h.machine().onlyHooks.Load(); states != nil {
		c.Hooks.Notify, c.Hooks.States = nil, make(map[string][]string)
		for _, state := range *states {
			c.Hooks.States[state] = []string{"hook"}
		}
	}
}

// reloadHooks applies a change of the hooks, and reports whether that has succeeded.
func (h *host) reloadHooks() bool {
	for _, part := range h.parts() {
		if d := part.world.daemonOf(part); d != nil {
			d.detachHooks()
		}
	}
	return h.editFencing(func(*bmc) {})
}

// restoreHooks puts the notify hook back. The operator reloads until the running daemon has it.
func (h *host) restoreHooks() {
	if h.onlyHooks.Swap(nil) == nil {
		return
	}
	w := h.world
	w.running.Go(func() {
		for d := w.daemonOf(h); d != nil && !d.process.dead.Load() && !h.reloadHooks(); d = w.daemonOf(h) {
			time.Sleep(w.detect / 4)
		}
	})
}
