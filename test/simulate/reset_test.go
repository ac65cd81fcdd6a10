package simulate

import (
	"testing"
	"testing/synctest"
	"time"
)

// The hosts do not hear each other any more. The holder resets the connections while its gate is
// still open, since a closed gate drops the resets.
func TestAHolderThatIsCutOffResetsConnectionsBeforeItsGateCloses(t *testing.T) {
	for seed := range uint64(10) {
		setRandom(t, seed)
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(seed, Profile{Nodes: 3, Detect: 500 * time.Millisecond})
			defer w.stop()
			for _, h := range w.hosts {
				h.settings.Grace = 0
			}
			if !w.formCluster() {
				t.Fatal(w.broken)
			}
			time.Sleep(10 * time.Second)
			holder := w.serving(true).host
			cut := holder.clock.now()
			n := &nemesis{world: w, healed: make(chan struct{}), rng: newRandom(seed, 1000)}
			n.isolateAllFor(2 * time.Second)
			time.Sleep(time.Second)
			w.mu.Lock()
			defer w.mu.Unlock()
			if k := holder.kernel; k.reset < cut {
				t.Errorf("seed %d: the gate closed %v after the cut, and no client got a reset\n%s", seed, k.deadline.Sub(cut), w.timeline)
			}
		})
	}
}
