package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

func TestRestoredPairHoldsWithoutItsWitness(t *testing.T) {
	tier.Verify(t)
	losses := map[witnessLoss]string{objectsDeleted: "deleted", witnessReplaced: "replaced", storeUnreachable: "away"}
	for loss, name := range losses {
		for count := 1; count <= 2; count++ {
			t.Run(fmt.Sprintf("%s, %d restored", name, count), func(t *testing.T) {
				withRollback(t, Profile{Nodes: 2, Stored: true, Groups: true}, func(t *testing.T, n *nemesis) {
					n.joinAndSettle()
					var backups []backup
					for _, h := range n.hosts[:count] {
						backups = append(backups, h.backUp())
						n.switchOver(t, n.hosts[1])
						n.switchOver(t, n.hosts[0])
					}
					if loss == witnessReplaced {
						n.replaceWitness()
					}
					n.restorePair(n.hosts[:count], backups, loss)
					n.expectWitnessVotes(t)
				})
			})
		}
	}
}

// expectWitnessVotes checks that each host holds alone, with all that the other has committed alone.
func (n *nemesis) expectWitnessVotes(t *testing.T) {
	t.Helper()
	time.Sleep(time.Minute)
	n.powerOff(n.hosts[0])
	time.Sleep(time.Minute)
	if n.serving(true) == nil || n.group.serving(true) == nil {
		t.Error("vm2 does not hold with the witness")
		return
	}
	n.thaw(n.serving(true))
	mustCommand(t, n.serving(true).node.Orders.Freeze)
	n.powerOff(n.hosts[1])
	n.powerOn(n.hosts[0])
	time.Sleep(time.Minute)
	if d := n.serving(true); d == nil || d.node.Orders.Frozen() == nil || d.node.Orders.Frozen().By != "vm2" {
		t.Error("vm1 does not hold with the witness, or lacks what vm2 has committed")
	}
	n.powerOnAll()
}

// The witness has folded entries into its snapshot that neither host has any more.
func TestWitnessThatReturnsAfterARestoreGetsTheLogOfTheHosts(t *testing.T) {
	withRollback(t, Profile{Nodes: 2, Stored: true, Groups: true}, func(t *testing.T, n *nemesis) {
		n.joinAndSettle()
		vm1, vm2 := n.hosts[0], n.hosts[1]
		old := vm1.backUp()
		n.switchOver(t, vm2)
		n.switchOver(t, vm1)
		n.powerOff(vm2)
		for range 50 {
			mustCommand(t, n.serving(true).node.Orders.Freeze)
			n.thaw(n.serving(true))
		}
		n.restorePair([]*host{vm1}, []backup{old}, storeUnreachable)
		n.expectWitnessVotes(t)
	})
}

// Both hosts are restored to the same moment, so they use a term again of which the witness has other entries.
func TestWitnessDropsTheEntriesOfATermThatRestoredHostsUseAgain(t *testing.T) {
	withRollback(t, Profile{Nodes: 2, Stored: true, Groups: true}, func(t *testing.T, n *nemesis) {
		n.joinAndSettle()
		backups := []backup{n.hosts[0].backUp(), n.hosts[1].backUp()}
		n.switchOver(t, n.hosts[1])
		for range 40 {
			n.thaw(n.serving(true))
			mustCommand(t, n.serving(true).node.Orders.Freeze)
		}
		n.restorePair(n.hosts, backups, storeUnreachable)
		time.Sleep(time.Minute)
		n.powerOff(n.serving(true).host)
		time.Sleep(time.Minute)
		if d := n.serving(true); d == nil || d.node.Orders.Frozen() != nil {
			t.Error("the other host does not hold, or has a freeze from before the restore")
		}
		n.powerOnAll()
	})
}
