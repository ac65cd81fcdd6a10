package simulate

import (
	"slices"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
)

// inspectContacts notes which machines have reason not to answer which. The caller holds w.mu of the default group.
func (w *world) inspectContacts() {
	c := w.census
	c.mu.Lock()
	defer c.mu.Unlock()
	calm := func(h *host) bool {
		d := h.daemon
		return d != nil && d == c.daemons[h] && d.ready.Load() && d.member && !d.stopping && !h.noDescriptors.Load() && time.Since(h.disturbed) > w.detect
	}
	for _, h := range w.hosts {
		for _, o := range w.hosts {
			if !calm(h) || !calm(o) || w.network.impaired(h.address, o.address) || w.network.impaired(o.address, h.address) {
				c.contacts[[2]*host{h, o}], c.troubled = time.Now(), time.Now()
			}
		}
		if h.diskFull.Load() || h.disk.isFaulty() {
			c.troubled = time.Now()
		}
	}
	for _, h := range w.hosts {
		c.daemons[h] = h.daemon
	}
}

// hasAnswered reports whether nothing has kept the machine of h from answering that of asker for so long.
func (h *host) hasAnswered(asker *host, long time.Duration) bool {
	c := h.world.census
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.contacts[[2]*host{h.machine(), asker.machine()}]) > long
}

// inspectReports notes which daemons have a failed stop in their copy of the cluster's log.
func (w *world) inspectReports() {
	for _, m := range w.hosts {
		for _, h := range m.parts() {
			if h.tenure().failed.IsZero() {
				continue
			}
			for _, d := range w.alive() {
				if d.knowsFailedStop(h) {
					h.note(func(t *tenure) { t.report(d.process) })
				}
			}
		}
	}
}

func (d *vipd) knowsFailedStop(h *host) bool {
	log, _ := d.node.Dirty()
	return slices.ContainsFunc(log.Records(), func(r dirty.Record) bool {
		return r.Name == h.name && slices.ContainsFunc(r.Runs, func(run dirty.Run) bool { return run.Group == h.settings.Group && run.Failure != "" })
	})
}

func (t *tenure) report(to *process) {
	if t.reported == nil {
		t.reported = make(map[*process]time.Time)
	}
	if _, known := t.reported[to]; !known && !t.failed.IsZero() {
		t.reported[to], t.wasBlocking = time.Now(), true
	}
}

// mustKnowFailedStop reports whether a stop had failed on o when d got its lease, and either was in its log, or no fault
// can have kept it from there. The caller holds world.mu.
func (d *vipd) mustKnowFailedStop(o *host) bool {
	w, opened := d.host.world, d.host.kernel.opened
	w.census.mu.Lock()
	defer w.census.mu.Unlock()
	t := w.census.of(o)
	if at, known := t.reported[d.process]; known && !at.After(opened) {
		return true
	}
	if t.urgent { // the hook is cancelled only after the switchover
		return false
	}
	return !t.failed.IsZero() && !t.failed.After(opened) && t.failed.Sub(w.census.troubled) > 3*w.detect
}

// impaired reports whether a link is worse than a good one.
func (n *network) impaired(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return *n.link(from, to) != n.near
}

func (d *disk) isFaulty() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.faults != diskFaults{}
}
