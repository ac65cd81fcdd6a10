package simulate

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/services/systemd"
)

// An operator who follows the hints that name `vipd confirm-stopped`, and never confirms what is not true.

var (
	confirmHint   = regexp.MustCompile("`vipd confirm-stopped ([^` ]+)`")
	nameTakenHint = regexp.MustCompile("has taken the name of the previous holder .*" + confirmHint.String())
)

// hinted returns the machine that a warning in the status of d asks to confirm; nil if there is none.
func (d *vipd) hinted() *host { return d.namedBy(confirmHint) }

func (d *vipd) namedBy(hint *regexp.Regexp) *host {
	w := d.host.machine().world
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	s, _ := d.operators.Status(ctx) // without a status there is no hint
	if match := hint.FindStringSubmatch(strings.Join(s.Complete().Warnings, "\n")); match != nil {
		return w.named(match[1])
	}
	return nil
}

// followHint reads the status of some member. If that asks for it, the operator makes a host clean and confirms that.
func followHint(n *nemesis) {
	if d := n.anyAlive(); d != nil {
		n.running.Go(func() {
			if m := d.hinted(); m != nil {
				d.confirmOff(m)
			}
		})
	}
}

// confirmOff switches a machine off, confirms that on d, and switches it on again.
func (d *vipd) confirmOff(m *host) {
	defer m.attend()()
	m.cutPower("is switched off by an operator")
	d.confirm(m)
}

func (d *vipd) confirm(m *host) { d.confirmMember(m.name) }

// confirmMember confirms a host by its name or ID.
func (d *vipd) confirmMember(who string) {
	ctx, cancel := context.WithTimeout(context.Background(), d.host.world.commandTimeout())
	defer cancel()
	if !d.process.dead.Load() {
		d.host.world.pairing.setUnmet(d.host.machine(), false)
		d.host.world.timeline.add(d.host.name, "operator: confirm-stopped %s: %s", who, orDone(d.operators.ConfirmStopped(ctx, control.Target{Node: who})))
	}
}

// confirmReplaced follows the hint of a new machine about the destroyed one whose name it has. No other host has fenced
// that in a group that only it had. It reports whether there was such a hint.
func (w *world) confirmReplaced() bool {
	for _, d := range w.alive() {
		m := d.host.machine()
		if m.generation.Load() > 0 && d.agent.State().Lease.Held && d.hinted() == m {
			d.confirm(m)
			return true
		}
	}
	return false
}

// confirmLost follows the hint about a host that `vipd recover` has left out, and whose name a new one took before the
// fence. It does so once per loss, and reports whether it did.
func (w *world) confirmLost() bool {
	if d := w.serving(false); d != nil {
		if m := d.namedBy(nameTakenHint); m != nil && w.named(m.name).losses.Load() > 0 {
			w.named(m.name).losses.Add(-1)
			d.confirm(m)
			return true
		}
	}
	return false
}

// confirmOrphans follows the hints about machines with a group that has left their files before its service had
// stopped. No daemon looks after that any more, so only an operator can give proof. It reports whether there was one.
func (w *world) confirmOrphans() bool {
	for _, m := range w.hosts {
		if !slices.ContainsFunc(m.parts(), (*host).isOrphan) {
			continue
		}
		for _, asked := range w.hosts {
			for _, part := range asked.parts() {
				if d := part.session(); d != nil && w.exempts(exUnverifiedStop, d.hinted() == m) {
					m.stopConfirmed(part.settings.Group)
					d.confirm(m)
					return true
				}
			}
		}
	}
	return false
}

// isOrphan reports whether the group of h has left the file, and has not been seen to stop.
func (h *host) isOrphan() bool {
	return !h.hasGroupInFile() && h.tenure().unstopped
}

// stopConfirmed stops what a confirmation in a group would call stopped: the orphans, and what that group has left on a
// standby.
func (h *host) stopConfirmed(group string) {
	for _, part := range h.parts() {
		d := part.session()
		if part.isOrphan() || part.settings.Group == group && d != nil && d.agent.State().MayRun() && !d.agent.State().Lease.Held {
			part.stopByHand()
		}
	}
}

// stopByHand ends the service and the items of one group on a host.
func (h *host) stopByHand() {
	h.world.timeline.add(h.name, "operator: stops the service by hand")
	h.world.mu.Lock()
	h.units.touched, h.units.harmed, h.service = time.Now(), true, service{broken: h.service.broken}
	if d := h.daemon; d != nil {
		d.script.byHand = time.Now()
	}
	h.world.mu.Unlock()
	h.units.systemd.PowerOff()
	h.setResources(false)
	h.note((*tenure).endService)
	h.stopRoaming()
}

// confirmFailedItem lets the holder's last unit fail to stop. An operator ends only that, and confirms it on that host.
func confirmFailedItem(n *nemesis) {
	d := n.serving(true)
	if d == nil {
		return
	}
	d.host.stickLastUnit()
	n.transfer()
	n.later(n.span(), func() { d.host.confirmLastUnit(d) })
}

// stickLastUnit makes the next stop of the last unit fail, so that the earlier items run on.
func (h *host) stickLastUnit() {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.world.timeline.add(h.name, "its last unit leaves processes behind")
	h.units.stuck, h.units.harmed, h.units.touched = true, true, time.Now()
	h.units.systemd.Leave(h.unitNames()[1], systemd.Remains{Process: 4711})
}

// confirmLastUnit kills what stickLastUnit has left, and confirms that on d.
func (h *host) confirmLastUnit(d *vipd) {
	h.world.mu.Lock()
	h.unstickUnits()
	if own := h.daemon; own != nil && own.ready.Load() && own.agent.State().Run.Failure != "" { // the hook has failed too
		own.script.byHand, h.service = time.Now(), service{broken: h.service.broken}
		h.note((*tenure).endService)
	}
	h.world.mu.Unlock()
	d.confirm(h)
}
