package takeover

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip/lan"
)

// The holder would let go of all its networks, and the standby could take none of them.
func TestStandbyReportsMissesOnlyWhileItWouldFence(t *testing.T) {
	for name, c := range map[string]struct {
		fault   func(*world)
		reports bool
	}{
		"it would":           {unchanged, true},
		"in its turn":        {func(w *world) { w.status.PeerIsWhole = false }, true},
		"the device is away": {func(w *world) { w.fenceFails = true }, false},
		"it is unhealthy":    {(*world).beUnhealthy, false},
		"it has let go too":  {func(w *world) { w.status.Active, w.status.Suspended = false, true }, false},
		"nothing to start":   {func(w *world) { w.group.IsStopped = func() bool { return true } }, false},
		"the off is refused": {func(w *world) {
			w.offRefused = true
			w.after(10*time.Second, func() { w.answered = false })
			w.after(20*time.Second, func() { w.answered = true })
		}, false},
	} {
		runWith(t, pair.Fence, withSecondLeg, func(w *world) {
			w.Votes = unresumed{w}
			w.answered = true
			w.peerNoLeg = true
			c.fault(w)
		}, func(w *world) {
			if w.lastOffer != (lan.Offer{MissedElsewhere: c.reports}) || w.tookOver != 0 {
				t.Errorf("%s: offered %+v, and took over after %s", name, w.lastOffer, w.tookOver)
			}
		})
	}
}

// unresumed is a world whose votes stay suspended.
type unresumed struct{ *world }

func (unresumed) Resume() {}

// loseLeg makes a holder let go, for a peer that promises a fence.
func loseLeg(w *world) {
	w.hold()
	w.legDead = true
	w.offer = &lan.Offer{MissedElsewhere: true}
}

func TestSuspendedHostServesAgainUnlessItsPeerTakesOver(t *testing.T) {
	const givesUp = 30 * time.Second
	for name, c := range map[string]struct {
		peer    func(*world)
		resumes bool
	}{
		"the peer waits for its turn": {unchanged, false},
		"it no longer would fence":    {func(w *world) { w.offer = new(lan.Offer) }, true},
		"it has let go too, or died":  {func(w *world) { w.offer = nil }, true},
		"it has taken over":           {func(w *world) { w.offer, w.answered = nil, true }, false},
		"this host's disk hangs":      {func(w *world) { w.offer, w.status.Unable = nil, errTest }, false},
	} {
		runWith(t, pair.Fence, withSecondLeg, func(w *world) {
			loseLeg(w)
			w.after(givesUp, func() { c.peer(w) })
		}, func(w *world) {
			inTime := w.resumed > givesUp+fencePatience && w.resumed < givesUp+fencePatience+4*detect
			if w.suspensions != 1 || w.fenced != 0 || inTime != c.resumes || w.own.Holds != c.resumes {
				t.Errorf("%s: %d suspensions, resumed after %s, and fenced after %s", name, w.suspensions, w.resumed, w.fenced)
			}
		})
	}
}

func TestSuspendedHostSaysWhyItWaits(t *testing.T) {
	runWith(t, pair.Fence, withSecondLeg, loseLeg, func(w *world) {
		if all := w.diagnose(); !slices.Contains(all, diag.VotesSuspended("vm1")) {
			t.Errorf("the status has %v", all)
		}
	})
}

func TestResumedHostDoesNotLetGoAgainAtOnce(t *testing.T) {
	const promisesAgain = 20 * time.Second
	runWith(t, pair.Fence, withSecondLeg, func(w *world) {
		loseLeg(w)
		w.after(5*time.Second, func() { w.offer = nil })
		w.after(promisesAgain, func() { w.offer = &lan.Offer{MissedElsewhere: true} })
	}, func(w *world) {
		if w.suspensions != 2 || w.resumed > promisesAgain || w.released < w.resumed+secondChance {
			t.Errorf("%d suspensions; resumed after %s, and let go again after %s", w.suspensions, w.resumed, w.released)
		}
	})
}
