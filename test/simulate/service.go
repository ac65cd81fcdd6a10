package simulate

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
)

// service is what the notify script of a host starts and stops, and what its holder check tests.
// world.mu guards all fields.
type service struct {
	listens time.Time // from when on the started service answers; zero while it is stopped
	dead    time.Time // since when it hangs; only a stop ends that. Zero if it does not hang
	broken  bool      // it hangs at each start

	checkID      int       // of the holder checks, when they were last inspected
	checkedSince time.Time // when checkID was first seen

	lapse, retry duty // see orderly.go
}

// holderCheck returns the check that runs on the holder only.
func (w *world) holderCheck() health.Check {
	interval := max(time.Second, w.detect/4)
	return health.Check{
		Name: "app", Probe: health.Script{Command: []string{"check-app"}}, Holder: true,
		Interval: interval, Timeout: 5 * time.Second, Fall: 2, Rise: 1, StartPeriod: 5 * interval,
	}
}

// notified does to the service what a notify script has done that succeeded. A service needs longer to
// start than fall allows, so only the start period keeps it from failing. The caller holds world.mu.
func (h *host) notified(role agent.Role) {
	h.notifications.Add(1)
	switch s := &h.service; {
	case role != agent.Master:
		s.listens, s.dead = time.Time{}, time.Time{}
	case s.listens.IsZero():
		s.listens = time.Now().Add(h.world.holderCheck().StartPeriod/2 + h.units.warmUp)
		if s.broken {
			s.dead = time.Now()
		}
	}
}

// killService makes the service hang if it runs.
func (h *host) killService() {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	if s := &h.service; !s.listens.IsZero() && s.dead.IsZero() {
		s.dead = time.Now()
	}
}

// breakService says whether the service hangs at each start from now on.
func (h *host) breakService(broken bool) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.service.broken = broken
}

// answers reports whether the service would answer a client. The caller holds world.mu.
func (s *service) answers() bool {
	return !s.listens.IsZero() && !time.Now().Before(s.listens) && s.dead.IsZero()
}

// checkService runs in place of the holder check. A run takes a while, so that a hook can run into it.
func (d *vipd) checkService(ctx context.Context) error {
	w := d.host.world
	w.checksService(ctx, d)
	select {
	case <-time.After(w.holderCheck().Interval / 5):
	case <-ctx.Done():
	}
	if !w.checksService(ctx, d) {
		return errors.New("connection refused")
	}
	return ctx.Err()
}

// checksService is called while a holder check runs, and reports whether the service answers. The check
// may run only between a MASTER hook that has succeeded and the next hook.
func (w *world) checksService(ctx context.Context, d *vipd) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx.Err() == nil && !d.process.dead.Load() {
		w.judgeLocked(invCheckNeedsStart, d.script.up).orFail("%s: the holder check runs, and the service is not started", d.host.name)
	}
	answers := d.host.service.answers()
	d.host.note(func(t *tenure) { t.hasCrashed = !answers })
	return answers
}

// deadServiceBound is how long an undisturbed holder may take to notice that its service is dead.
func (w *world) deadServiceBound() time.Duration {
	c := w.holderCheck()
	return c.StartPeriod + time.Duration(c.Fall+1)*c.Interval + hookTimeout + w.tolerance()
}

// inspectService checks that an undisturbed holder notices in time that its service is dead: it reports
// the service as down, and hands over to any host that is ready. The caller holds w.mu.
func (w *world) inspectService(h *host) {
	d, s := h.daemon, &h.service
	if d == nil || !d.ready.Load() {
		return
	}
	state := d.agent.State()
	checked := slices.ContainsFunc(d.settings.Load().Checks, func(c health.Check) bool { return c.Holder })
	if !checked || !state.Policy.HolderChecks || state.Service.ID != s.checkID {
		s.checkID, s.checkedSince = state.Service.ID, time.Now()
	}
	holding := state.Holding(time.Now())
	if s.dead.IsZero() || !d.script.up || !holding.Held || state.Move.Stage != agent.Staying {
		return
	}
	dead := min(time.Since(s.dead), time.Since(s.checkedSince), time.Since(d.script.since), time.Since(h.disturbed))
	if dead <= w.deadServiceBound() {
		return
	}
	if w.judgeLocked(invDeadServiceSeen, holding.Service == cluster.ServiceDown && !state.Told.Of(cluster.Member{}).Healthy).
		orFail("%s: the service has been dead for %s, and is reported as %q; the host says: %q", h.name, dead, holding.Service, state.Told.Reason) {
		s.checkedSince = time.Now() // report the failure only once
	}
}

// serviceDies makes the service of the holder hang.
func serviceDies(n *nemesis) {
	if d := n.serving(true); d != nil {
		n.timeline.add(d.host.name, "its service dies")
		d.host.killService()
	}
}

// serviceBreaks keeps the service from starting for a while, on one host or on all.
func serviceBreaks(n *nemesis) {
	hosts, d := []*host{n.host()}, 5*n.span()
	if n.rng.in(2) {
		hosts = n.hosts
	}
	for _, h := range hosts {
		n.timeline.add(h.name, "its service dies, and does not start for %s", d)
		h.breakService(true)
		h.killService()
		n.later(d, func() { h.breakService(false) })
	}
}
