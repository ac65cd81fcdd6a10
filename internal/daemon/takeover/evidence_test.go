package takeover

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// withSecondLeg gives the group a VIP on eth2, as a router has.
func withSecondLeg(w *world) {
	w.cfg.VIP.Addresses = append(w.cfg.VIP.Addresses, vip.Address{Prefix: netip.PrefixFrom(outerVIP, 24), Interface: "eth2"})
}

func dropAll(w *world) {
	w.noPing = true
	w.noTCP = true
}

func unchanged(*world) {}

func TestStandbyOffersWhatItMissesAndTakesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		setUp, fault func(*world)
		want         lan.Offer
	}{
		"a blocked port":               {unchanged, unchanged, lan.Offer{}},
		"and no ping":                  {unchanged, func(w *world) { w.noPing = true }, lan.Offer{}},
		"no IP at all":                 {unchanged, dropAll, lan.Offer{Unanswered: true}},
		"the same, with ping blocked":  {func(w *world) { w.noPing = true }, dropAll, lan.Offer{Unanswered: true}},
		"a holder that never answered": {dropAll, unchanged, lan.Offer{Unanswered: true}},
		"the holder's other leg":       {withSecondLeg, func(w *world) { w.peerNoLeg = true }, lan.Offer{MissedElsewhere: true}},
		"this host's other leg":        {withSecondLeg, func(w *world) { w.legDead = true }, lan.Offer{}},
		"a leg that never showed it": {
			func(w *world) {
				withSecondLeg(w)
				w.peerNoLeg = true
			},
			unchanged,
			lan.Offer{},
		},
		"preemption": {
			unchanged,
			func(w *world) {
				w.own.Preempts = true
				w.own.Priority = 108
				w.cfg.PreemptDelay = time.Minute
			},
			lan.Offer{Priority: 108, Delay: time.Minute},
		},
	} {
		runWith(t, pair.Available, c.setUp, func(w *world) {
			w.answered = true
			c.fault(w)
		}, func(w *world) {
			if w.lastOffer != c.want || w.tookOver != 0 {
				t.Errorf("%s: offered %+v, and took over after %s", name, w.lastOffer, w.tookOver)
			}
		})
	}
}

func TestHolderLetsGoOnlyIfItConfirmsTheOffer(t *testing.T) {
	const never = 0
	ignore := func(w *world) { w.ignores = true }
	ignoreAt := func(port uint16, known ...uint16) func(*world) {
		return func(w *world) {
			w.ignores = true
			w.asksFor = port
			w.ports = known
		}
	}
	killLeg := func(w *world) { w.legDead = true }
	weaken := func(w *world) { w.own.Weakened = true }
	for name, c := range map[string]struct {
		offer            lan.Offer
		fault            func(*world)
		available, fence time.Duration // the earliest release
	}{
		"no answer to anybody":       {lan.Offer{Unanswered: true}, ignore, detect, never},
		"only none to ping":          {lan.Offer{Unanswered: true}, ignoreAt(lan.Echo), never, never},
		"or to a closed port":        {lan.Offer{Unanswered: true}, ignoreAt(23), never, never},
		"or to another program":      {lan.Offer{Unanswered: true}, ignoreAt(22, 80), never, never},
		"none to the known service":  {lan.Offer{Unanswered: true}, ignoreAt(80, 80), detect, never},
		"only none to the peer":      {lan.Offer{Unanswered: true}, unchanged, never, never},
		"only none to some client":   {lan.Offer{}, ignore, never, never},
		"a dead leg":                 {lan.Offer{MissedElsewhere: true}, killLeg, limit, limit},
		"a leg that only it misses":  {lan.Offer{}, killLeg, never, never},
		"one that the peer misses":   {lan.Offer{MissedElsewhere: true}, unchanged, never, never},
		"a failed weighted check":    {lan.Offer{Priority: 101, Delay: time.Minute}, weaken, time.Minute, never},
		"that leaves it the better":  {lan.Offer{Priority: 100}, weaken, never, never},
		"a peer that merely prefers": {lan.Offer{Priority: 101}, unchanged, never, never},
		"a freeze": {
			lan.Offer{Unanswered: true},
			func(w *world) {
				ignore(w)
				w.own.Frozen = true
			},
			never, never,
		},
	} {
		for mode, want := range map[pair.Mode]time.Duration{pair.Available: c.available, pair.Fence: c.fence, pair.Confirm: never} {
			runWith(t, mode, withSecondLeg, func(w *world) {
				w.hold()
				w.own.Priority = 100
				w.offer = &c.offer
				c.fault(w)
			}, func(w *world) {
				if (w.released == 0) != (want == never) || w.released < want || w.released > want+3*detect {
					t.Errorf("%s in the mode %s: released after %s, want %s", name, mode, w.released, want)
				}
			})
		}
	}
}

func TestHolderIgnoresAnOfferFromBeforeAFailureOfBothHosts(t *testing.T) {
	run(t, pair.Available, func(w *world) {
		w.hold()
		w.offer = new(lan.Offer)
		w.after(time.Minute, func() {
			w.beUnhealthy()
			w.offer = nil
		})
	}, func(w *world) {
		if w.released != 0 {
			t.Errorf("released after %s", w.released)
		}
	})
}

func TestHolderLetsGoForABidThatArrivesInOneDirection(t *testing.T) {
	run(t, pair.Available, func(w *world) {
		w.hold()
		w.own.Weakened = true
		w.heard = true
		w.status.OneWay = true
		w.status.Theirs.Healthy = []string{""}
		w.status.Theirs.Bids = map[string]pair.Bid{"": {Priority: 1}}
	}, func(w *world) {
		if w.own.Holds {
			t.Error("the holder has kept the group")
		}
	})
}

func TestStandbyExaminesAnUnknownMachineThatAnswersForTheVIP(t *testing.T) {
	for name, c := range map[string]struct {
		fault         func(*world)
		takes, fences bool // in the modes available and fence
	}{
		"the peer's new MAC address": {func(w *world) { w.squatter, w.macMoved = true, true }, false, false},
		"perhaps that":               {func(w *world) { w.squatter = true }, true, false},
		"a router with proxy ARP":    {func(w *world) { w.proxy = true }, true, true},
	} {
		for mode, want := range map[pair.Mode]bool{pair.Available: c.takes, pair.Fence: c.fences} {
			run(t, mode, c.fault, func(w *world) {
				if (w.tookOver != 0) != want || (w.fenced != 0 && !want) {
					t.Errorf("%s in the mode %s: fenced after %s, and took over after %s", name, mode, w.fenced, w.tookOver)
				}
			})
		}
	}
}

func TestBootedHostCountsAsCutOffUntilAMachineAnswers(t *testing.T) {
	const portOpens = 20 * time.Second
	for _, isLate := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(pair.Available)
			w.began = time.Now()
			w.status.Active = false
			w.noGateway = isLate
			w.after(portOpens, func() {
				if !w.own.Holds || w.quiet != isLate || w.sight.CutOff != isLate {
					t.Errorf("a late port: %t; quiet is %t in %+v, and the peer would hear %+v", isLate, w.quiet, w.own, w.sight)
				}
				w.noGateway = false
			})
			w.runFor(t, portOpens+2*time.Second)
			if w.quiet || (w.announced > portOpens) != isLate {
				t.Errorf("a late port: %t; announced after %s, and quiet is %t", isLate, w.announced, w.quiet)
			}
		})
	}
}

// Such a host must not preempt over a crossover cable.
func TestBootedStandbyIsIneligibleUntilItsClientsPortForwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(pair.Available)
		w.heard = true
		w.crossover = true
		w.noGateway = true
		w.after(10*time.Second, func() {
			if w.cutOff == nil {
				t.Error("no machine has answered, and the standby is eligible")
			}
			w.noGateway = false
			w.answered = true
		})
		w.runFor(t, 12*time.Second)
		if w.cutOff != nil {
			t.Errorf("the port forwards, and the standby has the obstacle %v", w.cutOff)
		}
	})
}

func TestWinnerAnnouncesOnceTheLoserSaysThatItHoldsNothing(t *testing.T) {
	const meet, yields = 10 * time.Second, 11 * time.Second
	run(t, pair.Available, func(w *world) {
		w.hold()
		w.after(meet, func() {
			w.heard = true
			w.status.Theirs.Holds = []string{""}
		})
		w.after(yields, func() { w.status.Theirs.Holds = nil })
	}, func(w *world) {
		if w.announced < yields || w.announced > yields+detect {
			t.Errorf("the last announcement came after %s", w.announced)
		}
	})
}

func TestBridgeWithoutItsCableCountsAsDowntimeAndKeepsTheVIP(t *testing.T) {
	for name, c := range map[string]struct{ noCable, noGateway, want bool }{
		"the switch fails":               {true, true, true},
		"the router is off":              {false, true, false},
		"spanning tree has another path": {true, false, false},
	} {
		runWith(t, pair.Available, func(w *world) { w.bridged = true }, func(w *world) {
			w.hold()
			w.noCable = c.noCable
			w.noGateway = c.noGateway
			w.after(time.Minute, func() {
				if (w.unplugged != "") != c.want || w.attached.Equal(w.began) != c.want {
					t.Errorf("%s: the reason for downtime is %q, from %s on", name, w.unplugged, w.attached.Sub(w.began))
				}
				w.noCable = false
				w.noGateway = false
			})
		}, func(w *world) {
			if w.unplugged != "" || w.released != 0 {
				t.Errorf("%s: released after %s, and the reason after the repair is %q", name, w.released, w.unplugged)
			}
		})
	}
}
