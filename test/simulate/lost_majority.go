package simulate

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/hooks"
)

// checkTerm checks that the term given to the MASTER hook, which is a fencing token, never falls. The caller holds w.mu.
func (w *world) checkTerm(h *host, e hooks.Event) {
	split, late := w.pairing.isSplit(), !h.kernel.isOpen(h.clock.now())
	w.recordTerm = max(w.recordTerm, e.Term)
	w.judgeLocked(invTermRises, e.Term >= w.highestTerm).unlessStalled(h).unless(exRolledBack, w.rolledBack).
		unless(exBehindClosedGate, late).unless(exSplitPair, split).unless(exSlowClock, h.hasSlowerClock()).
		orFail("%s: notify MASTER gets term %d, after term %d", h.name, e.Term, w.highestTerm)
	if !h.isStalled() && !late && (!split || e.Term < w.highestTerm) { // the holder that remains may have the lower term
		w.highestTerm = e.Term
	}
}

// loseMajority stops one host, lets the others go on for a while, and destroys them. The operator runs `vipd recover` on
// the first, and joins new hosts.
func loseMajority(n *nemesis) {
	if !n.restoreDetect() { // new hosts have the world's detect in their files
		return
	}
	last := n.host()
	n.powerOff(last)
	for range n.rng.below(4) {
		time.Sleep(2 * n.detect)
		n.victim("transfer").transfer()
	}
	time.Sleep(n.span())
	var lost []string
	for _, h := range n.others(last) {
		n.powerOff(h)
		h.wipe()
		for _, part := range h.parts() {
			part.losses.Add(1)
		}
		lost = append(lost, h.name)
	}
	err := last.recoverWithout(lost)
	n.timeline.add(last.name, "operator: recover: %s", orDone(err))
	if n.judge(invRecoverWorks, err == nil).orFail("%s cannot recover: %v", last.name, err) {
		return
	}
	for _, w := range append([]*world{n.world}, n.groups...) {
		w.mu.Lock()
		w.ledger = newLedger()
		for _, h := range w.hosts {
			h.ids, h.retired, h.down = nil, false, false
		}
		w.mu.Unlock()
	}
	for _, h := range n.hosts {
		h.boot()
	}
	if !n.restoreDetect() { // a change may have been in progress
		return
	}
	if n.mustJoinAll("after the recovery") && n.group != nil {
		n.checkGroupRecovery()
	}
}

// powerOff cuts the power of a host, and keeps the end of earlier faults from starting it.
func (w *world) powerOff(h *host) {
	w.mu.Lock()
	h.retired = true
	w.mu.Unlock()
	h.cutPower("is switched off")
}

// recoverWithout does what `vipd recover` does.
func (h *host) recoverWithout(lost []string) error {
	p := &process{began: time.Now(), random: h.world.random, killed: make(chan struct{})}
	r, err := election.OpenRecovery(election.Config{
		Address: netip.MustParseAddrPort(h.address), Detect: h.settings.Detect, Disk: h.disk.open(p), Machine: h.name, Log: h.log,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return h.world.network.dial(ctx, p, h.address, address)
		},
	}, func(group string) (datadir.Disk, error) { return h.in(group).disk.open(p), nil })
	if err != nil {
		return err
	}
	_, err = r.Perform(context.Background(), lost)
	return errors.Join(err, r.Close())
}
