package takeover

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip/lan"
)

func TestHostTakesOverOnTheGroundOfItsMode(t *testing.T) {
	for name, c := range map[string]struct {
		mode             pair.Mode
		prepare          func(*world)
		fenced, tookOver time.Duration
	}{
		"a crash":                      {pair.Available, func(*world) {}, 0, limit},
		"no duplicate check":           {pair.Available, func(w *world) { w.answered, w.cfg.VIP.NoDuplicateCheck = true, true }, 0, limit},
		"another machine with the VIP": {pair.Available, func(w *world) { w.foreign = true }, 0, limit},
		"ARP suppression":              {pair.Available, func(w *world) { w.suppressed = true }, 0, limit},
		"forged answers":               {pair.Available, func(w *world) { w.forged = true }, 0, 775 * time.Millisecond},
		"a silent gateway":             {pair.Available, func(w *world) { w.noGateway = true }, 0, 1490 * time.Millisecond},
		"a restart":                    {pair.Available, func(w *world) { w.status.Restarts = true }, 0, 0},
		"an ineligible standby":        {pair.Fence, func(w *world) { w.own.Gains, w.off = false, true }, 0, 0},
		"an unhealthy standby":         {pair.Available, (*world).beUnhealthy, 0, limit},
		"unhealthy, and release":       {pair.Available, func(w *world) { w.beUnhealthy(); w.cfg.ReleaseUnwell = true }, 0, 0},
		"unhealthy, and one off":       {pair.Fence, func(w *world) { w.beUnhealthy(); w.off = true }, 0, detect},
		"a peer that is heard":         {pair.Fence, func(w *world) { w.heard = true }, 0, 0},
		"a fence":                      {pair.Fence, func(*world) {}, detect, detect},
		"a possible fence race":        {pair.Fence, func(w *world) { w.status.PeerIsWhole = false }, 26690 * time.Millisecond, 26690 * time.Millisecond},
		"a standby that may be dirty":  {pair.Fence, func(w *world) { w.mayBeDirty = true }, 26690 * time.Millisecond, 26690 * time.Millisecond},
		"a race with a dead one":       {pair.Fence, func(w *world) { w.status.PeerIsWhole, w.off = false, true }, 0, detect},
		"a start beside one off":       {pair.Fence, func(w *world) { w.status.Active, w.off = false, true }, 0, detect},
		"a VIP that is given up late": {pair.Available, func(w *world) {
			w.answered = true
			w.after(1224*time.Millisecond, func() { w.answered = false }) // just before a probe
		}, 0, 1825 * time.Millisecond},
	} {
		run(t, c.mode, c.prepare, func(w *world) {
			if w.fenced != c.fenced || w.tookOver != c.tookOver {
				t.Errorf("%s: fenced after %s, and took over after %s", name, w.fenced, w.tookOver)
			}
			if all := w.diagnose(); len(all) > 0 && all[0].Code == diag.PairWaits {
				t.Errorf("%s: %v", name, all)
			}
		})
	}
}

// The holder's announcements, or its replies to other requests, can look like a network that answers in its name.
func TestStrayRepliesReplaceNoHolder(t *testing.T) {
	const portCloses = 5 * time.Second
	for name, arrive := range map[string]time.Duration{"in contact": 0, "during the search": portCloses + time.Second} {
		for _, mode := range []pair.Mode{pair.Available, pair.Fence} {
			run(t, mode, func(w *world) {
				w.heard = true
				w.answered = true
				w.after(arrive, func() { w.strayReplies = 4 })
				w.after(portCloses, func() { w.heard = false })
			}, func(w *world) {
				if w.strayReplies > 0 || w.fenced != 0 || w.tookOver != 0 {
					t.Errorf("%s, in the mode %s: fenced after %s, and took over after %s; %d replies are left", name, mode, w.fenced, w.tookOver, w.strayReplies)
				}
			})
		}
	}
}

func TestSlowStandbyTakesOver(t *testing.T) {
	for _, mode := range []pair.Mode{pair.Available, pair.Fence} {
		run(t, mode, func(w *world) { w.slow = true }, func(w *world) {
			if w.tookOver == 0 || w.tookOver > 3*detect {
				t.Errorf("in the mode %s, it took over after %s", mode, w.tookOver)
			}
		})
	}
}

// The probes of a host without a network prove nothing, and its peer needs a moment to be heard.
func TestHostTakesNothingOverWhenItsCableComesBack(t *testing.T) {
	for _, c := range []struct {
		mode     pair.Mode
		deadPort bool
	}{{pair.Available, false}, {pair.Fence, false}, {pair.Fence, true}} {
		for back := 5 * time.Second; back < 7*time.Second; back += 70 * time.Millisecond {
			run(t, c.mode, func(w *world) {
				w.noGateway = true
				w.noCarrier = !c.deadPort
				w.after(back, func() { w.noGateway, w.noCarrier = false, false })
				w.after(back+detect, func() { w.heard = true })
			}, func(w *world) {
				if w.tookOver != 0 || w.fenced != 0 {
					t.Errorf("%+v, back after %s: fenced after %s, and took over after %s", c, back, w.fenced, w.tookOver)
				}
			})
		}
	}
}

func TestStandbyWithAGuestFencesOnlyWhileItsCableWorks(t *testing.T) {
	for _, unplugged := range []bool{true, false} {
		run(t, pair.Fence, func(w *world) {
			w.bridged = true
			w.heard = true
			w.answered = true
			w.after(time.Minute, func() {
				w.began = time.Now()
				w.heard = false
				w.answered = false
				w.noGateway = unplugged
			})
		}, func(w *world) {
			if fenced := w.fenced != 0; fenced == unplugged {
				t.Errorf("unplugged: %t, fenced: %t", unplugged, fenced)
			}
		})
	}
}

func TestHostSaysWhatItWaitsFor(t *testing.T) {
	for text, c := range map[string]struct {
		mode    pair.Mode
		prepare func(*world)
	}{
		"waits for your confirmation":      {pair.Confirm, func(w *world) { w.off = true }},
		"but answers for the VIP":          {pair.Fence, func(w *world) { w.answered, w.off = true, true }},
		"take over: eth0 has no carrier":   {pair.Available, func(w *world) { w.noCarrier = true }},
		"pass in one direction only":       {pair.Fence, func(w *world) { w.heard, w.status.OneWay = true, true }},
		"take over while no other":         {pair.Fence, func(w *world) { w.noGateway = true }},
		"has not met it since vipd starte": {pair.Fence, func(w *world) { w.status.Active = false }},
		"this host is not healthy":         {pair.Fence, (*world).beUnhealthy},
		"no route to the BMC":              {pair.Fence, func(w *world) { w.fenceFails = true }},
	} {
		run(t, c.mode, c.prepare, func(w *world) {
			all := w.diagnose()
			if w.tookOver != 0 || (w.fenced != 0) != w.fenceFails || len(all) == 0 || all[0].Code != diag.PairWaits || !strings.Contains(all[0].Text, text) {
				t.Errorf("%s: fenced after %s, took over after %s, and says %v", text, w.fenced, w.tookOver, all)
			}
		})
	}
}

func TestForecastAgreesWithTheTakeover(t *testing.T) {
	for _, mode := range []pair.Mode{pair.Available, pair.Fence} {
		for name, fault := range map[string]func(*world){
			"nothing":          func(*world) {},
			"a silent gateway": func(w *world) { w.noGateway = true },
			"no carrier":       func(w *world) { w.noCarrier = true },
			"no meeting":       func(w *world) { w.status.Active = false },
			"a restored log":   func(w *world) { w.status.Unable = errors.New("behind") },
		} {
			var ready bool
			run(t, mode, func(w *world) {
				fault(w)
				w.heard = true
				w.answered = true
				w.after(time.Minute, func() {
					ready = !slices.ContainsFunc(w.Obstacles(t.Context()), func(p hostreport.Problem) bool { return p.Code == diag.PairBlocked })
					w.began = time.Now()
					w.heard = false
					w.answered = false
				})
			}, func(w *world) {
				if w.is(&ready) != (w.tookOver != 0) {
					t.Errorf("%s in the mode %s: ready is %t, and the host took over after %s", name, mode, ready, w.tookOver)
				}
			})
		}
	}
}

func TestHostWarnsOfABlindProbeUnlessItsFileExpectsThat(t *testing.T) {
	for _, balanced := range []bool{false, true} {
		run(t, pair.Available, func(w *world) {
			w.heard = true
			w.forged = true
			if balanced {
				w.cfg.Probe.Listen = netip.MustParseAddrPort("10.0.0.5:761")
			}
		}, func(w *world) {
			all := w.diagnose()
			if warns := len(all) == 1 && all[0].Code == diag.PairUnchecked; warns == balanced {
				t.Errorf("behind a load balancer: %t; the status has %v", balanced, all)
			}
		})
	}
}

func TestHostThatReachesNobodyDoesNotBlameItsProbes(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"no cable":    func(w *world) { w.noCarrier = true },
		"a dead port": func(w *world) { w.noGateway = true },
	} {
		run(t, pair.Available, func(w *world) {
			w.heard = true
			w.forged = true
			time.AfterFunc(90*time.Second, func() { w.change(func() { fault(w) }) })
		}, func(w *world) {
			if all := w.diagnose(); diag.Has(all, diag.PairUnchecked) {
				t.Errorf("%s: the status has %v", name, all)
			}
		})
	}
}

func TestHolderLetsGoOnlyForItsOwnLinkOrARival(t *testing.T) {
	for _, mode := range pair.Modes() {
		for name, c := range map[string]struct {
			prepare func(*world)
			within  time.Duration // in the mode available; 0 means never
		}{
			"a silent gateway": {func(w *world) { w.noGateway = true }, 0},
			"another machine":  {func(w *world) { w.foreign = true }, 0},
			"ARP suppression":  {func(w *world) { w.suppressed = true }, 0},
			"forged answers":   {func(w *world) { w.forged = true }, 0},
			"a failed check":   {(*world).beUnhealthy, 0},
			"no carrier":       {func(w *world) { w.noCarrier = true }, detect * 3 / 4}, // the peer takes over at 0.95
			"a brief loss of carrier": {func(w *world) {
				w.noCarrier = true
				w.after(detect*6/10, func() { w.noCarrier = false }) // it has begun up to a heartbeat after the silence
			}, 0},
			"a rival": {func(w *world) { w.answered = true }, 6 * detect},
			"a rival that goes first": {func(w *world) {
				w.answered = true
				w.after(5*detect, func() { w.answered = false })
			}, 0},
		} {
			run(t, mode, func(w *world) { w.hold(); c.prepare(w) }, func(w *world) {
				if (w.released != 0) != (c.within != 0 && mode == pair.Available) || w.released > c.within {
					t.Errorf("%s in the mode %s: released after %s", name, mode, w.released)
				}
			})
		}
	}
}

func TestStandbyMissesTheVIPOnlyIfItReachesAnotherMachine(t *testing.T) {
	for _, isolated := range []bool{false, true} {
		run(t, pair.Confirm, func(w *world) {
			w.heard = true
			w.crossover = true
			w.after(time.Minute, func() { w.noGateway = isolated })
		}, func(w *world) {
			if (w.sight.Misses[theVIP] == gateway) == isolated || (w.cutOff != nil) != isolated {
				t.Errorf("isolated: %t; the standby tells %+v, and its obstacle is %v", isolated, w.sight, w.cutOff)
			}
		})
	}
}

func TestHolderHandsOverOnlyIfItsPeerReachesWhatItDoesNot(t *testing.T) {
	for name, c := range map[string]struct {
		peerReaches netip.Addr
		noGateway   bool
		handsOver   bool
	}{
		"a dead port":                    {gateway, true, true},
		"no ARP between the hosts":       {gateway, false, false},
		"a router that reboots":          {netip.Addr{}, true, false},
		"both, and a client for the two": {gateway.Next(), true, false},
	} {
		run(t, pair.Available, func(w *world) {
			w.hold()
			w.heard = true
			w.crossover = true
			w.noGateway = c.noGateway
			if c.peerReaches.IsValid() {
				w.status.Theirs.Misses = map[netip.Addr]netip.Addr{theVIP: c.peerReaches}
			}
		}, func(w *world) {
			if (w.cutOff != nil) != c.handsOver {
				t.Errorf("%s: the holder's obstacle is %v", name, w.cutOff)
			}
		})
	}
}

func TestHolderDatesItsDeadPortFromTheLastAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		peerHadAnswer, portDies time.Duration // after the beginning
		earliest                time.Duration
	}{
		"to its peer":                      {0, 0, 0},
		"from the gateway, which is later": {-time.Hour, time.Minute, time.Minute - detect},
	} {
		run(t, pair.Available, func(w *world) {
			w.hold()
			w.heard = true
			w.crossover = true
			w.noGateway = c.portDies == 0
			w.after(c.portDies, func() { w.noGateway = true })
			w.status.Theirs.Misses = map[netip.Addr]netip.Addr{theVIP: gateway}
			w.status.LastAnswer = w.began.Add(c.peerHadAnswer)
		}, func(w *world) {
			if at := w.attached.Sub(w.began); at < c.earliest || at > c.portDies {
				t.Errorf("%s: the port died after %s, and is said to have worked until %s", name, c.portDies, at)
			}
		})
	}
}

func TestStandbyTellsWhenTheHolderLastAnswered(t *testing.T) {
	const portDies = time.Minute
	run(t, pair.Available, func(w *world) {
		w.heard = true
		w.answered = true
		w.crossover = true
		w.after(portDies, func() { w.answered = false })
	}, func(w *world) {
		if at := w.sight.LastAnswer.Sub(w.began); at < portDies-detect || at > portDies {
			t.Errorf("the port died after %s, and is said to have worked until %s", portDies, at)
		}
	})
}

// Switches with ARP inspection commonly allow 15 packets a second, and a holder also announces.
func TestHostSendsFewRequests(t *testing.T) {
	for _, mode := range pair.Modes() {
		for name, prepare := range map[string]func(*world){
			"a crash":         func(*world) {},
			"a blocked port":  func(w *world) { w.answered = true },
			"a dead port":     func(w *world) { w.noGateway = true },
			"a failing fence": func(w *world) { w.fenceFails = true },
			"a crossover":     func(w *world) { w.heard, w.crossover = true, true },
		} {
			run(t, mode, prepare, func(w *world) {
				const most = 10
				for i := most; i < len(w.sent); i++ {
					if w.sent[i].Sub(w.sent[i-most]) < time.Second {
						t.Errorf("%s in the mode %s: over %d requests in the second before %s", name, mode, most, w.sent[i].Sub(w.began))
						return
					}
				}
			})
		}
	}
}

func TestConfirmTakesOverOnlyFromASilentPeerWhoseGateHasClosed(t *testing.T) {
	for name, c := range map[string]struct {
		member       string
		prepare      func(*world)
		takes, fails bool
	}{
		"a dead peer":          {"vm1", func(*world) {}, true, false},
		"another host":         {"vm3", func(*world) {}, false, false},
		"a peer that is heard": {"vm1", func(w *world) { w.heard = true }, false, false},
		"a peer without votes": {"vm1", func(w *world) { w.own.Lacks = false }, false, false},
		"another machine":      {"vm1", func(w *world) { w.foreign = true }, true, false},
		"a closed firewall":    {"vm1", func(w *world) { w.heard, w.status.OneWay = true, true }, true, false},
		"no carrier":           {"vm1", func(w *world) { w.noCarrier = true }, false, true},
		"a peer with the VIP":  {"vm1", func(w *world) { w.answered = true }, false, true},
	} {
		run(t, pair.Confirm, c.prepare, func(w *world) {
			err := w.Confirm(context.Background(), c.member)
			if (w.tookOver != 0) != c.takes || (err != nil) != c.fails || c.takes && w.tookOver < 2*time.Minute+detect {
				t.Errorf("%s: took over after %s, with %v", name, w.tookOver, err)
			}
		})
	}
}

func TestHostWarnsOnceOfAProbeThatFails(t *testing.T) {
	core, logs := observer.New(zap.WarnLevel)
	run(t, pair.Available, func(w *world) { w.probeFails, w.Log = true, zap.New(core) }, func(w *world) {
		if w.tookOver != limit || logs.FilterMessage("cannot check for duplicate addresses").Len() != 1 {
			t.Errorf("took over after %s, and logged %v", w.tookOver, logs.All())
		}
	})
}

// An agent that went on would switch off a peer that is back, as soon as it reaches the device.
func TestHostEndsAFenceThatIsNoLongerNeeded(t *testing.T) {
	const at = 5 * time.Second
	for name, happens := range map[string]func(*world){
		"a confirmation": func(w *world) {
			_ = w.TakeOver(0, "confirmed")
			w.Fencer.Confirmed(w.Status())
		},
		"the peer is back": func(w *world) { w.change(func() { w.heard = true }) },
	} {
		var ended time.Duration
		run(t, pair.Fence, func(w *world) {
			w.device.Off = func(ctx context.Context, _ dirty.Order) error {
				<-ctx.Done()
				ended = time.Since(w.began)
				return ctx.Err()
			}
			time.AfterFunc(at, func() { happens(w) })
			time.AfterFunc(at+2*lan.Timeout, func() {
				if d := w.found.Load().waits; d.Code != "" {
					t.Errorf("%s: the status still says %q", name, d.Text)
				}
			})
		}, func(*world) {
			if ended < at || ended > at+lan.Timeout {
				t.Errorf("%s: the agent ended after %s", name, ended)
			}
		})
	}
}

func TestHostThatTookOverWhileCutOffAnnouncesOnlyWithoutARival(t *testing.T) {
	const repair = 10 * time.Second
	for _, rival := range []bool{false, true} {
		run(t, pair.Available, func(w *world) {
			w.noGateway = true
			w.after(repair, func() {
				if !w.quiet || !w.own.Holds {
					t.Errorf("before the repair, quiet is %t in %+v", w.quiet, w.own)
				}
				w.noGateway = false
				w.answered = rival
			})
		}, func(w *world) {
			if w.quiet || (w.announced > repair) == rival || w.announced > repair+2*time.Second {
				t.Errorf("with a rival %t: announced after %s, quiet %t", rival, w.announced, w.quiet)
			}
		})
	}
}

func TestHostWarnsIfItCouldNotTellThatItIsCutOff(t *testing.T) {
	for _, alone := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(pair.Fence)
			w.heard = true
			w.answered = true
			w.noGateway = alone
			w.runFor(t, 10*time.Second)
			all := w.diagnose()
			if warns := len(all) == 1 && all[0].Code == diag.PairNoReference; warns != alone {
				t.Errorf("without a neighbour: %t; the status has %v", alone, all)
			}
		})
	}
}

func TestHostGivesItsPeerTimeAfterItsOwnOutage(t *testing.T) {
	const outage = 10 * time.Second
	for name, fault := range map[string]func(*world) *bool{
		"a dead port":          func(w *world) *bool { return &w.noGateway },
		"no carrier":           func(w *world) *bool { return &w.noCarrier },
		"no way to the device": func(w *world) *bool { return &w.fenceFails },
	} {
		run(t, pair.Fence, func(w *world) {
			*fault(w) = true
			w.after(outage, func() { *fault(w) = false })
		}, func(w *world) {
			if w.tookOver < 2*outage || w.tookOver > 2*outage+5*time.Second {
				t.Errorf("%s: took over after %s", name, w.tookOver)
			}
		})
	}
}

func TestHostOutsideAPairSleepsUntilAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld("")
		w.began = time.Now()
		w.after(time.Second, func() { w.status.Mode = pair.Available })
		w.after(time.Minute, w.changed.Send)
		w.runFor(t, 2*time.Minute)
		if w.tookOver < time.Minute || w.tookOver > time.Minute+4*detect {
			t.Errorf("the change was signalled after a minute, and the host took over after %s", w.tookOver)
		}
	})
}
