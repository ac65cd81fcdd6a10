package simulate

// With [Profile.VIPAfter], each group has the key vip_after, which names its first unit. The caller of each check holds w.mu.

// checkPlaceAtBind is called when a host binds an address that it does not have. One that was removed by hand is
// simply bound again.
func (w *world) checkPlaceAtBind(h *host) {
	if d, first := h.daemon, h.unitNames()[0]; w.profile.VIPAfter && !d.script.up && h.kernel.isOpen(h.clock.now()) {
		w.judgeLocked(invVIPInItsPlace, h.units.systemd.Peek(first).Running()).unless(exUnitsTouched, !h.units.quiet()).unlessStalled(h).
			orFail("%s binds the address before %s runs", h.name, first)
	}
}

// checkPlaceAtJob is called when vipd starts a unit, or stops one that runs.
func (w *world) checkPlaceAtJob(h *host, unit string, start bool) {
	k, now := &h.kernel, h.clock.now()
	switch {
	case !w.profile.VIPAfter || !k.isOpen(now):
	case start && unit == h.unitNames()[1]:
		w.judgeLocked(invVIPInItsPlace, k.has(now)).unlessStalled(h).orFail("%s starts %s before it has the address", h.name, unit)
	case !start && unit == h.unitNames()[0]:
		w.judgeLocked(invVIPInItsPlace, !k.has(now)).unlessStalled(h).orFail("%s stops %s, and still has the address", h.name, unit)
	}
}
