package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
)

func TestADrainIsDoneWhenEveryLoadBalancerHasSeenIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Drain
		probers := []control.Prober{{Address: "curl", Last: time.Now()}, {Address: "a", Last: time.Now()}, {Address: "b", Last: time.Now()}}
		d.Note(probers, true)
		for i, step := range []struct {
			after        time.Duration
			from         int // 0: no probe
			passed, done bool
		}{
			{after: 5 * time.Second, from: 1, passed: true},
			{from: 2, passed: true},
			{after: 5 * time.Second, from: 1},
			{after: 2 * time.Second}, // b has not seen it
			{from: 2},
			{after: propagation, done: true},
			{after: time.Second, from: 1, passed: true},
			{after: 10 * time.Second, done: true}, // nobody probes any more
		} {
			time.Sleep(step.after)
			if step.from != 0 {
				probers[step.from].Last = time.Now()
				d.Note(probers, step.passed)
			}
			if d.Done() != step.done {
				t.Errorf("step %d: done is %t", i, !step.done)
			}
		}
	})
}

func TestAHostThatDoesNotDrainIsNotKeptWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Drain
		for range 2 {
			time.Sleep(5 * time.Second)
			d.Note([]control.Prober{{Address: "a", Last: time.Now()}}, true)
		}
		began := time.Now()
		if d.Await(t.Context(), func() bool { return false }); time.Since(began) > holderGap {
			t.Errorf("waited for %v", time.Since(began))
		}
	})
}

func TestDrainWaitsForEveryLoadBalancerBehindOneAddress(t *testing.T) {
	const s, tick = time.Second, 100 * time.Millisecond
	type balancer struct{ interval, offset time.Duration }
	for name, all := range map[string][]balancer{
		"one":                 {{5 * s, 0}},
		"close together":      {{5 * s, 0}, {5 * s, 3 * tick}},
		"far apart":           {{5 * s, 0}, {5 * s, 18 * tick}},
		"evenly spaced":       {{5 * s, 0}, {5 * s, 25 * tick}},
		"three evenly spaced": {{5 * s, 0}, {5 * s, 17 * tick}, {5 * s, 33 * tick}},
		"different intervals": {{5 * s, 0}, {15 * s, 2 * s}},
	} {
		for begin := 60 * s; begin < 75*s; begin += 7 * tick {
			synctest.Test(t, func(t *testing.T) {
				var d Drain
				failed, now := make(map[balancer]time.Duration), time.Duration(0)
				for ; now <= begin || !d.Done() && now < 2*begin; now += tick {
					for _, b := range all {
						if now%b.interval != b.offset {
							continue
						}
						if d.Note([]control.Prober{{Address: "a", Last: time.Now()}}, now < begin); now >= begin && failed[b] == 0 {
							failed[b] = now
						}
					}
					time.Sleep(tick)
				}
				for _, b := range all {
					if failed[b] == 0 || now < failed[b]+propagation {
						t.Errorf("%s: the drain from %v ends at %v, and %v has failed at %v", name, begin, now, b, failed[b])
					}
				}
				if longest := all[len(all)-1].interval + propagation; now-begin > longest {
					t.Errorf("%s: the drain from %v takes %v, want at most %v", name, begin, now-begin, longest)
				}
			})
		}
	}
}
