package simulate

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/test/tier"
)

// After a power cut the record of the cluster still says that all hosts are healthy, but their checks
// fail now. The lead must not go from host to host, with an election each time, until all hosts
// have reported; see checkHandOverRate.
func TestHostsThatComeBackUnhealthyDoNotPassTheLeadAround(t *testing.T) {
	tier.Verify(t)
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := runSeed(t, seed, Profile{Nodes: 3, Detect: 500 * time.Millisecond, Rounds: 3, Every: 15, Faults: 40, Weight: map[string]int{"all lose their power": 1}})
			if len(r.Broken) > 0 {
				t.Errorf("%q\n%s", r.Broken, r.Timeline)
			}
		})
	}
}

// A holder that is stopped hands over, so that no member has to notice its loss first.
func TestAHolderThatIsStoppedHandsOverToAHostThatIsUnhealthyIfThereIsNoOther(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: 10 * time.Second})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(time.Minute)
		old := w.serving(true)
		for _, h := range w.hosts {
			h.unhealthy.Store(h != old.host)
		}
		time.Sleep(time.Minute)
		w.mu.Lock()
		old.stopping, old.host.down = true, true
		w.mu.Unlock()
		old.session.Stop()
		for w.serving(true) == old {
			time.Sleep(time.Millisecond)
		}
		time.Sleep(w.detect / 2)
		if d := w.serving(true); d == nil || d == old {
			t.Errorf("%s serves\n%s", name(d), w.timeline)
		}
	})
}
