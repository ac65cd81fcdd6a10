package simulate

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/lease"
)

// witnessLoss is a way in which the hosts lose their witness in a store.
type witnessLoss int

const (
	objectsDeleted witnessLoss = iota
	witnessReplaced
	storeUnreachable
	witnessLosses // their number
)

// restoreWithoutWitness restores one host of a pair, or both, while the witness of the backups is lost.
func restoreWithoutWitness(n *nemesis) {
	hosts := n.others(nil)
	restored := hosts[:1+n.rng.below(len(hosts))]
	var backups []backup
	for _, h := range restored {
		backups = append(backups, h.backUp())
		n.writeHistory()
		time.Sleep(3*time.Second + n.span())
	}
	loss := witnessLoss(n.rng.below(int(witnessLosses)))
	if loss == witnessReplaced {
		n.replaceWitness()
	}
	n.restorePair(restored, backups, loss)
}

// restorePair checks that the two hosts, which are a majority, hold all groups without their witness. Then the store
// returns, or an operator replaces the witness.
func (n *nemesis) restorePair(restored []*host, backups []backup, loss witnessLoss) {
	for _, h := range n.hosts {
		n.powerOff(h)
	}
	n.forget()
	for i, h := range restored {
		h.restore(backups[i])
	}
	n.loseWitness(loss)
	time.Sleep(n.times(2) + n.span())
	n.powerOnAll()
	bound := 2 * (n.recoveryTime() + lease.StoredDetect(n.detect))
	unheld := func(w *world) bool { return w.serving(false) == nil }
	groups := append([]*world{n.world}, n.groups...)
	for began := time.Now(); slices.ContainsFunc(groups, unheld) && time.Since(began) < bound; {
		time.Sleep(n.detect / 4)
	}
	n.judge(invRestoredPairHolds, !slices.ContainsFunc(groups, unheld)).
		orFail("both hosts have run for %s without their witness, and a group has no holder", bound)
	if loss == storeUnreachable {
		n.store.heal()
	} else {
		n.replaceWitness()
	}
}

// loseWitness lasts until the store heals.
func (w *world) loseWitness(loss witnessLoss) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch loss {
	case objectsDeleted:
		w.timeline.add("nemesis", "the objects are deleted")
		for _, o := range w.store.objects {
			o.deleted = true
		}
	case storeUnreachable:
		w.timeline.add("nemesis", "no host reaches the store")
		for _, h := range w.hosts {
			w.store.cutOffHosts[h] = true
		}
	default: // the removal has emptied the objects
	}
}

// replaceWitness follows docs/witness.md. If a step fails, the end of the round completes it.
func (w *world) replaceWitness() {
	d := w.serving(false)
	if d == nil {
		return
	}
	w.removeStoredWitness(d)
	_ = w.ensureWitness(d) // the timeline has the error
}
