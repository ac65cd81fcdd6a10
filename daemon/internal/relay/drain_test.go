package relay

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/control"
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
