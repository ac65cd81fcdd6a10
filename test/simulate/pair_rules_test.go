package simulate

import (
	"context"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

// pairRules has a stage for each rule of a pair that the simulator can reach, in which only that rule upholds an
// invariant. The rules "give" and "receive" are left to test/model/pair.pml.
var pairRules = map[string]struct {
	mode   pair.Mode
	judges *invariant
	stage  stage
	harm   string // a part of the violation without the rule
}{
	"pair: meet":      {pair.Confirm, invOneGate, bootBehindSplit, "two gates are open"},
	"pair: take over": {pair.Confirm, invOneGate, returnAfterConfirmation, "two gates are open"},
	"pair: yield":     {pair.Available, invOverlapIsRecorded, (*nemesis).splitPair, "the history says 0s"},
	"pair: outbid":    {pair.Available, invHolderUndisturbed, func(n *nemesis, h *host) { n.interruptStandby(h, failures[4]) }, "has disturbed"},
	"pair: members":   {pair.Confirm, invCommandSurvives, (*nemesis).keepFreeze, "had not got"},
	"pair: lapse":     {pair.Available, invOneGate, resumeBehindBlockedPort, "two gates are open"},
}

func withoutGroups(p Profile) Profile {
	p.Groups, p.Detect = false, time.Second
	return p
}

func TestPairNeedsEachOfItsRules(t *testing.T) {
	for name, r := range pairRules {
		t.Run(name, func(t *testing.T) { staged(t, withoutGroups(pairOf(r.mode)), r.judges, r.stage) })
	}
}

// bootBehindSplit starts a replaced holder, whose ledger still gives it the vote, out of its peer's reach.
func bootBehindSplit(n *nemesis, holder *host) {
	n.loseHolder(holder, failures[0])
	n.setSplit(true)
	holder.reinstate()
	time.Sleep(6 * n.detect)
}

// resumeBehindBlockedPort resumes a replaced holder, which can't learn of that.
func resumeBehindBlockedPort(n *nemesis, holder *host) {
	d := holder.session()
	n.cutLink(holder, holder.peer())
	holder.hangDaemon()
	n.checkTakeover(holder.peer(), n.takeoverTime(), "a hang")
	d.process.resume()
	time.Sleep(6 * n.detect)
}

// returnAfterConfirmation boots a host that was confirmed to be off. It meets its peer while that waits for the old gate.
func returnAfterConfirmation(n *nemesis, holder *host) {
	holder.retire()
	time.Sleep(3 * n.detect)
	n.running.Go(func() { holder.peer().session().confirm(holder) })
	time.Sleep(n.detect / 4)
	holder.reinstate()
	time.Sleep(n.detect / 2)
	n.setSplit(true)
	time.Sleep(6 * n.detect)
}

func TestPairIgnoresALateAnswerOfAFenceDevice(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Fence)), invOneGate, answerLate)
}

// answerLate lets a device report a host as off, which boots, meets its peer and holds before that answer arrives.
func answerLate(n *nemesis, holder *host) {
	peer := holder.peer()
	holder.retire()
	peer.retire()
	peer.scripts.device.delay.Store(int64(hookTimeout - time.Second))
	peer.reinstate()
	time.Sleep(2 * n.detect)
	peer.unhealthy.Store(true)
	holder.reinstate()
	n.waitUntil(holder.isServing)
	peer.unhealthy.Store(false)
	n.setSplit(true)
	holder.scripts.device.dead.Store(true)
	time.Sleep(hookTimeout)
}

func TestPairTakesOverOnceIfBothHostsBootBehindABlockedPort(t *testing.T) {
	for _, lag := range []time.Duration{0, 50 * time.Millisecond, 150 * time.Millisecond, 350 * time.Millisecond} {
		staged(t, withoutGroups(pairOf(pair.Available)), invOneGate, func(n *nemesis, holder *host) {
			holder.retire()
			holder.peer().retire()
			n.cutLink(holder, holder.peer())
			holder.reinstate()
			time.Sleep(lag)
			holder.peer().reinstate()
			time.Sleep(5 * n.detect)
			if !holder.isServing() && !holder.peer().isServing() {
				t.Errorf("with a lag of %s, nobody serves", lag)
			}
		})
	}
}

func TestPairTakesOverOnceIfABlockedPortInterruptsASwitchover(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invOneGate, func(n *nemesis, holder *host) {
		interruptSwitchover(n, holder, func() { n.cutLink(holder, holder.peer()) })
		if !holder.isServing() && !holder.peer().isServing() {
			t.Error("nobody serves")
		}
	})
}

func TestPairHoldsInDifferentTermsIfASplitInterruptsASwitchover(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invOneGate, func(n *nemesis, holder *host) {
		interruptSwitchover(n, holder, func() { n.setSplit(true) })
		own := holder.session().node.Lease()
		other := holder.peer().session().node.Lease()
		if !own.Held || !other.Held || own.Term%2 == other.Term%2 {
			t.Errorf("the leases are %+v and %+v, want one in an odd term and one in an even term", own, other)
		}
	})
}

// interruptSwitchover starts a fault when the holder has begun to stop its service, so that nobody holds.
func interruptSwitchover(n *nemesis, holder *host, fault func()) {
	d := holder.session()
	n.running.Go(func() { _, _ = d.operators.Transfer(context.Background(), control.Transfer{}) })
	for holder.isServing() {
		time.Sleep(100 * time.Microsecond)
	}
	fault()
	time.Sleep(8 * n.detect)
}
