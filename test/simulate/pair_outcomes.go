package simulate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
)

// The procedures in this file judge a pair by what its clients get, not by its rules.

// watchService returns a function that reports whether the groups that h serves now have kept their gates open, and have
// run no hook. It leaves out those that its peer is configured to take back.
func (h *host) watchService() (undisturbed func() bool) {
	calls := make(map[*host]int64)
	for _, part := range h.parts() {
		if part.isServing() && !part.isPreempted() {
			calls[part] = part.notifications.Load()
		}
	}
	stayedOpen := watchGatesOf(slices.Collect(maps.Keys(calls)))
	return func() bool {
		for part, before := range calls {
			if part.notifications.Load() != before {
				return false
			}
		}
		return stayedOpen()
	}
}

func (h *host) isPreempted() bool {
	other := h.peer().in(h.settings.Group).settings
	outranks := cmp.Or(other.Node.Priority, cluster.DefaultPriority) > cmp.Or(h.settings.Node.Priority, cluster.DefaultPriority)
	return other.Preempt && outranks || h.machine().world.profile.Spread
}

// gather moves all groups to one host, h if possible, so that the other is only a standby. It returns nil if they do not
// stay there.
func (n *nemesis) gather(h *host) *host {
	if slices.ContainsFunc(h.parts(), (*host).isPreempted) {
		h = h.peer()
	}
	for _, part := range h.parts() {
		part.world.moveTo(part)
	}
	time.Sleep(2*n.detect + 2*time.Second)
	if !n.awaitCalm() || !h.servesAlone() {
		return nil
	}
	return h
}

// interruptStandby lets the standby fail for long enough that it may take over, and return.
func (n *nemesis) interruptStandby(holder *host, f failure) {
	holder = n.gather(holder)
	if holder == nil {
		return
	}
	undisturbed := holder.watchService()
	f.begin(n, holder.peer())
	time.Sleep(n.takeoverTime() + 2*n.detect)
	n.heal()
	time.Sleep(6*n.detect + 5*time.Second)
	n.judge(invHolderUndisturbed, undisturbed()).
		orFail("a %s of its peer, or the return of that, has disturbed %s", f.name, holder.name)
	n.checkTermLeads()
}

// rebootRouter silences the gateway of a holder, whose peer may be off.
func (n *nemesis) rebootRouter(holder *host, alone bool) {
	undisturbed := holder.watchService()
	if alone {
		holder.peer().retire()
	}
	n.recable(func(c *cabling) { c.gatewayDown = true })
	time.Sleep(4*n.detect + 15*time.Second)
	n.judge(invHolderUndisturbed, undisturbed()).orFail("a silent gateway has disturbed %s", holder.name)
}

// checkTermLeads checks that a holder which has met its peer is in a term above all that a MASTER hook has got.
func (n *nemesis) checkTermLeads() {
	if n.failed() || !n.awaitCalm() {
		return
	}
	holder := n.serving(true).host
	term := holder.session().node.Lease().Term
	n.mu.Lock()
	defer n.mu.Unlock()
	n.judgeLocked(invWinnerHasHighestTerm, term >= n.recordTerm).
		orFail("%s holds in term %d, and a MASTER hook has got term %d", holder.name, term, n.recordTerm)
}

// returnAfterOwnTakeover brings back a host that has taken over earlier, of which the present holder knows nothing.
func (n *nemesis) returnAfterOwnTakeover(holder *host) {
	n.loseHolder(holder, failures[0])
	n.takeOverAfterBoot(holder.peer(), holder)
	n.checkWinner(holder)
}

// takeOverAfterBoot cuts the power of the only host that is on, and boots the next one alone.
func (n *nemesis) takeOverAfterBoot(last, next *host) {
	const bootTime = 4 * time.Second
	last.retire()
	time.Sleep(bootTime)
	next.reinstate()
	n.checkTakeover(next, n.takeoverTime()+2*n.detect, "a power cut of both hosts")
}

// loseStandbysPackets lets the standby hear the holder, but not the reverse. Their ARP packets pass.
func (n *nemesis) loseStandbysPackets(holder *host) {
	oneWay := failure{name: "one-way cut", begin: func(n *nemesis, standby *host) { n.cut(standby, standby.peer(), true) }}
	n.interruptStandby(holder, oneWay)
}

// returnFromDeadPort brings back a holder that no client has reached for a while.
func (n *nemesis) returnFromDeadPort(holder *host) {
	n.loseHolder(holder, failures[4])
	n.checkWinner(holder.peer())
}

// checkWinner ends all faults, and checks that the host which has served goes on.
func (n *nemesis) checkWinner(h *host) {
	time.Sleep(2*n.detect + 2*hookTimeout)
	if n.failed() {
		return
	}
	undisturbed := h.watchService()
	n.heal()
	time.Sleep(6*n.detect + 5*time.Second)
	n.judge(invServerWins, undisturbed()).
		orFail("%s has served the clients, and the return of its peer has disturbed it", h.name)
	n.checkTermLeads()
}

// splitBehindBlockedPort makes two holders that can see each other, but not talk.
func (n *nemesis) splitBehindBlockedPort(holder *host) {
	holder = n.gather(holder)
	if holder == nil || n.pairing.wanted() != pair.Available {
		return
	}
	undisturbed := holder.watchService()
	n.cutLink(holder, holder.peer())
	n.setSplit(true)
	n.waitUntil(func() bool { return len(n.reached()) == 2 })
	time.Sleep(n.rng.upTo(n.detect))
	n.setSplit(false)
	n.judge(invRivalsBecomeOne, holder.awaitAlone(5*n.detect) && undisturbed()).
		orFail("both hosts have held behind a blocked port, and %s does not remain alone", holder.name)
}

// sickenBehindBlockedPort lets the check of a holder fail that cannot hand over.
func (n *nemesis) sickenBehindBlockedPort(holder *host) {
	if n.pairing.wanted() != pair.Available {
		return
	}
	n.cutLink(holder, holder.peer())
	time.Sleep(2 * n.detect)
	holder.unhealthy.Store(true)
	defer holder.unhealthy.Store(false)
	time.Sleep(n.noticeTime() + 3*n.detect + time.Second)
	n.judge(invNoDeadEnd, slices.Equal(n.reached(), []*host{holder.peer()})).
		orFail("%s is unhealthy behind a blocked port, and its peer does not serve alone", holder.name)
}

// checkNoDeadEnd checks that a host serves the default group: by itself in the mode available, and else after one
// confirmation on h at most.
func (n *nemesis) checkNoDeadEnd(h *host, after string) {
	time.Sleep(n.takeoverTime() + 4*n.detect)
	if len(n.reached()) == 0 && n.pairing.wanted() != pair.Available && !n.failed() {
		n.await(h.session).confirm(h.peer())
		time.Sleep(n.takeoverTime())
	}
	n.judge(invNoDeadEnd, len(n.reached()) == 1 || n.failed()).orFail("[%s] serve after %s", names(n.reached()), after)
}

// hangHoldersDisk hangs the disk of the holder, whose check then fails.
func (n *nemesis) hangHoldersDisk(holder *host) {
	for _, part := range holder.parts() {
		part.disk.set(diskFaults{hang: make(chan struct{})})
		defer part.disk.set(diskFaults{})
		part.unhealthy.Store(true)
		defer part.unhealthy.Store(false)
	}
	time.Sleep(n.noticeTime())
	n.checkNoDeadEnd(holder.peer(), "a hang of the holder's disk")
}

// closeStandbysFirewall keeps calls from the standby, which so falls behind, and reboots both hosts.
func (n *nemesis) closeStandbysFirewall(holder *host) {
	peer := holder.peer()
	peer.retire()
	n.closeFirewall(peer)
	n.writeAlone(holder)
	holder.retire()
	holder.reinstate()
	peer.reinstate()
	n.checkNoDeadEnd(pick(n.rng, n.hosts), "a reboot of both hosts, one with a closed firewall")
}

// deafenHolder lets the firewall of the holder of all groups drop all IP. It still answers ARP. Only the mode available
// replaces it, and does so again after it has got the VIPs back from a peer that has rebooted.
func (n *nemesis) deafenHolder(holder *host) {
	holder = n.gather(holder)
	if holder == nil {
		return
	}
	peer := holder.peer()
	check := n.checkNoneFenced()
	undisturbed := holder.watchService()
	n.timeline.add(holder.name, "its firewall drops all IP")
	n.recable(func(c *cabling) { c.deaf = holder.address })
	limit := n.takeoverTime() + 4*n.detect + 5*time.Second
	if n.pairing.wanted() != pair.Available {
		time.Sleep(limit)
		ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
		defer cancel()
		status, _ := peer.session().operators.Status(ctx) // without one, nothing is critical
		isCritical := slices.ContainsFunc(status.Diagnostics, func(d diag.Diagnostic) bool {
			return d.Code == diag.CodeVIPUnreachable && d.Severity == diag.Critical
		})
		n.judge(invSilenceOnlyWarns, n.failed() || (undisturbed() && isCritical)).
			orFail("%s drops all IP; it is undisturbed: %t, and its peer is critical: %t", holder.name, undisturbed(), isCritical)
		check()
		return
	}
	n.checkTakeover(peer, limit, "its peer began to drop all IP")
	peer.retire()
	time.Sleep(limit + 2*n.detect)
	peer.reinstate()
	n.checkTakeover(peer, limit+2*n.detect, "its reboot beside a peer that drops all IP")
}

// abandonSuspendedHolder hangs the holder's disk until it has suspended its votes, and then cuts it off from a peer that
// cannot take over.
func (n *nemesis) abandonSuspendedHolder(holder *host) {
	holder = n.gather(holder)
	if holder == nil || n.pairing.wanted() == pair.Available {
		return
	}
	for _, h := range n.hosts {
		h.scripts.device.cutOff.Store(true)
		defer h.scripts.device.cutOff.Store(false)
	}
	for _, part := range holder.parts() {
		part.disk.set(diskFaults{hang: make(chan struct{})})
		part.unhealthy.Store(true)
	}
	isSuspended := n.waitUntil(func() bool { return holder.session().node.Pair().Status().Suspended })
	n.cutLink(holder, holder.peer())
	for _, part := range holder.parts() {
		part.disk.set(diskFaults{})
		part.unhealthy.Store(false)
	}
	if isSuspended {
		n.judge(invSuspendedResumes, holder.awaitAlone(n.takeoverTime()+n.noticeTime()+6*n.detect+time.Minute)).
			orFail("nobody has taken over from %s, and it does not serve again", holder.name)
	}
}

// loseHolderOfRestored cuts the holder's power after its standby has heard that it was restored, and could not catch up.
func (n *nemesis) loseHolderOfRestored(holder *host) {
	holder = n.gather(holder)
	if holder == nil {
		return
	}
	peer := holder.peer()
	old := peer.backUp()
	n.writeAlone(holder)
	time.Sleep(3*time.Second + n.detect)
	peer.retire()
	peer.restore(old)
	n.closeFirewall(peer)
	peer.reinstate()
	time.Sleep(3*n.detect + 5*time.Second)
	holder.retire()
	n.checkNoDeadEnd(peer, "the loss of a restored standby's holder")
}

// writeAlone gives a holder entries that its peer lacks.
func (n *nemesis) writeAlone(holder *host) {
	time.Sleep(2 * n.detect)
	if holder.freezeNow() == nil {
		n.thaw(holder.session())
	}
}

// loseWinner cuts the power of a takeover's winner before the loser has its log.
func (n *nemesis) loseWinner(loser *host) {
	winner := loser.peer()
	winner.retire()
	n.writeAlone(loser)
	loser.retire()
	winner.reinstate()
	n.checkTakeover(winner, n.takeoverTime()+2*n.detect, "a power cut of both hosts")
	n.closeFirewall(loser)
	loser.reinstate()
	time.Sleep(3*n.detect + 5*time.Second)
	winner.retire()
	n.checkNoDeadEnd(loser, "the loss of a takeover's winner")
}

// failGroupsDisk lets a write to the log of a named group fail on its holder, which must serve on.
func (n *nemesis) failGroupsDisk(*host) {
	if n.group == nil {
		return
	}
	d := n.group.serving(true)
	if d == nil {
		return
	}
	n.group.timeline.add(d.host.name, "its disk fails")
	d.host.disk.set(diskFaults{fails: 1})
	defer d.host.disk.set(diskFaults{})
	ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
	defer cancel()
	_, _ = d.node.CommittedStatus(ctx) // only for its write
	time.Sleep(n.detect)
}
