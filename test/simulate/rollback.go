package simulate

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// rollBack restores some or all hosts from backups of the same moment. They often run for a while without the others,
// so that nothing tells them of the restore, and write a second history.
func rollBack(n *nemesis) {
	if n.rotated {
		return
	}
	hosts := n.others(nil)
	restored := hosts[:1+n.rng.below(len(hosts))]
	var backups []backup
	for _, h := range restored {
		backups = append(backups, h.backUp())
	}
	n.writeHistory()
	alone := n.rng.in(2)
	for i, h := range hosts {
		if i < len(restored) || alone {
			n.powerOff(h)
		}
	}
	n.forget()
	for i, h := range restored {
		h.restore(backups[i])
	}
	time.Sleep(n.times(2) + n.span()) // a leader that has lost its quorum steps down meanwhile
	if alone {
		for _, h := range restored {
			n.powerOn(h)
		}
		time.Sleep(n.times(6))
		n.writeHistory()
	}
	n.powerOnAll()
	time.Sleep(n.span())
}

// writeHistory makes the logs grow by entries and terms.
func (n *nemesis) writeHistory() {
	for range n.rng.below(4) {
		switch n.rng.below(3) {
		case 0:
			n.freeze()
		case 1:
			n.victim("transfer").transfer()
		default:
			h := n.host()
			if n.daemonOf(h) != nil {
				n.powerOff(h)
				time.Sleep(n.times(3))
				n.powerOn(h)
			}
		}
		time.Sleep(n.span())
	}
}

// forget allows all groups to lose what they have committed, until [world.agrees].
func (w *world) forget() {
	for _, in := range append([]*world{w}, w.groups...) {
		in.mu.Lock()
		in.rolledBack = true
		in.mu.Unlock()
	}
}

// agrees checks that the members of all groups come to have the same state. After a rollback, the history counts from then on.
func (w *world) agrees() {
	for _, in := range append([]*world{w}, w.groups...) {
		problem := in.disagreement()
		for end := time.Now().Add(time.Minute + 8*w.detect + w.storedBound()); problem != "" && time.Now().Before(end); problem = in.disagreement() {
			time.Sleep(w.detect)
		}
		in.judge(invSameState, problem == "").orFail("%s", problem)
		in.mu.Lock()
		if in.rolledBack {
			in.rolledBack, in.ledger, in.highestTerm = false, newLedger(), 0
		}
		in.mu.Unlock()
	}
}

// disagreement says how a member differs from the holder, on its disk or in its status; "" if none does.
func (w *world) disagreement() string {
	holder := w.serving(false)
	if holder == nil {
		return "nobody holds"
	}
	for _, h := range w.hosts {
		d := w.daemonOf(h)
		if d == nil || !d.ready.Load() || d.node.Restored() {
			return h.name + " has not caught up"
		}
		if own, want := d.replicatedState(), holder.replicatedState(); own != want {
			return fmt.Sprintf("%s has %s\nand the holder %s", h.name, own, want)
		}
	}
	return ""
}

// replicatedState describes the state that the daemon shows, and the one that its next start would read.
func (d *vipd) replicatedState() string {
	s := d.node.Status()
	d.handle.mu.Lock()
	disk := d.host.disk.contents().clone()
	d.handle.mu.Unlock()
	stored := disk.replay(disk.high)
	shown, _ := json.Marshal(cluster.State{Frozen: s.Frozen, History: s.History}) // it has no values that fail
	return fmt.Sprintf("%s in its status, and at index %d %s", shown, stored.meta.Index, stored.body)
}
