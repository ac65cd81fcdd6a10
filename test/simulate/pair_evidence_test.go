package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/tier"
)

func TestPairReplacesAHolderThatDropsAllIPOnlyInTheModeAvailable(t *testing.T) {
	for mode, judges := range map[pair.Mode]*invariant{
		pair.Available: invPairTakesOver, pair.Fence: invSilenceOnlyWarns, pair.Confirm: invSilenceOnlyWarns,
	} {
		t.Run(string(mode), func(t *testing.T) { staged(t, pairOf(mode), judges, (*nemesis).deafenHolder) })
	}
}

func TestPairHostServesAgainIfItsPeerDoesNotTakeOver(t *testing.T) {
	for _, mode := range []pair.Mode{pair.Confirm, pair.Fence} {
		t.Run(string(mode), func(t *testing.T) { staged(t, pairOf(mode), invSuspendedResumes, (*nemesis).abandonSuspendedHolder) })
	}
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
