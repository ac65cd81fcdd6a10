package simulate

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
)

// pairProcedures stage one failure each on a healthy pair, and judge what its mode promises for that. Each gets the
// holder of the default group.
var pairProcedures = []struct {
	name string
	run  func(n *nemesis, holder *host)
}{
	{"lose the standby", func(n *nemesis, h *host) { n.loseStandby(h, pick(n.rng, failures)) }},
	{"lose the holder", func(n *nemesis, h *host) { n.loseHolder(h, pick(n.rng, failures)) }},
	{"restart the holder", (*nemesis).restartQuietly},
	{"stop the holder", (*nemesis).stopHolder},
	{"block the peer port", (*nemesis).blockPeerPort},
	{"split the network", (*nemesis).splitPair},
	{"lose a freeze", (*nemesis).loseFreeze},
	{"keep a freeze", (*nemesis).keepFreeze},
	{"cut the site's power", func(n *nemesis, _ *host) { n.cutSitePower(n.rng.in(2)) }},
	{"replace a host", func(n *nemesis, h *host) { n.replacePeer(h, n.rng.in(2)) }},
	{"lose the holder of an unhealthy standby", (*nemesis).loseLastHealthy},
	{"interrupt the standby", func(n *nemesis, h *host) { n.interruptStandby(h, pick(n.rng, failures)) }},
	{"reboot the router", func(n *nemesis, h *host) { n.rebootRouter(h, n.rng.in(2)) }},
	{"return after an own takeover", (*nemesis).returnAfterOwnTakeover},
	{"return from a dead port", (*nemesis).returnFromDeadPort},
	{"split behind a blocked port", (*nemesis).splitBehindBlockedPort},
	{"sicken behind a blocked port", (*nemesis).sickenBehindBlockedPort},
	{"hang the holder's disk", (*nemesis).hangHoldersDisk},
	{"close the standby's firewall", (*nemesis).closeStandbysFirewall},
	{"lose the winner", (*nemesis).loseWinner},
	{"fence the holder of all groups", inModeFence((*nemesis).fenceOnce)},
	{"restart the switch", inModeFence((*nemesis).restartSwitch)},
	{"split with late devices", inModeFence((*nemesis).splitWithLateDevices)},
	{"pause the holder's VM", inModeFence((*nemesis).pauseHolder)},
	{"stop the service behind a blocked port", inModeFence((*nemesis).stopBehindBlockedPort)},
	{"lose the standby's packets", (*nemesis).loseStandbysPackets},
	{"fail a group's disk", (*nemesis).failGroupsDisk},
	{"drop all IP on the holder", (*nemesis).deafenHolder},
	{"lose the holder of a restored standby", (*nemesis).loseHolderOfRestored},
	{"abandon a suspended holder", (*nemesis).abandonSuspendedHolder},
}

func hasPairProcedures(p Profile) bool { return isPair(p) && !p.Operated }

// runPairProcedures runs a share of the procedures after a round, so that a run has each of them once.
func (n *nemesis) runPairProcedures(round int) {
	n.pairing.want(n.profile.Pair)
	if !n.mustJoinAll("in the first mode") {
		return
	}
	for i := range pairProcedures {
		n.rng = newRandom(n.seed, 500_000+uint64(i))
		if n.rng.below(n.profile.Rounds) != round || !n.awaitCalm() {
			continue
		}
		p := pairProcedures[i]
		n.timeline.add("run", "procedure: %s", p.name)
		n.pairing.settle()
		n.mu.Lock()
		n.recordTerm = 0
		n.mu.Unlock()
		if p.run(n, n.serving(true).host); !n.failed() {
			n.recoverPair()
		}
	}
}

func (n *nemesis) recoverPair() {
	n.heal()
	if n.checkRecovery(); n.group != nil && !n.failed() {
		n.checkGroupRecovery()
	}
}

// failure is a way in which a host falls silent. [nemesis.heal] ends it.
type failure struct {
	name  string
	begin func(n *nemesis, h *host)
}

var failures = []failure{
	{"power cut", func(_ *nemesis, h *host) { h.retire() }},
	{"killed daemon", func(_ *nemesis, h *host) { h.killForLong() }},
	{"hung daemon", func(_ *nemesis, h *host) { h.hangDaemon() }},
	{"pulled cable", func(n *nemesis, h *host) { n.unplug(h, false) }},
	{"dead switch port", func(n *nemesis, h *host) { n.unplug(h, true) }},
}

func (h *host) killForLong() {
	h.world.mu.Lock()
	h.retired = true
	d := h.daemon
	h.world.mu.Unlock()
	d.kill("is killed, and stays down", false)
}

// hangDaemon stops the daemon until something resumes it.
func (h *host) hangDaemon() {
	w, p := h.world, h.session().process
	w.timeline.add(h.name, "its daemon hangs")
	p.stop()
	w.running.Go(func() {
		for ; p.stopped.Load() != nil; time.Sleep(w.detect / 4) {
			w.mu.Lock()
			h.disturb(w.detect / 4)
			w.mu.Unlock()
		}
	})
}

// watchGates returns a function that reports whether the gates that are open on h now have stayed so.
func (h *host) watchGates() (stayedOpen func() bool) { return watchGatesOf(h.parts()) }

func watchGatesOf(parts []*host) (stayedOpen func() bool) {
	state := func(part *host) (time.Time, bool) {
		part.world.mu.Lock()
		defer part.world.mu.Unlock()
		return part.kernel.opened, part.kernel.isOpen(part.clock.now())
	}
	since := time.Now()
	held := slices.DeleteFunc(parts, func(part *host) bool { _, open := state(part); return !open })
	return func() bool {
		return !slices.ContainsFunc(held, func(part *host) bool {
			opened, open := state(part)
			return !open || opened.After(since)
		})
	}
}

// reached returns the hosts that answer a client of the group.
func (w *world) reached() []*host {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(w.openLocked(), func(h *host) bool { return h.isUnplugged() || h.dropsIP() || !h.kernel.has(h.clock.now()) })
}

// servesAlone reports whether clients reach h, and no other host, in each group that h has.
func (h *host) servesAlone() bool {
	return !slices.ContainsFunc(h.parts(), func(part *host) bool {
		return !part.settings.Node.Witness && !slices.Equal(part.world.reached(), []*host{part})
	})
}

// awaitAlone reports whether h serves alone in time.
func (h *host) awaitAlone(limit time.Duration) bool {
	for end := time.Now().Add(limit); !h.servesAlone(); time.Sleep(h.world.detect / 50) {
		if time.Now().After(end) || h.world.failed() {
			return h.world.failed()
		}
	}
	return true
}

// takeoverTime is how long a host may take to serve in place of a silent peer, without an operator. A fence includes the
// wait of the second host.
func (w *world) takeoverTime() time.Duration {
	if w.profile.Fenced {
		return 4*w.detect + 2*hookTimeout + w.fenceHorizon()
	}
	return 2*w.detect + time.Second
}

func (n *nemesis) loseStandby(holder *host, f failure) {
	stayedOpen := holder.watchGates()
	f.begin(n, holder.peer())
	time.Sleep(n.takeoverTime() + 2*n.detect)
	n.judge(invHolderOutlivesStandby, stayedOpen()).
		orFail("a gate of %s has closed after a %s of its peer", holder.name, f.name)
	if !n.failed() {
		n.restartQuietly(holder)
	}
}

// restartQuietly checks that `vipd restart` closes no gate of a host.
func (n *nemesis) restartQuietly(h *host) {
	stayedOpen := h.watchGates()
	n.mu.Lock()
	h.restarted.startTime, h.restarted.fails = 50*time.Millisecond, false
	n.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
	defer cancel()
	err := h.session().restart(ctx)
	n.timeline.add(h.name, "operator: restart: %s", orDone(err))
	time.Sleep(4 * n.detect)
	n.judge(invRestartKeepsVotes, err == nil && stayedOpen()).
		orFail("`vipd restart` has failed on %s (%v), or closed a gate", h.name, err)
}

func (n *nemesis) loseHolder(holder *host, f failure) {
	f.begin(n, holder)
	n.checkTakeover(holder.peer(), n.takeoverTime(), "a "+f.name)
}

// loseLastHealthy cuts the holder's power while its peer is unhealthy. That is the last resort, as among three hosts.
func (n *nemesis) loseLastHealthy(holder *host) {
	peer := holder.peer()
	if slices.ContainsFunc(peer.parts(), func(part *host) bool { return part.settings.ReleaseUnwell }) {
		return
	}
	for _, part := range peer.parts() {
		part.unhealthy.Store(true)
		defer part.unhealthy.Store(false)
	}
	time.Sleep(n.noticeTime() + 2*n.detect)
	holder.retire()
	n.checkTakeover(peer, n.takeoverTime()+boundDetects*n.detect, "a power cut, while it is unhealthy")
}

// checkTakeover checks that a host serves in place of its silent peer: in the mode confirm only after the operator has
// followed its hint.
func (n *nemesis) checkTakeover(h *host, limit time.Duration, after string) {
	if n.pairing.wanted() != pair.Confirm {
		n.judge(invPairTakesOver, h.awaitAlone(limit)).
			orFail("%s does not serve alone %s after %s", h.name, limit, after)
		return
	}
	time.Sleep(limit)
	d := n.await(h.session)
	if n.judge(invPairWaits, !slices.Contains(n.open(), h) && d.hinted() == h.peer()).
		orFail("after %s, %s holds without a confirmation, or does not ask for one", after, h.name) {
		return
	}
	h.peer().retire()
	time.Sleep(n.rng.upTo(n.detect))
	d.confirm(h.peer())
	n.judge(invPairTakesOver, h.awaitAlone(limit)).
		orFail("%s does not serve %s after %s and a confirmation", h.name, limit, after)
}

// stopHolder shuts the holder down. Its peer must serve without any ground for a takeover.
func (n *nemesis) stopHolder(holder *host) {
	check, d, peer := n.checkNoneFenced(), holder.session(), holder.peer()
	n.timeline.add(holder.name, "is shut down")
	n.recable(func(c *cabling) { c.gatewayDown = true })
	n.mu.Lock()
	holder.down, d.stopping = true, true
	n.mu.Unlock()
	d.session.Stop()
	n.waitUntil(d.process.dead.Load)
	holder.retire()
	served := peer.awaitAlone(n.detect/2 + time.Second)
	n.recable(func(c *cabling) { c.gatewayDown = false })
	stayedOpen := peer.watchGates()
	time.Sleep(n.takeoverTime())
	n.judge(invStopIsSwitchover, served && stayedOpen()).
		orFail("%s has stopped cleanly, and %s does not serve throughout", holder.name, peer.name)
	check()
}

func (n *nemesis) blockPeerPort(holder *host) {
	check, first, second := n.checkNoneFenced(), holder.watchGates(), holder.peer().watchGates()
	n.cutLink(holder, holder.peer())
	n.recable(func(c *cabling) { c.dropsPings = true })
	time.Sleep(n.takeoverTime() + 2*n.detect)
	n.judge(invBlockedPortStays, first() && second()).
		orFail("only the peer port and ping are blocked, and a holder's gate has closed")
	check()
}

func (n *nemesis) splitPair(holder *host) {
	stayedOpen := holder.watchGates()
	n.setSplit(true)
	switch n.pairing.wanted() {
	case pair.Confirm:
		time.Sleep(n.takeoverTime())
		n.judge(invHolderOutlivesStandby, stayedOpen()).orFail("a gate of %s has closed in a split", holder.name)
	case pair.Fence:
		n.checkFencedSplit()
	case pair.Available:
		n.checkAvailableSplit()
	}
}

// checkFencedSplit lets a split last while the fenced host boots again.
func (n *nemesis) checkFencedSplit() {
	boots := []int64{n.hosts[0].boots.Load(), n.hosts[1].boots.Load()}
	// A fence that outlasts its agent is proved only by a later inquiry. So the host stays off, as it does behind a real
	// device, until an operator switches it on.
	for _, h := range n.hosts {
		h.scripts.device.staysOff.Store(n.profile.SlowDevices)
	}
	time.Sleep(3 * n.takeoverTime())
	for _, h := range n.hosts {
		h.scripts.device.staysOff.Store(false)
	}
	if len(n.fencedHosts()) > 0 {
		n.judgeSplit(boots)
		n.repairFenced()
		time.Sleep(n.takeoverTime())
	}
	n.judgeSplit(boots)
}

// judgeSplit checks that exactly one host has stayed on since the hosts had these numbers of boots, and serves all groups.
func (n *nemesis) judgeSplit(boots []int64) {
	var on []*host
	for i, h := range n.hosts {
		if h.boots.Load() == boots[i] {
			on = append(on, h)
		}
	}
	lacking := len(on) == 1 && slices.ContainsFunc(on[0].parts(), func(part *host) bool {
		return !part.settings.Node.Witness && !part.isServing()
	})
	n.judge(invSplitLeavesOne, len(on) == 1 && !lacking).
		orFail("after a split, [%s] stayed on; a group is not served: %t", names(on), lacking)
}

// checkAvailableSplit waits for two holders, and ends the split.
func (n *nemesis) checkAvailableSplit() {
	earlier := n.lastChange(func(c cluster.Change) bool { return c.Overlap > 0 })
	if !n.waitUntil(func() bool { return len(n.reached()) == 2 }) {
		n.judge(invPairTakesOver, n.failed()).orFail("each host reaches a gateway, and one of them does not hold")
		return
	}
	began := time.Now()
	time.Sleep(n.commandSpan())
	n.setSplit(false)
	met := time.Now()
	n.mu.Lock()
	n.announced = nil
	n.mu.Unlock()
	n.waitUntil(func() bool { return len(n.open()) == 1 })
	lasted := time.Since(began)
	if n.judge(invSplitHeals, time.Since(met) <= n.healTime()).
		orFail("both hosts have held for %s after they met", time.Since(met)) {
		return
	}
	time.Sleep(time.Until(met.Add(n.healTime())))
	n.mu.Lock()
	n.judgeLocked(invAnnounced, slices.Contains(n.openLocked(), n.announced)).
		orFail("the holder has not announced the VIP after the split")
	n.mu.Unlock()
	var overlap time.Duration
	n.waitUntil(func() bool {
		c := n.lastChange(func(c cluster.Change) bool { return c.Overlap > 0 && c.Healed.After(began) })
		if overlap = c.Overlap; c.Term == earlier.Term { // the holder from before has won again
			overlap -= earlier.Overlap
		}
		return overlap > 0
	})
	n.judge(invOverlapIsRecorded, n.failed() || overlap > 0 && (overlap-lasted).Abs() <= time.Second/2+lasted/20).
		orFail("both hosts have held for %s, and the history says %s", lasted, overlap)
}

// lastChange returns the newest entry of the holder's history that fits, or the zero value.
func (w *world) lastChange(fits func(cluster.Change) bool) cluster.Change {
	if d := w.serving(false); d != nil {
		for _, c := range slices.Backward(d.node.Status().History) {
			if fits(c) {
				return c
			}
		}
	}
	return cluster.Change{}
}

// loseFreeze lets the holder accept a freeze that its peer never gets, and die.
func (n *nemesis) loseFreeze(holder *host) {
	began := time.Now()
	n.cutLink(holder, holder.peer())
	time.Sleep(2 * n.detect)
	err := holder.freezeNow()
	if n.judge(invHolderOutlivesStandby, err == nil).
		orFail("%s does not reach its peer, and refuses a freeze: %v", holder.name, err) {
		return
	}
	holder.retire()
	n.checkTakeover(holder.peer(), n.takeoverTime(), "a power cut")
	n.heal()
	reported := n.waitUntil(func() bool {
		return n.lastChange(func(c cluster.Change) bool { return c.Time.After(began) && strings.Contains(c.Undone, "freeze") }).Term > 0
	})
	n.judge(invLostCommandIsReported, reported || n.failed()).
		orFail("a takeover has lost a freeze, and the history does not say so")
}

func (h *host) freezeNow() error {
	ctx, cancel := context.WithTimeout(context.Background(), h.world.commandTimeout())
	defer cancel()
	err := h.session().operators.Freeze(ctx)
	h.world.timeline.add(h.name, "operator: freeze: %s", orDone(err))
	return err
}

// keepFreeze cuts the site's power as soon as the holder has accepted a freeze, which takes a while to reach its peer.
// Only the peer returns.
func (n *nemesis) keepFreeze(holder *host) {
	peer := holder.peer()
	n.network.change(holder.address, peer.address, func(l *link) { l.delay = min(n.detect, time.Second) / 10 })
	err := holder.freezeNow()
	holder.retire()
	peer.retire() // so nothing arrives late
	n.network.heal()
	peer.reinstate()
	if n.checkTakeover(peer, n.takeoverTime()+2*n.detect, "a power cut"); !n.failed() {
		frozen := n.waitUntil(func() bool { return peer.session().node.Orders.Frozen() != nil }) // the gate opens before the log is applied
		n.judge(invCommandSurvives, err == nil && frozen).
			orFail("%s has died after a freeze (%v), which %s had not got", holder.name, err, peer.name)
	}
}

// cutSitePower switches both hosts off, and one or both on again.
func (n *nemesis) cutSitePower(bothReturn bool) {
	hosts := n.others(nil)
	for _, h := range hosts {
		h.retire()
	}
	time.Sleep(n.span())
	if hosts[0].reinstate(); !bothReturn {
		n.checkTakeover(hosts[0], n.takeoverTime()+2*n.detect, "a power cut of the site")
	} else {
		time.Sleep(n.span())
		hosts[1].reinstate()
		n.judge(invPairTakesOver, n.awaitAllServed()).
			orFail("both hosts are back after a power cut, and a group is not served")
	}
}

// replacePeer destroys the holder. Another machine joins under its name, with or without a removal first.
func (n *nemesis) replacePeer(holder *host, removes bool) {
	holder.retire()
	holder.wipe()
	holder.generation.Add(1)
	if n.checkTakeover(holder.peer(), n.takeoverTime(), "the loss of its peer"); !n.failed() && removes {
		n.replace(holder, holder.peer())
	}
}
