package simulate

import (
	"context"
	"net/netip"

	"github.com/vipd/vipd/config"
)

// server returns the unit with the key liveness, or "".
func (h *host) server() string {
	if !h.world.profile.Liveness {
		return ""
	}
	return h.unitNames()[1]
}

func (h *host) withLiveness(s config.Service) config.Service {
	if s.Unit == h.server() {
		s.Liveness = netip.MustParseAddrPort("127.0.0.1:80")
	}
	return s
}

// hangUnit is called with world.mu held.
func (h *host) hangUnit() {
	if unit := h.server(); unit != "" {
		h.units.hung = true
		h.units.systemd.Hang(unit)
	}
}

// Kill checks that the unit has hung.
func (c unitCalls) Kill(ctx context.Context, unit string) error {
	h := c.vipd.host
	c.vipd.process.pass()
	if c.vipd.process.dead.Load() {
		return errDead
	}
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.world.timeline.add(h.name, "kills %s", unit)
	h.world.judgeLocked(invHungUnitIsKilled, h.units.hung && unit == h.server()).orFail("%s kills %s, which has not hung", h.name, unit)
	h.units.hung = false
	return c.Host.Kill(ctx, unit)
}

// checkNotHung is called before a stop, with world.mu held.
func (c unitCalls) checkNotHung(unit string) {
	h := c.vipd.host
	if unit == h.server() {
		h.world.judgeLocked(invHungUnitIsKilled, !c.Hangs(unit)).unlessStalled(h).orFail("%s waits for the stop of %s, which hangs", h.name, unit)
	}
}
