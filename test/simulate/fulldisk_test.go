package simulate

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
)

// Raft's leader would adopt a new configuration even if the write of the entry returned an error.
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

func TestTransferOnReadOnlyDisksIsRefusedWithTheirFault(t *testing.T) {
	for name, p := range map[string]Profile{"three hosts": {Nodes: 3}, "pair": {Nodes: 2, Pair: pair.Available}} {
		t.Run(name, func(t *testing.T) {
			wired(t, p, func(r *rig) {
				for _, h := range r.hosts {
					h.disk.set(diskFaults{readOnly: true})
				}
				operators := r.vm1.session().operators
				_ = operators.Freeze(r.t.Context()) // any write
				time.Sleep(15 * time.Second)
				_, err := operators.Transfer(r.t.Context(), control.Transfer{})
				if text := hint.Text(err); !strings.Contains(text, "writes hang or fail") && !strings.Contains(text, "read-only") {
					r.t.Errorf("the transfer returns %q", text)
				}
				r.throughout(10*time.Second, "vm1 serves", r.vm1.isServing)
			})
		})
	}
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
