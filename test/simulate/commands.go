package simulate

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// commandSpan draws how long a pause or freeze lasts: from 1 to 20 times detect.
func (n *nemesis) commandSpan() time.Duration { return n.rng.between(n.times(1), n.times(20)) }

// pause keeps a host from holding for a while, as `vipd pause` does.
func (n *nemesis) pause() {
	h, d := n.host(), n.commandSpan()
	x := n.daemonOf(h)
	if x == nil || !x.ready.Load() {
		return
	}
	n.timeline.add(h.name, "operator: pause, for %s", d)
	healed, resumed := n.healed, new(atomic.Bool)
	n.running.Go(func() {
		if !resumed.Load() && x.setPaused(true, healed) {
			n.count(&n.totals.Pauses)
		}
	})
	for _, part := range h.parts() { // the pause of the default group also covers dormant groups
		part.world.mu.Lock()
		part.resume = true
		part.world.mu.Unlock()
	}
	n.later(d, func() {
		resumed.Store(true)
		n.timeline.add(h.name, "operator: resume")
		x.setPaused(false, healed)
	})
}

// resumes counts the resume commands that can reach one group of a host.
type resumes struct{ begun, ended int }

// setPaused does what `vipd pause` and `vipd resume` do. If given is closed or the session has ended before
// the daemon gets the command, setPaused does nothing.
func (d *vipd) setPaused(paused bool, given <-chan struct{}) bool {
	d.process.pass()
	select {
	case <-given:
		return false
	default:
	}
	switch {
	case d.host.session() != d:
		return false
	case paused:
		return d.pause()
	}
	return d.resume()
}

// pause pauses the host, and expects it to begin no lease from then on, unless a resume has overlapped the
// command: the daemon may have carried out the two in either order.
func (d *vipd) pause() bool {
	h, w := d.host, d.host.world
	w.mu.Lock()
	before := h.resumes
	w.mu.Unlock()
	if d.operators.Pause(context.Background(), control.Target{}) != nil || d.process.dead.Load() {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if h.resumes.begun == before.ended && h.daemon == d {
		h.paused = pauseRecord{by: h.disk.contents(), since: time.Now()}
		if s := d.agent.State(); s.Lease.Held || s.Orders.Unrelieved {
			h.paused.holder = d
		}
	}
	return true
}

// resume resumes the host. In the default group that also covers the groups that are not in the host's file.
func (d *vipd) resume() bool {
	var covered []*host
	for _, part := range d.host.parts() {
		if part == d.host || d.settings.Load().In(part.settings.Group).Node.Witness {
			covered = append(covered, part)
			part.world.mu.Lock()
			part.resumes.begun, part.paused, part.units.leftAlone = part.resumes.begun+1, pauseRecord{}, time.Time{}
			part.world.mu.Unlock()
		}
	}
	err := d.operators.Resume(context.Background(), control.Target{})
	for _, part := range covered {
		part.world.count(&part.resumes.ended)
	}
	resumed := err == nil && !d.process.dead.Load()
	d.host.world.mu.Lock()
	defer d.host.world.mu.Unlock()
	if u := &d.host.units; resumed && u.unmanaged && !d.node.Paused() {
		u.unmanaged, u.touched = false, time.Now()
	}
	return resumed
}

// resumeAll undoes all pauses of a round, also on a host that has recorded the pause and whose daemon
// is down.
func (w *world) resumeAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		if h.resume {
			h.resume, h.paused = false, pauseRecord{}
			w.running.Go(func() { w.resume(h) })
		}
	}
}

func (w *world) resume(h *host) {
	for !w.isOver() {
		if d := w.daemonOf(h); d != nil && d.ready.Load() && d.setPaused(false, nil) {
			return
		}
		time.Sleep(w.detect / 10)
	}
}

func (w *world) isOver() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.over
}

// freeze keeps the lease where it is for a while.
func (n *nemesis) freeze() {
	d, lasts := n.anyAlive(), n.commandSpan()
	if d == nil {
		return
	}
	n.command(d, "freeze", d.node.Orders.Freeze, func(err error) {
		if err == nil {
			n.totals.Freezes++
		}
	})
	n.later(lasts, func() {
		if d := n.holderOrAny(); d != nil {
			n.startThaw()
			n.command(d, "thaw", d.node.Orders.Thaw, func(error) {})
		}
	})
}

// rotate replaces the CA of the cluster. Hosts that are away meanwhile must find the way back.
func (n *nemesis) rotate() {
	d := n.anyAlive()
	if d == nil {
		return
	}
	n.rotated = true
	n.command(d, "rotate", d.node.PKI.Rotate, func(err error) {
		if err == nil {
			n.totals.Rotations++
		}
	})
}

// reload reloads a daemon with a changed configuration.
func (n *nemesis) reload() {
	d := n.anyAlive()
	if d == nil {
		return
	}
	d.host.edited.Store(n.rng.in(2))
	n.command(d, "reload", d.reload, func(error) {})
}

func (w *world) holderOrAny() *vipd {
	if d := w.serving(false); d != nil {
		return d
	}
	if ds := w.alive(); len(ds) > 0 {
		return ds[0]
	}
	return nil
}

// startThaw records that the lease may move again until the end of the round. The command itself may
// arrive late.
func (w *world) startThaw() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.thawing = true
}

// thaw ends a freeze that the round has left, or that arrived after the round.
func (w *world) thaw(holder *vipd) {
	if holder.node.Orders.Frozen() == nil {
		return
	}
	w.startThaw()
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	w.timeline.add(holder.host.name, "operator: thaw: %s", orDone(holder.node.Orders.Thaw(ctx)))
}

// repeatStop tells a stopping daemon up to twice more to stop.
func (n *nemesis) repeatStop(d *vipd) {
	for range n.rng.below(3) {
		n.timeline.add(d.host.name, "is told to stop once more")
		n.running.Go(func() { d.session.Stop() })
	}
}

// failWeightedCheck makes the check with a weight fail.
func (n *nemesis) failWeightedCheck() {
	h, d := n.host(), n.span()
	n.timeline.add(h.name, "weighted check fails for %s", d)
	h.weightedFails.Store(true)
	n.later(d, func() { h.weightedFails.Store(false) })
}

// injectHookFault makes a script fail or slow on all hosts, because the script talks to the same
// service everywhere.
func (n *nemesis) injectHookFault(state string) {
	d, fails, slow := n.span(), n.rng.in(2), n.rng.between(n.times(0.1), n.times(3))
	if fails {
		slow = 0
	}
	n.timeline.add("nemesis", "%s hooks for %s: fail %v, take up to %s", state, d, fails, slow)
	for _, h := range n.hosts {
		t := h.scripts.faultOf(state)
		t.fails.Store(fails)
		t.slow.Store(int64(slow))
		n.later(d, t.end)
	}
}

func (n *nemesis) injectPrepareFault() { n.injectHookFault(prepare) }

func (n *nemesis) injectFenceFault() { n.injectHookFault(fence) }
