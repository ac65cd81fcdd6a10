package timing

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

func TestOnlyAHostWithTheSettledDetectMayEnrol(t *testing.T) {
	settled := cluster.Timing{Number: 7, Detect: time.Second}
	for name, c := range map[string]struct {
		step    cluster.Timing
		detect  time.Duration
		allowed bool
	}{
		"detect was never changed": {cluster.Timing{Detect: time.Second}, 0, true},
		"the same detect":          {settled, time.Second, true},
		"another detect":           {settled, 2 * time.Second, false},
		"no detect":                {settled, 0, false},
		"during a change":          {cluster.Timing{Number: 8, Detect: time.Second, Next: 2 * time.Second}, time.Second, false},
	} {
		if err := AllowsEnrolment(c.step, c.detect); (err == nil) != c.allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLeasesAreShortAndPromisesLongDuringAChange(t *testing.T) {
	for _, step := range []cluster.Timing{{Detect: time.Second, Next: time.Minute}, {Detect: time.Minute, Next: time.Second}} {
		if detect, bound := durations(step); detect != time.Second || bound != time.Minute {
			t.Errorf("in %+v, detect is %s and the bound %s", step, detect, bound)
		}
	}
}
