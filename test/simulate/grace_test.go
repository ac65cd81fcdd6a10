package simulate

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/test/tier"
)

// For a while no host has a quorum. The other hosts could hold as well, but only the last holder has kept the VIP
// and the service.
func TestGraceLetsTheHolderGoOnAfterALossOfQuorum(t *testing.T) {
	tier.Verify(t)
	for seed := range uint64(36) {
		setRandom(t, seed)
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(seed, Profile{Nodes: 3, Detect: 500 * time.Millisecond})
			defer w.stop()
			for _, h := range w.hosts {
				h.settings.Grace = 6 * time.Second
			}
			if !w.formCluster() {
				t.Fatal(w.broken)
			}
			time.Sleep(10 * time.Second)
			holder := w.serving(true)
			started, loss := holder.script.since, 800*time.Millisecond+time.Duration(seed)*100*time.Millisecond
			n := &nemesis{world: w, healed: make(chan struct{}), rng: newRandom(seed, 1000)}
			n.isolateAllFor(loss)
			time.Sleep(loss)
			if w.serving(false) != nil {
				t.Fatal("a host holds without a quorum")
			}
			for w.serving(true) == nil {
				time.Sleep(time.Millisecond)
			}
			if now := w.serving(true); now != holder || !holder.script.since.Equal(started) {
				t.Errorf("seed %d: %s held; after %s without a quorum, %s has started the service", seed, name(holder), loss, name(now))
			}
			if w.failed() {
				t.Errorf("%q\n%s", w.broken, w.timeline)
			}
		})
	}
}
