package simulate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
)

// With [Profile.Staged], an operator runs one of these procedures on the healthy cluster after each round. Each has
// several steps, and an outcome that further faults would excuse.

// procedure gets the daemon of the default group's holder.
type procedure struct {
	name string
	fits func(Profile) bool
	run  func(n *nemesis, holder *vipd)
}

var procedures = []procedure{
	{"confirm the failed item", func(p Profile) bool { return p.Units && !p.Watchdog }, (*nemesis).confirmOnAnotherMember},
	{"start a copy by hand", hasResources, (*nemesis).startCopyByHand},
	{"boot with a failing agent", func(p Profile) bool { return p.OCF && p.Watchdog }, (*nemesis).bootWithFailingAgent},
	{"replace the holder", func(p Profile) bool { return p.Nodes == 3 && !p.Watchdog }, (*nemesis).replaceHolder},
	{"shut the site down", func(p Profile) bool { return p.Nodes == 3 }, (*nemesis).shutSiteDown},
}

func (n *nemesis) runProcedure() {
	n.rng = newRandom(n.seed, 500_000+n.begun)
	fitting := slices.DeleteFunc(slices.Clone(procedures), func(p procedure) bool { return !p.fits(n.profile) })
	if len(fitting) == 0 || !n.hosts[0].fences() || !n.awaitCalm() {
		return
	}
	p := pick(n.rng, fitting)
	n.timeline.add("run", "procedure: %s", p.name)
	if p.run(n, n.serving(true)); !n.failed() {
		n.repairFenced()
		n.checkServed(p.name)
		n.checkRecovery()
	}
}

// awaitCalm waits until all hosts run and are healthy, and each group has kept its holder for a while.
func (w *world) awaitCalm() bool {
	calm := time.Now()
	for end := calm.Add(5 * time.Minute); time.Since(calm) < 3*w.detect; time.Sleep(w.detect / 4) {
		if w.failed() || time.Now().After(end) {
			return false
		}
		for _, h := range w.hosts {
			if slices.ContainsFunc(h.parts(), func(part *host) bool { return !part.isCalm() }) {
				calm = time.Now()
			}
		}
	}
	return w.serving(true) != nil
}

func (h *host) isCalm() bool {
	d, holder := h.session(), h.world.serving(true)
	if d == nil || holder == nil {
		return false
	}
	s := d.agent.State()
	isIdle := !s.Hook.Running && s.Move.Stage == agent.Staying
	return isIdle && s.Backoff.Failure == "" && s.Hook.Obstacle == "" && s.MayRun() == (d == holder)
}

func (w *world) checkServed(after string) {
	w.judge(invProofArrives, w.awaitAllServed()).orFail("a group is not served; the procedure is: %s", after)
}

// waitUntil reports whether something happens within a minute and some detect times.
func (w *world) waitUntil(happened func() bool) bool {
	for end := time.Now().Add(time.Minute + 10*w.detect); !happened(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) || w.failed() {
			return false
		}
	}
	return true
}

// checkNoneFenced returns a function that checks that no host has been fenced or reset since.
func (w *world) checkNoneFenced() func() {
	count := func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.totals.Fencings + w.totals.Resets
	}
	before := count()
	return func() { w.judge(invCleanHostStaysOn, count() == before).orFail("a clean host was fenced or reset") }
}

// confirmOnAnotherMember confirms a failed unit, while the one below it takes its time and the fence device is dead.
func (n *nemesis) confirmOnAnotherMember(d *vipd) {
	h := d.host
	h.scripts.device.dead.Store(true)
	defer h.scripts.device.dead.Store(false)
	h.units.systemd.Slow(h.unitNames()[0], 2*time.Second)
	defer h.units.systemd.Slow(h.unitNames()[0], 0)
	h.stickLastUnit()
	ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
	defer cancel()
	_, _ = d.operators.Transfer(ctx, control.Transfer{Hasty: true}) // it reports the failed stop
	time.Sleep(n.span())
	h.confirmLastUnit(n.others(h)[0].session())
	n.checkServed("a confirmation")
}

// startCopyByHand mounts the disk on an unmanaged host during `vipd service stop`, and tries to end that stop at once.
func (n *nemesis) startCopyByHand(d *vipd) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*n.commandTimeout())
	defer cancel()
	h := n.host()
	h.editFencing(func(*bmc) {}) // the operator starts what the file says, and an earlier reload may have failed
	if !n.awaitCalm() {
		return
	}
	n.mu.Lock()
	h.units.unmanaged = true
	n.mu.Unlock()
	for _, part := range h.parts() {
		part.world.mu.Lock()
		part.resume = true
		part.world.mu.Unlock()
	}
	if d.operators.StopService(ctx) == nil && h.session().operators.UnmanageService(ctx) == nil {
		time.Sleep(n.span())
		h.setResources(true)
		err := n.host().session().operators.StartService(ctx)
		n.judge(invCopyBlocksStart, err != nil).orFail("the service may start, and its resource runs on %s", h.name)
	}
	if n.resumeAll(); n.group != nil {
		n.group.resumeAll()
	}
	n.waitUntil(n.startEverywhere)
}

// bootWithFailingAgent cuts the holder's power. It is back before the wait for its watchdog is over, without its storage.
func (n *nemesis) bootWithFailingAgent(d *vipd) {
	h := d.host
	h.scripts.device.dead.Store(true)
	h.retire()
	n.mu.Lock()
	for _, action := range []string{"start", "stop", "monitor"} {
		h.breakAgent(action, 1)
	}
	n.mu.Unlock()
	time.Sleep(n.span())
	h.reinstate()
	n.checkServed("a boot with a failing agent")
	h.heal()
}

func (h *host) machineID() string {
	if n := h.generation.Load(); n > 0 {
		return fmt.Sprint(h.name, "-", n)
	}
	return h.name
}

// replaceHolder lets the holder die with its fence device. It or another machine joins under its name and address, and
// then the device works again.
func (n *nemesis) replaceHolder(d *vipd) {
	h, id, another := d.host, d.node.Status().ID, n.rng.in(2)
	h.scripts.device.dead.Store(true)
	h.retire()
	if h.wipe(); another {
		h.generation.Add(1)
	}
	time.Sleep(n.span())
	if h.reinstate(); !n.mustJoinAll("as a replacement") {
		return
	}
	time.Sleep(hookTimeout)
	check := n.checkNoneFenced()
	h.scripts.device.dead.Store(false)
	if time.Sleep(2 * hookTimeout); another {
		for _, part := range n.others(h)[0].parts() {
			if member := part.session(); member != nil {
				member.confirmMember(id)
			}
		}
	}
	n.checkServed("a replacement")
	check()
}

// shutSiteDown stops all daemons in a random order. One host, mostly the last holder, boots after the others serve.
func (n *nemesis) shutSiteDown(*vipd) {
	check, hosts := n.checkNoneFenced(), n.others(nil)
	for _, h := range hosts {
		d := h.session()
		n.timeline.add(h.name, "is shut down")
		n.mu.Lock()
		h.down, d.stopping = true, true
		n.mu.Unlock()
		if d.session.Stop(); n.rng.in(2) {
			n.waitUntil(d.process.dead.Load)
		}
		time.Sleep(pick(n.rng, []time.Duration{0, n.rng.upTo(50 * time.Millisecond), n.span()}))
	}
	n.waitUntil(func() bool { return !slices.ContainsFunc(hosts, func(h *host) bool { return n.daemonOf(h) != nil }) })
	late := slices.MaxFunc(hosts, func(a, b *host) int { return a.tenure().busy.Compare(b.tenure().busy) })
	for _, h := range hosts {
		h.retire()
		n.mu.Lock()
		h.down = false
		n.mu.Unlock()
	}
	for _, h := range n.others(late) {
		h.reinstate()
	}
	n.checkServed("a shutdown of the site")
	check()
	late.reinstate()
}
