package simulate

import (
	"context"
	"net/netip"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// server returns the unit with the key liveness, or "".
func (h *host) server() string {
	if !h.world.profile.Liveness {
		return ""
	}
	return h.unitNames()[1]
}

const livenessPort = 80

func (h *host) withLiveness(s config.Service) config.Service {
	if s.Unit == h.server() {
		s.Liveness = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), livenessPort)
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

// openPort makes the server listen where its key says, once [units.warmUp] has passed.
func (h *host) openPort(unit string) {
	if unit != h.server() || h.units.systemd.Peek(unit).Running() {
		return
	}
	h.world.mu.Lock()
	from := time.Now().Add(h.units.warmUp)
	h.units.listensFrom = from
	h.world.mu.Unlock()
	h.units.systemd.ListenFrom(from, unit, netip.AddrPortFrom(netip.IPv4Unspecified(), livenessPort).String())
}

// fillServer makes clients wait on every host, since load follows the VIP. No invariant makes room for that.
func fillServer(n *nemesis) {
	lasts := n.rng.between(time.Second, time.Minute)
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, h := range n.hosts {
		n.timeline.add(h.name, "has more clients than slots for %s", lasts)
		h.units.systemd.Fill(livenessPort, lasts)
	}
}

// checkLiveness runs that check. It may fail only if the unit has hung.
func (d *vipd) checkLiveness(ctx context.Context, probe health.Own) error {
	err := probe.Try(ctx)
	h := d.host
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	if ctx.Err() == nil && !d.process.dead.Load() && !h.units.hung {
		h.world.judgeLocked(invUnitCheckIsTrue, err == nil).orFail("%s: %s fails, and the unit runs: %v", h.name, probe.What, err)
	}
	return err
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

// testKilledUnits moves a group to a standby that has killed a unit, as the warning asks, and reports whether there was one.
func (w *world) testKilledUnits() bool {
	for _, h := range w.hosts {
		for _, part := range h.parts() {
			d := part.session()
			if d != nil && len(d.node.Reporter.KilledUnits()) > 0 && !d.node.Lease().Held && d.testKilledUnit() {
				return true
			}
		}
	}
	return false
}

func (d *vipd) testKilledUnit() (tried bool) {
	w := d.host.world
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	s, err := d.operators.Status(ctx)
	if err != nil || !diag.Has(s.Complete().Diagnostics, diag.UnitKilled) {
		return false
	}
	_, err = d.operators.Transfer(ctx, control.Transfer{Node: d.host.name})
	w.timeline.add(d.host.name, "operator: tests the killed unit with a transfer: %v", err)
	return true
}
