package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// This file has the events of the profile [Slowness] in which an operator runs commands while some disks stall.

// stalledCommands returns the commands that need an election or change the voters, in this kind of cluster.
func (r slowRound) stalledCommands() []func(*nemesis) {
	commands := []func(*nemesis){(*nemesis).transfer, (*nemesis).drill, (*nemesis).rotate, restartHolder}
	switch {
	case r.profile.Stored:
		return append(commands, removeWitness)
	case r.profile.Pair != "":
		return append(commands, changeMode)
	}
	return append(commands, (*nemesis).remove, (*nemesis).remove, (*nemesis).leave)
}

// restartHolder runs `vipd restart` on the holder, whose new process starts quickly.
func restartHolder(n *nemesis) {
	d := n.serving(false)
	if d == nil {
		return
	}
	n.mu.Lock()
	d.host.restarted.startTime = n.detect / 20
	d.host.restarted.fails = false
	n.mu.Unlock()
	n.command(d, "restart", d.restart, func(error) {})
}

// commandDuringStall runs a command while one standby, all standbys or all hosts cannot write. If the cluster could spare
// the one standby before, that host then loses its power, which shows whether the command has made it indispensable.
func (r slowRound) commandDuringStall() {
	holders := r.holders()
	if slices.ContainsFunc(holders, func(h *host) bool { return h != holders[0] }) { // one group's standby holds another
		return
	}
	standbys := r.others(holders[0])
	stalled := pick(r.rng, [][]*host{standbys[:1], standbys[:1], standbys, r.hosts})
	run := pick(r.rng, r.stalledCommands())
	r.changed = 0
	if mode := r.pairing.wanted(); mode != "" {
		defer r.pairing.want(mode) // the other events rely on it, and [slowRound.settle] restores it
	}
	end := r.stall(stalled)
	run(r.nemesis)
	gap := r.longestGap(r.commandTimeout())
	if len(stalled) == 1 && len(r.hosts) > 2 {
		stalled[0].retire()
		gap = max(gap, r.longestGap(2*r.switchoverLimit()))
		end()
		stalled[0].reinstate()
	} else {
		end()
	}
	r.judge(invCommandKeepsVIP, gap <= r.switchoverLimit()).
		orFail("a group has had no holder for %s, and a switchover may take %s", gap, r.switchoverLimit())
	time.Sleep(r.patience()) // a command that has failed may still take effect
}

// switchoverLimit is how long a switchover may leave a group without a holder.
func (r slowRound) switchoverLimit() time.Duration {
	return r.detect + 12*r.slowestFlush(r.hosts) + r.margin()
}

// longestGap watches the groups for a time, and returns for how long one of them had no holder without a break.
func (r slowRound) longestGap(watch time.Duration) (gap time.Duration) {
	began := time.Now()
	unheldSince := make(map[*world]time.Time)
	for ; time.Since(began) < watch; time.Sleep(r.detect / 10) {
		for _, w := range r.worlds() {
			if w.serving(false) != nil || unheldSince[w].IsZero() {
				unheldSince[w] = time.Now()
			}
			gap = max(gap, time.Since(unheldSince[w]))
		}
	}
	return gap
}

// replaceBehindStandby tries to replace a minority of the hosts while a standby cannot write or is off. As many others
// then fail, among them the holder, and that standby returns. So it may have to elect a host that it does not know.
func (r slowRound) replaceBehindStandby() {
	holder := r.holder()
	isSpread := slices.ContainsFunc(r.holders(), func(h *host) bool { return h != holder }) // a holder cannot be removed
	if len(r.hosts) == 2 || isSpread {
		return
	}
	standbys := r.others(holder)
	absent := standbys[0]
	minority := len(r.hosts) / 2
	endStall := r.stall([]*host{absent})
	if r.rng.in(2) {
		absent.retire()
	}
	bringBack := func() {
		absent.retire() // or it would store the entries that it has received
		endStall()
		absent.reinstate()
	}
	for _, h := range standbys[1 : 1+minority] {
		if r.tryRemoval(holder, h) && !r.joinEmpty(holder, h) {
			bringBack()
			return
		}
	}
	for _, h := range append([]*host{holder}, standbys[1+minority:]...) {
		h.retire()
		defer h.reinstate()
	}
	bringBack()
	limit := 2*r.patience() + time.Minute // also for a fence
	elected := r.within(limit, func() bool { return r.holders() != nil })
	r.judge(invMajorityElects, elected).orFail("a group is not served %s after %s has returned", limit, absent.name)
}

// tryRemoval removes a host by a command on the holder, and reports whether that has succeeded.
func (r slowRound) tryRemoval(holder, h *host) bool {
	d := r.daemonOf(holder)
	removal := make(chan error, 1)
	r.changeMember(d, h, "remove "+h.name, func(ctx context.Context) error {
		err := d.operators.Remove(ctx, control.Removal{Node: h.name})
		removal <- err
		return err
	})
	return <-removal == nil
}

// joinEmpty lets a host join with an empty disk, and reports whether that has succeeded.
func (r slowRound) joinEmpty(holder, h *host) bool {
	h.retire()
	h.wipe()
	h.reinstate()
	r.await(h.session)
	if r.join(h, r.daemonOf(holder)) != nil {
		return false
	}
	time.Sleep(r.patience()) // for its votes in the named groups
	return true
}
