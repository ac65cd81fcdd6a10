package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/agent"
)

// The invariants in this file say that vipd's own rules keep no healthy host from serving: neither a failed stop on a
// host that has gone, nor a back-off while nobody serves. The caller of each function holds w.mu.

// repairBound is how soon after a repair clients must be served.
const repairBound = 45 * time.Second

// needsProof reports whether the group of h has fencing or storage.
func (h *host) needsProof() bool {
	p := h.world.profile
	if h.machine().lacksFencing.Load() {
		return p.OCF || p.VIPAfter
	}
	return h.settings.Fences() || !mayNeedNoProof(p)
}

// mayCountAsCrashed reports whether a failed stop on h may have lapsed for another host, because h has not been
// answering.
func (h *host) mayCountAsCrashed(asker *host) bool {
	d, t := h.daemon, h.tenure()
	isEnding := d == nil || d.process != t.starter || d.agent.State().Orders.Stopping
	return !h.needsProof() && (isEnding || !h.hasAnswered(asker, time.Since(t.failed)))
}

// hasSignOfEnd reports whether h has a sign that what its hooks have started has ended.
func (h *host) hasSignOfEnd() bool {
	return !h.needsProof() && (h.world.profile.Units || h.tenure().hasCrashed || h.units.systemd.ShuttingDown(context.Background()))
}

// inspectLapse checks that a holder soon ceases to wait for a host whose daemon has ended.
func (w *world) inspectLapse(d *vipd) {
	h, state := d.host, d.agent.State()
	var gone []string
	for _, o := range w.hosts {
		if o.daemon == nil && !o.needsProof() {
			gone = append(gone, o.name)
		}
	}
	waits := slices.ContainsFunc(state.Clearance.Names(), func(name string) bool { return slices.Contains(gone, name) })
	due := state.Lease.Held && len(gone) > 0 && !h.needsProof()
	w.judgeDuty(invFailedStopLapses, h, &h.service.lapse, due, !waits, 4*w.detect+2*time.Second).
		orFail("%s waits for %v, where vipd does not run", h.name, gone)
}

// inspectRetries checks that a leader whose service has failed does not wait for longer than [repairBound].
func (w *world) inspectRetries(d *vipd) {
	h, s := d.host, d.agent.State()
	isLeftAlone := s.Lease.Frozen || s.Orders.Paused || s.Service.Drill
	due := s.Lease.Leading && s.Service.Failed && !isLeftAlone && s.Move.Stage == agent.Staying
	tries := !s.Backoff.Service || s.Hook.Running || time.Since(s.Hook.Since) < 5*time.Second+w.detect
	w.judgeDuty(invKeepsTrying, h, &h.service.retry, due, tries, repairBound).
		unless(exSlowStart, h.units.warmUp > 0).
		orFail("%s has not tried its service for %s", h.name, time.Since(s.Hook.Since))
}
