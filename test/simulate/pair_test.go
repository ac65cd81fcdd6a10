package simulate

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// pairOf returns a plain pair with a named group.
func pairOf(mode pair.Mode) Profile {
	fences := mode == pair.Fence
	return Profile{Nodes: 2, Pair: mode, Groups: true, Fenced: fences, Agent: fences, Detect: 4 * time.Second}
}

// stage does something to a calm pair, of which it gets the holder of the default group.
type stage func(n *nemesis, holder *host)

// playOn runs a stage, and lets the pair recover. It returns the world after its end.
func (s stage) playOn(t *testing.T, p Profile) (w *world) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w = newWorld(1, p)
		n := newNemesis(w, 1)
		n.rng, n.healed = newRandom(1, 2), make(chan struct{})
		defer func() {
			close(n.healed)
			w.stop()
			time.Sleep(time.Minute) // for the goroutines of the dead daemons
		}()
		if p.Groups {
			w.group.allMayHold()
		}
		w.running.Go(func() { w.watch(n.healed) })
		if !w.formCluster() || !w.awaitCalm() {
			t.Fatalf("the hosts are no calm pair:\n%s", w.timeline)
		}
		if s(n, w.serving(true).host); !w.failed() {
			n.recoverPair()
		}
	})
	return w
}

// inEachMode stages something on a pair of each mode, which must reach a verdict of the invariant, and recover.
func inEachMode(t *testing.T, judges *invariant, s stage) {
	t.Helper()
	for _, mode := range pair.Modes() {
		t.Run(string(mode), func(t *testing.T) { staged(t, pairOf(mode), judges, s) })
	}
}

func staged(t *testing.T, p Profile, judges *invariant, s stage) {
	t.Helper()
	if w := s.playOn(t, p); w.failed() || t.Failed() {
		t.Errorf("an invariant is violated:\n%s", w.timeline)
	} else if w.tally.verdicts[judges.index].Load() == 0 {
		t.Errorf("no verdict: %s", judges.statement)
	}
}

func TestPairKeepsItsHolderWhenTheStandbyFails(t *testing.T) {
	inEachMode(t, invHolderOutlivesStandby, func(n *nemesis, h *host) { n.loseStandby(h, failures[0]) })
}

func TestPairReplacesASilentHolderOnTheGroundOfItsMode(t *testing.T) {
	for _, f := range failures {
		for _, mode := range pair.Modes() {
			t.Run(f.name+"/"+string(mode), func(t *testing.T) {
				p := pairOf(mode)
				p.Groups = false
				staged(t, p, invPairTakesOver, func(n *nemesis, h *host) { n.loseHolder(h, f) })
			})
		}
	}
}

func TestPairTakesAnUnhealthyStandbyAsTheLastResort(t *testing.T) {
	inEachMode(t, invPairTakesOver, (*nemesis).loseLastHealthy)
}

// The resumed host still has the vote, with which it could elect itself in the next term.
func TestPairRaisesTheTermWhenAReplacedHolderTakesOverAgain(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invPairTakesOver, func(n *nemesis, holder *host) {
		d, peer := holder.session(), holder.peer()
		n.loseHolder(holder, failures[2])
		term := peer.session().node.Lease().Term
		peer.retire()
		n.recable(func(c *cabling) { c.gatewayDown = true })
		d.process.resume()
		time.Sleep(n.detect * 9 / 10)
		n.recable(func(c *cabling) { c.gatewayDown = false })
		if n.checkTakeover(holder, 2*n.takeoverTime(), "a power cut"); d.node.Lease().Term <= term {
			t.Errorf("%s holds in term %d, after %s in term %d", holder.name, d.node.Lease().Term, peer.name, term)
		}
	})
}

func TestPairRecoversIfTheWinnerIsRestoredBeforeTheLoserHasItsLog(t *testing.T) {
	for _, groups := range []bool{false, true} {
		p := pairOf(pair.Available)
		p.Groups = groups
		staged(t, p, invRecovers, func(n *nemesis, winner *host) {
			loser := winner.peer()
			d := loser.session()
			old := winner.backUp()
			_ = loser.freezeNow()
			time.Sleep(5 * time.Second) // for the marks
			n.setSplit(true)
			n.waitUntil(func() bool { return len(n.reached()) == 2 })
			_ = d.operators.Thaw(context.Background())
			n.setSplit(false)
			for !d.process.dead.Load() {
				time.Sleep(time.Millisecond)
			}
			n.powerOff(winner)
			winner.restore(old)
			time.Sleep(3 * n.detect)
			n.powerOn(winner)
		})
	}
}

// The winner cannot take over from a peer in contact.
func TestPairElectsTheWinnerAgainBeforeTheLoserHasItsLog(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invRecovers, func(n *nemesis, winner *host) {
		loser := winner.peer()
		d := loser.session()
		n.setSplit(true)
		n.waitUntil(func() bool { return len(n.reached()) == 2 })
		_ = loser.freezeNow()
		time.Sleep(4 * n.detect)
		n.setSplit(false)
		for !d.process.dead.Load() {
			time.Sleep(time.Millisecond)
		}
		winner.restart()
	})
}

func TestPairEndsASplitAlthoughTheLoserIsFrozen(t *testing.T) {
	p := withoutGroups(pairOf(pair.Available))
	p.Units = true // only a holder whose start has taken time counts as pinned
	staged(t, p, invSplitHeals, func(n *nemesis, loser *host) {
		if err := loser.freezeNow(); err != nil {
			t.Error(err)
		}
		time.Sleep(10 * n.detect)
		n.setSplit(true)
		n.waitUntil(func() bool { return len(n.reached()) == 2 })
		n.setSplit(false)
		time.Sleep(10 * n.detect)
		n.thaw(loser.peer().session())
	})
}

func TestPairKeepsItsHolderThroughARestart(t *testing.T) {
	inEachMode(t, invRestartKeepsVotes, (*nemesis).restartQuietly)
}

func TestPairSwitchesOverAtACleanStop(t *testing.T) {
	inEachMode(t, invStopIsSwitchover, (*nemesis).stopHolder)
}

func TestPairKeepsItsHoldersBehindABlockedPort(t *testing.T) {
	inEachMode(t, invBlockedPortStays, (*nemesis).blockPeerPort)
}

func TestPairKeepsThePromiseOfItsModeInASplit(t *testing.T) {
	for mode, judges := range map[pair.Mode]*invariant{
		pair.Confirm: invHolderOutlivesStandby, pair.Fence: invSplitLeavesOne, pair.Available: invOverlapIsRecorded,
	} {
		t.Run(string(mode), func(t *testing.T) { staged(t, pairOf(mode), judges, (*nemesis).splitPair) })
	}
}

// The end of the split delivers heartbeats from its beginning, which are no sign of a holder.
func TestPairCountsTheDowntimeOfAHolderThatDiedInASplit(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Confirm)), invDowntimeIsCounted, func(n *nemesis, holder *host) {
		time.Sleep(time.Minute)
		n.setSplit(true)
		time.Sleep(n.detect / 2)
		holder.killForLong()
		time.Sleep(20 * time.Second)
		n.setSplit(false)
		time.Sleep(40 * time.Second)
		n.checkTakeover(holder.peer(), n.takeoverTime(), "a killed daemon")
		time.Sleep(time.Minute)
		n.checkDowntime()
	})
}

// The loser has noted that there was a holder, which was itself. That says nothing about the winner's earlier service.
func TestPairCountsTheDowntimeBeforeATakeoverThatLoses(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invDowntimeIsCounted, func(n *nemesis, winner *host) {
		time.Sleep(time.Minute)
		loser := winner.peer()
		n.unplug(loser, false)
		winner.killForLong()
		time.Sleep(time.Minute)
		n.plugIn(loser)
		n.checkTakeover(loser, 2*n.takeoverTime(), "a killed daemon")
		time.Sleep(20 * time.Second)
		n.setSplit(true)
		winner.unhealthy.Store(true) // so it holds only after the hosts have met
		winner.reinstate()
		for winner.session() == nil || !winner.session().node.Pair().Status().Active {
			time.Sleep(time.Millisecond)
		}
		n.unplug(loser, false) // or it would outbid
		time.Sleep(n.detect)
		n.setSplit(false)
		n.plugIn(loser)
		winner.unhealthy.Store(false)
		time.Sleep(time.Minute)
		n.checkDowntime()
	})
}

// The host that has discarded its own tenure starts once more before it catches up, and then takes over again.
func TestPairCountsTheDowntimeBeforeATenureThatItHasDiscarded(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invDowntimeIsCounted, func(n *nemesis, first *host) {
		second := first.peer()
		time.Sleep(10 * time.Minute)
		second.retire()
		first.retire()
		time.Sleep(2 * time.Minute)
		for _, h := range []*host{first, second} {
			h.reinstate()
			n.checkTakeover(h, 2*n.takeoverTime(), "a power cut")
			time.Sleep(90 * time.Second)
			h.retire()
		}
		second.reinstate()
		first.reinstate()
		for !strings.Contains(n.timeline.whole(), "undoes what it has recorded alone") {
			time.Sleep(time.Millisecond)
		}
		second.retire()
		time.Sleep(n.detect / 2)
		first.retire()
		first.reinstate()
		n.checkTakeover(first, 2*n.takeoverTime(), "a power cut")
		time.Sleep(time.Minute)
		n.checkDowntime()
		history, err := first.session().operators.History(t.Context(), 0)
		if down := time.Duration(history.Availability.ServiceDown); err != nil || down > 10*time.Minute {
			t.Errorf("the first ten minutes count as downtime too, which is %s in all: %v", down, err)
		}
	})
}

func TestPairReportsAFreezeThatATakeoverHasLost(t *testing.T) {
	inEachMode(t, invLostCommandIsReported, (*nemesis).loseFreeze)
}

func TestPairServesAfterAPowerCutOfTheSite(t *testing.T) {
	for name, both := range map[string]bool{"one host returns": false, "both return": true} {
		t.Run(name, func(t *testing.T) {
			inEachMode(t, invPairTakesOver, func(n *nemesis, _ *host) { n.cutSitePower(both) })
		})
	}
}

func TestPairGetsANewMachineForALostHost(t *testing.T) {
	for name, removes := range map[string]bool{"join": false, "remove and join": true} {
		t.Run(name, func(t *testing.T) {
			inEachMode(t, invPairTakesOver, func(n *nemesis, h *host) { n.replacePeer(h, removes) })
		})
	}
}

func TestPairGetsAThirdVoteWithoutAnOutage(t *testing.T) {
	t.Run("host", func(t *testing.T) {
		inEachMode(t, invPairGrows, func(n *nemesis, _ *host) { n.growCalmly(n.addThirdHost()) })
	})
	t.Run("store", func(t *testing.T) {
		inEachMode(t, invPairGrows, func(n *nemesis, _ *host) { n.growCalmly(n.addStoredWitness) })
	})
}
