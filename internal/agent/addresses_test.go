package agent

import (
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/hint"
)

// unplug removes the link of the addresses, or brings the link back if err is nil.
func (h *host) unplug(err error) {
	h.set(func() { h.hindered, h.bound = err, h.bound && err == nil })
	h.drift <- struct{}{}
}

func (h *host) told() (s fitness.Condition) {
	h.set(func() { s = h.condition })
	return s
}

var errNoLink = hint.Add(errors.New("this host has no such interface"), "`ip link` lists the links")

// A follower reports beforehand that it could not hold, and how to correct that.
func TestAHostThatCannotBindSaysSoBeforeItMust(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.unplug(errNoLink)
		h.since()
		want(t, h.told().Reason, "the VIPs can't be bound: this host has no such interface (hint: `ip link` lists the links)")
		if got := h.told().Fitness; got != lease.Unwell {
			t.Errorf("fitness %v, want unhealthy", got)
		}
		h.unplug(nil)
		h.since()
		if got := h.told(); got.Fitness != lease.Ready || got.Reason != "" {
			t.Errorf("after the link came back: %+v", got)
		}
	})
}

func TestAHostWhoseScriptsCannotRunIsNoSuccessor(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.agent.Report(Runnable{Err: "notify.sh has no interpreter (hint: install it)"})
		h.since()
		want(t, h.told().Reason, "notify.sh has no interpreter (hint: install it)")
		h.agent.Report(Runnable{})
		h.since()
		if got := h.told().Fitness; got != lease.Ready {
			t.Errorf("fitness %v, want ready", got)
		}
	})
}

// A new network configuration replaces the link of the addresses on all hosts at once. No host can
// take over meanwhile, and no host backs off once the link exists again.
func TestTheAddressesAreBackAsSoonAsTheirLinkIs(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.unplug(errNoLink)
		h.since()
		h.unplug(nil)
		time.Sleep(time.Millisecond)
		if s := h.agent.State(); !h.isBound() || s.Backoff.Failure != "" || s.Backoff.Failures != 0 || s.fitness() != lease.Ready {
			t.Errorf("bound %t, failure %q, %d failures, fitness %v", h.isBound(), s.Backoff.Failure, s.Backoff.Failures, s.fitness())
		}
	})
}

// The cause of the first failure was not visible. The second attempt shows that the cause has gone.
func TestASuccessEndsTheBackoffOfTheFirstFailureOnly(t *testing.T) {
	now := time.Now()
	s := State{
		Gate: Gate{Armed: true}, Health: Health{Known: true, Healthy: true}, Lease: Lease{Held: true, Leading: true, Term: 3},
		Search: Search{Alone: true},
	}
	for failures := range 2 {
		s, _ = Step(s, Bound{Err: "busy"}, now)
		s, _ = Step(s, Bound{}, now)
		if held := s.Backoff.Failure != ""; held != (failures > 0) {
			t.Errorf("backed off after %d failures before: %t", failures, held)
		}
	}
}

func TestDriftDuringABriefNetworkFaultWaitsForItsEnd(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		network Network
		missing bool
		actions int
	}{
		"during the fault":        {Network{Tolerated: now.Add(time.Second)}, true, 0},
		"after it":                {Network{Recovered: true}, false, 2},
		"after it, without a VIP": {Network{Recovered: true}, true, 2},
	} {
		d := &decision{
			now:   now,
			Lease: Lease{Held: true, Leading: true, Term: 2}, Gate: Gate{Armed: true}, Health: Health{Known: true, Healthy: true},
			Addresses: Addresses{Bound: true, Complete: true}, Network: c.network,
		}
		if d.noteDrift(Drifted{Missing: c.missing}); len(d.actions) != c.actions || d.Interference.Ever != 0 {
			t.Errorf("%s: actions %#v, %+v", name, d.actions, d.Interference)
		}
	}
}

func TestRecoveredUnitIsAdoptedOnlyByAHolderThatHasStartedIt(t *testing.T) {
	for _, c := range []struct {
		role          Role
		bound, adopts bool
	}{{Master, true, true}, {Master, false, false}, {Backup, true, false}} {
		hook := Hook{Role: c.role, Wanted: c.role, Term: 2, WantedTerm: 2, OfUnits: true}
		d := &decision{
			Lease: Lease{Held: true, Leading: true, Term: 2}, Gate: Gate{Armed: true}, Health: Health{Known: true, Healthy: true},
			Addresses: Addresses{Bound: c.bound, Complete: c.bound}, Hook: hook,
		}
		if d.noteObserved(Observed{Recovered: true}); (d.Hook != hook) != c.adopts {
			t.Errorf("%+v: the hook is %+v", c, d.Hook)
		}
	}
}

// Another group's service may have had the new VIP, and the earlier claim did not ask about that.
func TestAddedVIPVoidsTheClearance(t *testing.T) {
	for _, added := range []bool{false, true} {
		d := &decision{Policy: Policy{Service: true}, Clearance: Clearance{Marked: true, Granted: true}}
		if d.notePolicy(PolicyChanged{Policy: d.Policy, Added: added}); d.mayStart() == added {
			t.Errorf("added %t: %+v", added, d.Clearance)
		}
	}
}

// Without the backoff, the holder would count as healthy, and neither hand over nor start the service again.
func TestRepairedBindKeepsTheBackoffOfAFailedStart(t *testing.T) {
	for name, bind := range map[string]Bound{
		"a route is missing":   {Err: "up0 is down", Obstacle: "up0 is down", OfRoutes: true},
		"the cause is unknown": {Err: "busy"},
	} {
		now := time.Now()
		s := State{
			Gate: Gate{Armed: true}, Health: Health{Known: true, Healthy: true}, Lease: Lease{Held: true, Leading: true, Term: 3},
			Search: Search{Alone: true}, Policy: Policy{HolderChecks: true},
		}
		for _, e := range []Event{Bound{}, HookDone{Role: Master, Err: "exit status 1"}, bind, Bound{}} {
			s, _ = Step(s, e, now)
		}
		if b := s.Backoff; b.Failure != "the MASTER hook failed: exit status 1" || !b.Service || s.fitness() == lease.Ready {
			t.Errorf("%s: the backoff is %+v, and the fitness %v", name, b, s.fitness())
		}
	}
}
