package election

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

// An agent may be late. Then it gives up the lease that it had, not the lease that has begun since.
func TestAHandOverOfAnEarlierTermGivesUpNothing(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		n := hosts[0].node
		to, err := n.Mover.Successor(t.Context(), "vm2", lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		term := n.Lease().Term
		if err := n.Mover.HandOver(t.Context(), to, term-1); err == nil || !n.Lease().Held {
			t.Errorf("handed over: %v; it holds: %v", err, n.Lease().Held)
		}
		haltAll(t, hosts)
	})
}

// Raft refuses log entries during a leadership transfer, which a preempting member may start at any time.
func TestAJoinWaitsForALeadershipTransfer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		fourth := newHost(t, w, 4, defaultDetect)
		fourth.start()
		token := hosts[0].token()
		leader, target := hosts[0].node, hosts[2].node
		w.isolate(target.group.Address.String(), true) // so that the transfer lasts until it times out
		if err := leader.replicator.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		leader.group.Raft.LeadershipTransferToServer(target.group.Self, raft.ServerAddress(target.group.Address.String()))
		time.Sleep(time.Millisecond)
		if _, err := fourth.node.Joiner.Join(t.Context(), "10.11.12.4", token); err != nil {
			t.Error(err)
		}
		haltAll(t, append(hosts, fourth))
	})
}
