package simulate

import (
	"fmt"
	"testing"
	"time"
)

// One round for each kind of cluster. `make simulate PROFILE=slow` runs more, on other seeds.
func TestSlownessThatLastsCostsNoNeedlessOutage(t *testing.T) {
	for _, seed := range []uint64{1, 2, 3, 4, 7} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := Slowness(seed)
			p.Rounds = 1
			p.Groups = false
			p.Detect = max(p.Detect, time.Second) // an idle cluster costs CPU time by the heartbeat
			if r := runSeed(t, seed, p); len(r.Broken) > 0 {
				t.Errorf("%q\n%s", r.Broken, r.Timeline)
			}
		})
	}
}
