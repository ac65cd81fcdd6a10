package simulate

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/health"
)

// exclusiveCheck returns the check that asks whether the host is the primary. A reload may rename it. Outside
// of [changePrimary] it passes on all hosts, so that any of them can hold.
func (h *host) exclusiveCheck() health.Check {
	c := health.Check{
		Name: "primary", Probe: health.Script{Command: []string{"is-primary"}}, Exclusive: true,
		Interval: max(time.Second, h.world.detect/4), Timeout: 5 * time.Second, Fall: 2, Rise: 1,
	}
	if h.renamed.Load() {
		c.Name = "is-primary"
	}
	return c
}

// checkPrimary runs in place of the exclusive check.
func (d *vipd) checkPrimary(ctx context.Context) error {
	w := d.host.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if !d.host.replica.Load() {
		if !d.excluded.IsZero() {
			w.upheld(invExclusiveCheck)
		}
		d.excluded = time.Time{}
		return ctx.Err()
	}
	if d.excluded.IsZero() && d.ready.Load() && d.agent.State().Health.Excluded != "" && !d.agent.State().Addresses.Bound {
		d.excluded = time.Now()
	}
	return errors.New("not the primary")
}

// checkPrimaryStarts checks that a host which knows that it is a replica does not start the service. The
// caller holds w.mu.
func (w *world) checkPrimaryStarts(d *vipd) {
	if h := d.host; !d.excluded.IsZero() {
		w.judgeLocked(invExclusiveCheck, false).unlessStalled(h).
			orFail("%s starts the service, and its exclusive check has not passed for %s", h.name, time.Since(d.excluded))
	}
}

// changePrimary makes the exclusive check fail everywhere, and then pass on one host, which may be the old
// primary. An operator may rename the check in between.
func changePrimary(n *nemesis) {
	next, gap := n.host(), 2*n.hosts[0].exclusiveCheck().Interval+2*n.span()
	n.timeline.add("nemesis", "no host is the primary for %s, and then %s", gap, next.name)
	for _, h := range n.hosts {
		h.replica.Store(true)
		n.later(gap+n.span(), func() { h.replica.Store(false) })
	}
	n.later(gap, func() { next.replica.Store(false) })
	if h := pick(n.rng, n.hosts); n.vips == nil && h.parent == nil {
		n.later(gap*3/4, func() {
			if d := h.session(); d != nil {
				h.renamed.Store(!h.renamed.Load())
				n.command(d, "reload, with the check renamed", d.reload, func(error) {})
			}
		})
	}
}
