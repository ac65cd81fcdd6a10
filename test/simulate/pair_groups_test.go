package simulate

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
)

var (
	plainPair  = Profile{Nodes: 2, Pair: pair.Confirm}
	withoutWeb = layout{"": {outside}}
	withWeb    = layout{"": {outside}, "web": {inside}}
)

func (r *rig) deployToAll(l layout) {
	r.t.Helper()
	err := r.deployTo(r.hosts, l)
	r.must(err)
}

// The new group's terms begin far below the one from which the takeover lets its votes count.
func TestPairGivesItsVoteToAGroupThatIsFoundedAfterATakeover(t *testing.T) {
	wired(t, plainPair, func(r *rig) {
		r.vm1.retire()
		time.Sleep(r.detect)
		r.vm2.session().confirm(r.vm1)
		r.awaitService(r.vm2)
		r.vm1.reinstate()
		time.Sleep(4 * r.detect)
		r.must(r.vm1.deploy(withWeb, nil, nil)) // so vm1 is elected, although vm2 keeps the new vote
		r.awaitService(r.vm1.group)
		stayedOpen := r.vm1.watchGates()
		time.Sleep(2 * r.detect)
		r.vm2.retire()
		r.throughout(3*r.detect, "vm1 holds the group", stayedOpen)
	}, laidOut(withoutWeb, "web"))
}

// A change of the mode takes the casting vote from the named groups first, and they get it back if the change fails.
func TestPairKeepsTheHolderOfAGroupThatGetsItsVoteBackAfterATakeover(t *testing.T) {
	wired(t, plainPair, func(r *rig) {
		r.awaitService(r.vm1.group)
		members := func() int { return len(r.vm2.group.session().node.Status().Members) }
		r.within(time.Minute, "the group has the casting vote", func() bool { return members() == 3 })
		changer := r.vm1.session()
		r.running.Go(func() { _ = changer.setMode(r.t.Context(), pair.Available) }) // it ends with the daemon
		for began := time.Now(); members() == 3 && time.Since(began) < time.Minute; {
			time.Sleep(10 * time.Microsecond)
		}
		r.vm1.retire()
		time.Sleep(r.detect)
		r.vm2.session().confirm(r.vm1)
		r.awaitService(r.vm2)
		if members() != 2 {
			r.t.Fatal("the group has its casting vote at the takeover")
		}
		r.vm1.reinstate()
		var term uint64
		for began := time.Now(); term == 0 && time.Since(began) < time.Minute; time.Sleep(time.Millisecond) {
			for _, h := range []*host{r.vm1.group, r.vm2.group} {
				if d := h.session(); d != nil && d.node.Lease().Held {
					term = d.node.Lease().Term
				}
			}
		}
		r.within(time.Minute, "the group has the casting vote again", func() bool { return members() == 3 })
		time.Sleep(4 * r.detect)
		if last := r.vm2.group.session().node.Status().Term; last != term {
			r.t.Errorf("the group's first holder after the takeover had term %d, and has lost its lease to term %d", term, last)
		}
	}, laidOut(withWeb))
}

func TestPairRemovesALostHostThatKeptTheVoteOfADormantGroup(t *testing.T) {
	wired(t, plainPair, func(r *rig) {
		r.awaitService(r.vm1.group)
		r.moveTo(r.vm2)
		r.deployToAll(withoutWeb)
		r.within(time.Minute, "the group is dormant", func() bool { return r.vm1.group.session() == nil && r.vm2.group.session() == nil })
		r.vm1.retire()
		time.Sleep(2 * r.detect)
		r.replace(r.vm1, r.vm2)
	}, laidOut(withWeb))
}

// vm2 never holds the group, so its vote lapses after each takeover.
func TestPairRemovesALostHostThatHadAGroupAlone(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		r.must(r.vm1.deploy(withWeb, nil, nil))
		r.awaitService(r.vm1.group)
		r.vm1.retire()
		time.Sleep(10 * r.detect)
		r.vm2.session().confirm(r.vm1)
		time.Sleep(4 * r.detect)
		if r.replace(r.vm1, r.vm2); strings.Contains(r.timeline.whole(), "has the casting vote") {
			t.Error("the removal has needed another confirmation")
		}
	}, laidOut(withoutWeb, "web"))
}

// A host catches up only under a leader, which a dormant group does not have.
func TestPairReplacesTheWinnerOfASplitBesideADormantGroup(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		dormant := func() bool { return r.vm1.group.session() == nil && r.vm2.group.session() == nil }
		r.awaitService(r.vm1.group)
		r.deployToAll(withoutWeb)
		r.within(time.Minute, "the group is dormant", dormant)
		r.setSplit(true)
		r.within(time.Minute, "both hold", func() bool { return len(r.open()) == 2 })
		r.must(r.vm2.freezeNow())
		r.setSplit(false)
		time.Sleep(30 * time.Second)
		r.throughout(10*time.Second, "the group is dormant again", dormant)
		r.vm1.retire()
		time.Sleep(4 * r.detect)
		r.replace(r.vm1, r.vm2)
	}, laidOut(withWeb))
}

// A call can wait for its connection until the split ends, and the durations in it are then too short.
func TestPairMeasuresEachOverlapWhateverCallEndsIt(t *testing.T) {
	p := withoutGroups(pairOf(pair.Available))
	p.Detect = 8 * time.Second
	staged(t, p, invOverlapIsRecorded, func(n *nemesis, _ *host) {
		for i := 0; i < 6 && n.awaitCalm(); i++ {
			n.splitPair(n.serving(true).host)
		}
	})
}

// Each host rewinds its logs once while the group is dormant, and so cannot get its log back.
func TestPairKeepsTheLogOfADormantGroupThroughTwoSplits(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		r.awaitService(r.vm1.group)
		r.deployToAll(withoutWeb)
		r.within(time.Minute, "the group is dormant", func() bool { return r.vm1.group.session() == nil && r.vm2.group.session() == nil })
		for _, loser := range r.hosts {
			r.world.moveTo(loser.peer())
			r.setSplit(true)
			r.within(time.Minute, "both hold", func() bool { return len(r.open()) == 2 })
			_, _, err := loser.session().node.PKI.CreateToken(context.Background(), cluster.Use{TTL: time.Hour, Uses: 1})
			r.must(err)
			r.setSplit(false)
			time.Sleep(10 * r.detect)
		}
		r.deployToAll(withWeb)
		r.within(time.Minute, "the group is served", func() bool { return r.vm1.group.isServing() || r.vm2.group.isServing() })
	}, laidOut(withWeb))
}

// Each host serves alone for a while, and vm1 then discards its tenure. Its timestamp on disk is of that tenure.
func TestPairCountsTheDowntimeOfAGroupFromBeforeADiscardedTenure(t *testing.T) {
	const allOff, alone = 5 * time.Minute, 90 * time.Second
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		r.awaitService(r.vm1.group)
		time.Sleep(alone)
		r.vm2.retire()
		r.vm1.retire()
		time.Sleep(allOff)
		for _, h := range []*host{r.vm1, r.vm2} {
			h.reinstate()
			r.within(time.Minute, h.name+" takes over", h.group.isServing)
			time.Sleep(alone)
			h.retire()
		}
		r.vm2.reinstate()
		r.vm1.reinstate()
		r.within(time.Minute, "vm1 yields", func() bool { return strings.Contains(r.timeline.whole(), "undoes what it has recorded alone") })
		r.vm2.retire()
		time.Sleep(r.detect / 4)
		if unheld := r.await(r.vm1.group.session).node.Status().Unheld; unheld < allOff {
			r.t.Errorf("by the log that vm1 has kept, the group had a holder %s ago", unheld)
		}
	}, laidOut(withWeb))
}

// vm1 serves alone, and yields while it stops, when its named group has ended already. So it does not rewind that log,
// and is back with the timestamp of its own tenure when vm2 asks since when the group has had no holder.
func TestPairCountsTheDowntimeOfAGroupThatWasClosedDuringAYield(t *testing.T) {
	const allOff, alone = 5 * time.Minute, 90 * time.Second
	wired(t, Profile{Nodes: 2, Pair: pair.Available, Detect: 8 * time.Second}, func(r *rig) {
		r.awaitService(r.vm1.group)
		time.Sleep(alone)
		r.vm2.retire()
		r.vm1.retire()
		time.Sleep(allOff)
		r.vm1.reinstate()
		r.within(2*time.Minute, "vm1 takes over", r.vm1.group.isServing)
		time.Sleep(alone)
		r.closeFirewall(r.vm2)
		r.failGroup(r.vm1.group)
		r.vm2.reinstate()
		stopping := r.vm1.session()
		r.running.Go(func() { stopping.session.Stop() })
		time.Sleep(r.detect / 4)
		r.vm1.group.staysFailed.Store(false)
		r.within(2*time.Minute, "vm2 takes over", func() bool { return r.vm2.session().node.Lease().Held })
		r.recable(func(c *cabling) { c.firewalled = "" })
		r.within(2*time.Minute, "the group is served", func() bool { return r.vm1.group.isServing() || r.vm2.group.isServing() })
		time.Sleep(alone)
		r.checkDowntime()
	}, laidOut(withWeb))
}
