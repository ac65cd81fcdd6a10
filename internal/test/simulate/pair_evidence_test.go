package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/test/tier"
)

func TestPairReplacesAHolderThatDropsAllIP(t *testing.T) {
	for _, mode := range []pair.Mode{pair.Available, pair.Fence} {
		t.Run(string(mode), func(t *testing.T) { staged(t, pairOf(mode), invPairTakesOver, (*nemesis).deafenHolder) })
	}
}

// The holder lets go only of all groups at once, so it needs the standby's evidence for that group too.
func TestPairFencesAHolderThatDropsAllIPWhileTheStandbyIsUnhealthyInOneGroup(t *testing.T) {
	staged(t, pairOf(pair.Fence), invPairTakesOver, func(n *nemesis, holder *host) {
		holder = n.gather(holder)
		part := holder.peer().parts()[1]
		part.unhealthy.Store(true)
		defer part.unhealthy.Store(false)
		n.deafen(holder)
	})
}

func TestRestoredStandbyReplacesADeadHolder(t *testing.T) {
	inEachMode(t, invNoDeadEnd, (*nemesis).loseHolderOfRestored)
}

func TestClusterLogStaysAwayFromAHolderThatIsPausedInTheDefaultGroup(t *testing.T) {
	tier.CI(t)
	wiredNamed(t, 0, func(r *rig) {
		r.place(r.vm2.in("db"), r.vm2.in("web"))
		time.Sleep(4 * r.detect)
		if !r.vm2.session().pause() {
			t.Fatal("vm2 is not paused")
		}
		time.Sleep(4 * r.detect)
		term := r.vm1.session().node.Lease().Term
		r.throughout(20*r.detect, "vm1 leads the cluster's log in one term", func() bool {
			lease := r.vm1.session().node.Lease()
			return lease.Held && lease.Term == term
		})
	})
}
