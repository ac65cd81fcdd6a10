package simulate

import (
	"context"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// halt is what the operator's `vipd service stop` and `start` have done in a group. world.mu guards it.
type halt struct {
	used    bool // a stop has been ordered, and may arrive at any later time
	starts  int  // orders that have begun
	doubted bool // a start has failed, and may still arrive
	holds   bool // a stop has succeeded, and no start has begun
}

// stopEverywhere keeps the service stopped for a while.
func (n *nemesis) stopEverywhere() {
	d, lasts := n.anyAlive(), n.commandSpan()
	if d == nil {
		return
	}
	n.startThaw() // the VIP leaves a frozen holder too
	n.mu.Lock()
	before := n.halt
	n.halt.used = true
	n.mu.Unlock()
	n.command(d, "service stop", d.operators.StopService, func(err error) {
		n.halt.holds = n.halt.holds || err == nil && !before.doubted && n.halt.starts == before.starts
	})
	n.later(lasts, func() { n.running.Go(func() { n.startEverywhere() }) })
}

// startEverywhere ends a stop that a host knows of, and reports whether there was one.
func (w *world) startEverywhere() bool {
	for _, d := range w.alive() {
		if d.node.Orders.Halt() == nil {
			continue
		}
		w.mu.Lock()
		doubted := w.halt.doubted
		w.halt.starts, w.halt.holds, w.halt.doubted = w.halt.starts+1, false, true
		starts := w.halt.starts
		w.mu.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
		err := d.operators.StartService(ctx)
		cancel()
		w.timeline.add(d.host.name, "operator: service start: %s", orDone(err))
		w.mu.Lock()
		w.halt.doubted = doubted || err != nil || w.halt.starts != starts
		w.mu.Unlock()
		if err == nil {
			return true
		}
		d.confirmOutsiders(control.ErrorOf(err).Advice)
	}
	return false
}

// confirmOutsiders follows the advice of a refused start about an unmanaged host that has lost its data. Its daemon
// runs, but cannot answer for the member that it was.
func (d *vipd) confirmOutsiders(advice string) {
	for _, other := range d.host.machine().world.alive() {
		m := other.host
		if len(other.node.Status().Members) > 0 || !strings.Contains(advice, "`vipd confirm-stopped "+m.name+"`") {
			continue
		}
		for _, part := range m.parts() {
			part.stopByHand()
		}
		d.confirm(m)
	}
}

// checkNotHalted is called when vipd starts something. The caller holds w.mu.
func (w *world) checkNotHalted(h *host) {
	if w.halt.used {
		w.judgeLocked(invStoppedStays, !w.halt.holds).unlessStalled(h).orFail("%s starts the service, which an operator has stopped", h.name)
	}
}

// unmanage leaves the service on a host to the operator, until the end of the round.
func (n *nemesis) unmanage() {
	h := n.host()
	d := n.daemonOf(h)
	if d == nil || !d.ready.Load() {
		return
	}
	for _, part := range h.parts() { // the pause of the default group also covers dormant groups
		part.world.mu.Lock()
		part.resume = true
		part.world.mu.Unlock()
	}
	n.mu.Lock()
	h.units.unmanaged = true
	before := h.resumes
	n.mu.Unlock()
	healed := n.healed
	n.command(d, "service unmanage", func(ctx context.Context) error {
		select {
		case <-healed:
			return context.Canceled
		default:
			return d.operators.UnmanageService(ctx)
		}
	}, func(err error) {
		if err == nil && h.resumes.begun == before.ended {
			h.units.leftAlone = time.Now()
		}
	})
}
