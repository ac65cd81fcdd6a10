package traffic

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/switchover"
)

// answers returns when a host is probed after began, and when it answers, if its role changes at the
// agreed moment.
func answers(a timing, began time.Time, r switchover.Rhythm) map[time.Time]time.Time {
	found := make(map[time.Time]time.Time)
	for at := began.Add(r.Next); at.Before(a.at.Add(r.Interval)); at = at.Add(r.Interval) {
		found[at] = at
		if a.delays(at) && at.Before(a.at) {
			found[at] = a.at
		}
	}
	return found
}

func TestALoadBalancerFollowsAPlannedMoveAtOnceWheneverItProbes(t *testing.T) {
	const interval, steps = 5 * time.Second, 40
	began := time.Now()
	for i := range steps * steps {
		holder := switchover.Rhythm{Interval: interval, Next: time.Duration(i/steps) * interval / steps}
		successor := switchover.Rhythm{Interval: interval, Next: time.Duration(i%steps) * interval / steps}
		wait := handoverDelay(holder, interval-successor.Next, time.Minute)
		if most := interval*3/2 + interval/jitterDivisor; wait <= 0 || wait > most {
			t.Fatalf("holder %v, successor %v: waits for %v, want up to %v", holder, successor, wait, most)
		}
		a := timing{at: began.Add(wait), interval: interval}
		out := false
		for probed, answered := range answers(a, began, holder) {
			out = out || answered.Equal(a.at)
			if answered.Sub(probed) > interval*2/3 {
				t.Errorf("the holder answers after %v", answered.Sub(probed))
			}
		}
		a.successor = true
		in, yes := false, 0
		for probed, answered := range answers(a, began, successor) {
			if answered.Equal(a.at) {
				in = true
			}
			if !answered.After(a.at) && a.invites(answered) {
				yes++
			}
			if answered.Sub(probed) > interval*2/3 {
				t.Errorf("the successor answers after %v", answered.Sub(probed))
			}
		}
		if !out || !in || yes != 1 {
			t.Fatalf("holder %v, successor %v, after %v: the holder says no %t, the successor yes %t, after %d successes, want 1",
				holder, successor, wait, out, in, yes)
		}
	}
}

func TestAMoveDoesNotWaitForProbesThatDoNotComeSoon(t *testing.T) {
	often, seldom := switchover.Rhythm{Interval: 5 * time.Second, Next: time.Second}, switchover.Rhythm{Interval: time.Minute, Next: 50 * time.Second}
	for name, wait := range map[string]time.Duration{
		"the successor is not probed any more": handoverDelay(often, 8*time.Second, 30*time.Second),
		"once a minute":                        handoverDelay(seldom, time.Second, 30*time.Second),
	} {
		if wait != 0 {
			t.Errorf("%s: waits for %v", name, wait)
		}
	}
}
