package simulate

import (
	"context"
	"slices"
	"sync"
	"time"
)

// A device carries a request out whatever becomes of the agent. The invariants here judge what comes of that.

const (
	// switchTime is the longest time that a pair's device usually takes.
	switchTime = 2 * time.Second
	// slowSwitchTime is the longest with [Profile.SlowDevices], whose agent has agentLimit in its metadata.
	slowSwitchTime = hookTimeout * 3 / 2
	agentLimit     = hookTimeout + slowSwitchTime
)

// acceptedFence is a request that a device has yet to carry out.
type acceptedFence struct {
	by *vipd
	at time.Time
}

// acceptedFences are those of one device.
type acceptedFences struct {
	mu  sync.Mutex // taken last
	all []*acceptedFence
}

func (a *acceptedFences) add(f *acceptedFence) (remove func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all = append(a.all, f)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.all = slices.DeleteFunc(a.all, func(o *acceptedFence) bool { return o == f })
	}
}

func (a *acceptedFences) isBusy() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.all) > 0
}

// ofLiving returns the requests whose daemon still runs.
func (a *acceptedFences) ofLiving() []*acceptedFence {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(a.all), func(f *acceptedFence) bool { return f.by.process.dead.Load() })
}

// requestFence has a host's device switch it off, and waits for that until ctx is done.
func (d *vipd) requestFence(ctx context.Context, name string) error {
	own := d.host.machine()
	w := own.world
	target := w.named(name)
	if target == nil {
		return nil
	}
	takes := time.Duration(target.scripts.device.takes.Load())
	if w.pairing != nil {
		takes = max(takes, w.random.upTo(switchTime))
		w.checkMayFence(own)
		w.judge(invOneStaysOn, len(own.scripts.device.accepted.ofLiving()) == 0).
			orFail("%s is about to be switched off, and has %s switched off too", own.name, name)
	}
	if takes == 0 {
		d.host.world.fenceHost(name)
		return nil
	}
	remove := target.scripts.device.accepted.add(&acceptedFence{d, time.Now()})
	done := make(chan struct{})
	w.running.Go(func() {
		defer close(done)
		target.awaitSwitch(ctx, takes)
		remove()
		d.host.world.fenceHost(name)
		target.scripts.device.switched.Store(target.boots.Load())
	})
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// awaitSwitch waits until the device of h has carried a request out. That ends early if an earlier request has switched h off
// and the agent, which asks once a second until ctx is done, sees that.
func (h *host) awaitSwitch(ctx context.Context, takes time.Duration) {
	for end := time.Now().Add(takes); time.Now().Before(end); {
		time.Sleep(min(time.Second, time.Until(end)))
		h.world.mu.Lock()
		isSwitchedOff := h.off && h.scripts.device.switched.Load() == h.boots.Load()
		h.world.mu.Unlock()
		if isSwitchedOff && ctx.Err() == nil {
			return
		}
	}
}

// checkNotRequested is called when a host starts its service. The caller holds w.mu.
func (w *world) checkNotRequested(h *host) {
	if !w.profile.SlowDevices {
		return
	}
	notice := w.detect + 2*time.Second
	isKnown := slices.ContainsFunc(h.machine().scripts.device.accepted.ofLiving(), func(f *acceptedFence) bool {
		return time.Since(f.at) > notice && h.hasAnswered(f.by.host, notice)
	})
	w.judgeLocked(invRequestHoldsOff, !isKnown).orFail("%s starts the service, and is about to be switched off", h.name)
}

// checkPeerFence checks that a host of a pair which serves all its groups leaves an idle peer on.
func (d *vipd) checkPeerFence() {
	own := d.host.machine()
	w := own.world
	if w.pairing.wanted() == "" || d.process.dead.Load() {
		return
	}
	lacksOne := slices.ContainsFunc(own.parts(), func(part *host) bool {
		x := part.session()
		return x != nil && x.settings.Load().HasVIP() && !part.isServing()
	})
	mayRun := slices.ContainsFunc(own.peer().parts(), func(part *host) bool { return !part.hasBeenIdle(3*w.detect + 3*time.Second) })
	w.judge(invFenceIsNeeded, lacksOne || mayRun).orFail("%s serves all its groups, and fences its idle peer", own.name)
}

// slowDownDevice lets a device take longer, up to more than its agent's timeout.
func slowDownDevice(n *nemesis) {
	h := n.host()
	takes := n.rng.upTo(slowSwitchTime)
	lasts := 3 * n.commandSpan()
	n.timeline.add(h.name, "its fence device takes %s, for %s", takes, lasts)
	h.scripts.device.takes.Store(int64(takes))
	n.later(lasts, func() { h.scripts.device.takes.Store(0) })
}

// withSlowDevices returns p with that fault.
func (p Profile) withSlowDevices() Profile {
	p.SlowDevices = true
	p.Weight["fence device slow"] = 4
	return p
}

// fenceHorizon is for how long the daemons must expect a request to take effect.
func (w *world) fenceHorizon() time.Duration {
	if w.profile.SlowDevices {
		return agentLimit
	}
	return hookTimeout
}
