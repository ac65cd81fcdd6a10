package simulate

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
)

// A holder that has taken the lease back must not go on waiting for its successor. Clients would wait too, and a peer
// behind a blocked port would find the VIP free.
func TestPairHolderServesAgainAtOnceIfItsSuccessorIsLost(t *testing.T) {
	const delay = 20 * time.Millisecond
	for lost := delay / 2; lost < 6*delay; lost += delay { // between any two messages of the switchover
		t.Run(lost.String(), func(t *testing.T) {
			staged(t, slowPair(false), invOneGate, func(n *nemesis, holder *host) {
				peer := holder.peer()
				n.network.change(holder.address, peer.address, func(l *link) { l.delay = delay })
				n.network.change(peer.address, holder.address, func(l *link) { l.delay = delay })
				move := switchover.Move{Target: peer.name, Cause: cluster.ByOperator}
				n.running.Go(func() { _, _ = holder.session().node.Mover.Move(context.Background(), move) }) // it may fail
				holder.awaitGate(t, false)
				time.Sleep(lost)
				peer.retire()
				holder.awaitGate(t, true)
				time.Sleep(delay)
				if !holder.servesAlone() {
					t.Error("the gate is open again, and the VIP is not bound")
				}
			})
		})
	}
}

// awaitGate returns within a millisecond after the gate of h has opened or closed.
func (h *host) awaitGate(t *testing.T, open bool) {
	t.Helper()
	deadline := time.Now().Add(2 * h.world.takeoverTime())
	for slices.Contains(h.world.open(), h) != open {
		if time.Now().After(deadline) {
			t.Errorf("the gate of %s is open: %t", h.name, !open)
			return
		}
		time.Sleep(time.Millisecond)
	}
}
