package simulate

import (
	"context"
	"testing"
	"time"
)

// Raft's leader adopts a new configuration even if it could not write the entry.
func TestLeaveIsNotLostOnTheFullDiskOfTheLeader(t *testing.T) {
	inQuietWorld(t, Profile{Nodes: 2, TwoVoters: true, Detect: time.Second}, 0, func(t *testing.T, n *nemesis) {
		holder := n.serving(true).host
		holder.fillsAtChange.Store(true)
		n.leaveNow(n.others(holder)[0])
		if holder.fillsAtChange.Load() {
			t.Fatal("the leader has not written the change")
		}
		n.leaveNow(n.others(holder)[0]) // the first attempt may have failed
		holder.restart()
		if time.Sleep(20 * time.Second); n.serving(true) == nil {
			t.Error("nobody serves after a restart")
		}
	})
}

func TestFollowerWithAFullDiskOutlivesAChangeOfMembers(t *testing.T) {
	inQuietWorld(t, Profile{Nodes: 5, Detect: time.Second}, 0, func(t *testing.T, n *nemesis) {
		standbys := n.others(n.serving(true).host)
		full := n.daemonOf(standbys[0])
		full.host.fillsAtChange.Store(true)
		n.leaveNow(standbys[1])
		if full.host.fillsAtChange.Load() || n.daemonOf(full.host) != full {
			t.Error("the follower has not got the change, or has exited")
		}
	})
}

// leaveNow runs `vipd leave` on h, which may fail, and waits until all have acted on it.
func (w *world) leaveNow(h *host) {
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	d := w.daemonOf(h)
	w.mu.Lock()
	w.ledger.begins(h.ids...)
	w.mu.Unlock()
	w.timeline.add(h.name, "operator: leave: %s", orDone(d.leave(ctx)))
	time.Sleep(10 * w.detect)
}
