package simulate

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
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

// A pair's successor needs a write of the holder. Without that it takes over as after a crash, or waits for an operator.
func TestPairHolderServesOnWhileAWriteForItsSwitchoverIsOverdue(t *testing.T) {
	const (
		writeTime = 300 * time.Millisecond
		hangLimit = 4 * time.Second
	)
	for name, c := range map[string]struct {
		mode  pair.Mode
		stall time.Duration
		moves bool
	}{
		"available":          {pair.Available, hangLimit + 3*writeTime, true},
		"fence":              {pair.Fence, hangLimit + 3*writeTime, true},
		"confirm":            {pair.Confirm, hangLimit + 3*writeTime, true},
		"confirm, long hang": {pair.Confirm, time.Minute, false},
	} {
		for write, begins := range map[string]time.Duration{"the entry": 0, "the reservation": writeTime / 2} {
			t.Run(name+"/"+write, func(t *testing.T) {
				p := pairOf(c.mode)
				p.Groups = false
				p.Detect = 2 * time.Second
				staged(t, p, invOneGate, func(n *nemesis, holder *host) {
					holder.disk.setLatency(writeTime)
					d := holder.session()
					if begins > 0 { // an earlier reservation delays that of the switchover until after the entry has begun
						n.running.Go(func() { _ = d.node.Mover.ArrangeOwn(context.Background(), d.node.Lease().Term+1, true) })
					}
					move := switchover.Move{Target: holder.peer().name, Cause: cluster.ByOperator}
					moved := make(chan error, 1)
					n.running.Go(func() {
						time.Sleep(time.Millisecond)
						_, err := d.node.Mover.Move(context.Background(), move)
						moved <- err
					})
					time.Sleep(begins)
					holder.disk.set(diskFaults{hang: make(chan struct{})})
					time.Sleep(c.stall)
					if !holder.servesAlone() {
						t.Error("the holder has given up its VIP before its write has completed")
					}
					holder.disk.set(diskFaults{})
					if err := <-moved; (err == nil) != c.moves {
						t.Errorf("the switchover ends with %v", err)
					}
					holder.disk.setLatency(0)
				})
			})
		}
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
