package takeover

import (
	"context"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip/lan"
)

func TestIntentsPrecedeATakeoverAndDoNotDelayIt(t *testing.T) {
	run(t, pair.Available, func(*world) {}, func(w *world) {
		if len(w.intents) != 2 || w.intents[1] > w.tookOver-lan.Timeout || w.tookOver > limit {
			t.Errorf("intents at %v, and the takeover at %s", w.intents, w.tookOver)
		}
	})
}

func TestIntentsAreSentOnlyForATakeoverInTheModeAvailable(t *testing.T) {
	for name, c := range map[string]struct {
		mode    pair.Mode
		prepare func(*world)
	}{
		"the peer answers": {pair.Available, func(w *world) { w.answered = true }},
		"it is unable":     {pair.Available, func(w *world) { w.status.Unable = errTest }},
		"the mode fence":   {pair.Fence, func(*world) {}},
	} {
		run(t, c.mode, c.prepare, func(w *world) {
			if len(w.intents) > 0 {
				t.Errorf("%s: intents at %v", name, w.intents)
			}
		})
	}
}

func TestIntentOfThePeerDelaysATakeover(t *testing.T) {
	const last = time.Second
	for _, isLower := range []bool{true, false} {
		prepare := func(w *world) {
			w.status.Lower = isLower
			w.intends = true
			w.after(last+lan.Timeout, func() { w.intends = false })
		}
		run(t, pair.Available, prepare, func(w *world) {
			earliest := last + intentWait(isLower)
			if w.tookOver < earliest || w.tookOver > earliest+6*lan.Timeout {
				t.Errorf("lower %t: the takeover is at %s, want it soon after %s", isLower, w.tookOver, earliest)
			}
			if len(w.intents) == 0 || w.intents[len(w.intents)-1] < earliest {
				t.Errorf("lower %t: intents at %v, and the takeover at %s", isLower, w.intents, w.tookOver)
			}
		})
	}
}

func TestIntentsOfAPeerThatNeverHoldsDoNotPreventATakeover(t *testing.T) {
	run(t, pair.Available, func(w *world) { w.intends = true }, func(w *world) {
		if w.tookOver < handOverTime(detect) || w.tookOver > handOverTime(detect)+2*detect {
			t.Errorf("the takeover is at %s", w.tookOver)
		}
	})
}

func TestIntentsLastUntilTheLease(t *testing.T) {
	const election = 7 * lan.Timeout
	run(t, pair.Available, func(w *world) { w.election = election }, func(w *world) {
		held := w.tookOver + election
		if last := w.intents[len(w.intents)-1]; last < held-lan.Timeout || last > held {
			t.Errorf("intents at %v, and the lease at %s", w.intents, held)
		}
	})
}

func TestIntentsUnderARateLimitDoNotPreventATakeover(t *testing.T) {
	limitRate := func(w *world) {
		w.Pace = func(ctx context.Context, _ string, _ bool) bool { return wait.Sleep(ctx, lan.Timeout) }
	}
	run(t, pair.Available, limitRate, func(w *world) {
		if w.tookOver == 0 || w.tookOver > 3*detect {
			t.Errorf("the takeover is at %s", w.tookOver)
		}
	})
}
