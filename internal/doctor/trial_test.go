package doctor

import (
	"testing"
	"time"
)

// Each request is answered after 1 ms, but for a pause. The lease is 0.75 × detect long, and a
// heartbeat leaves each 0.2 × detect: so a pause can cost the lease from 0.55 × detect on.
func TestALeaseLapsesOnceInEachPauseThatIsTooLong(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		detect, pause time.Duration
		lapses        int
		suits         bool
	}{
		"no pause":               {100 * ms, 0, 0, true},
		"a short pause":          {100 * ms, 20 * ms, 0, true},
		"too near":               {100 * ms, 35 * ms, 0, false},
		"too long":               {100 * ms, 90 * ms, 2, false},
		"many times too long":    {100 * ms, 900 * ms, 2, false},
		"not with a long detect": {3000 * ms, 500 * ms, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			trial := newTrial(test.detect, 2)
			for number := range 1000 {
				now := time.Duration(number) * pingInterval
				trial.checkExpiry(now)
				if into := now % (5 * time.Second); into < time.Second || into >= time.Second+test.pause {
					trial.answered(number%2, number, now, now+ms)
				}
			}
			if trial.lapses != test.lapses || trial.suits() != test.suits {
				t.Errorf("%d lapses, suits: %t; want %d, %t", trial.lapses, trial.suits(), test.lapses, test.suits)
			}
		})
	}
}

func TestAMajorityRenewsTheLease(t *testing.T) {
	trial := newTrial(100*time.Millisecond, 4)
	for number := range 100 {
		now := time.Duration(number) * pingInterval
		trial.checkExpiry(now)
		trial.answered(0, number, now, now)
		if number < 50 {
			trial.answered(1, number, now, now)
		}
	}
	if trial.lapses != 1 {
		t.Errorf("%d lapses; with one of four other hosts the lease runs out once, and stays so", trial.lapses)
	}
}
