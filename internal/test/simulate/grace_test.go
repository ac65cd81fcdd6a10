package simulate

import (
	"testing"
	"testing/synctest"
	"time"
)

// For two seconds no host has a quorum. The other hosts could hold as well, but only the last
// holder has kept address and service. So this host should get the lease back, and nearly always
// does: in about 94 % of the cases, against two thirds without a preference for it.
//
// A seed does not determine the run, so a small sample may fall short by chance. It then grows until
// it is conclusive.
func TestTheHolderGoesOnAfterAShortLossOfQuorum(t *testing.T) {
	const fewest, most, percent = 30, 300, 85
	back, tries := 0, 0
	enough := func() bool { return 100*back >= percent*tries }
	for ; tries < fewest || tries < most && !enough() && !t.Failed(); tries++ {
		seed := uint64(tries)
		setRandom(t, seed)
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(seed, Profile{Nodes: 3, Detect: 500 * time.Millisecond})
			defer w.stop()
			for _, h := range w.hosts {
				h.settings.Grace = 5 * time.Second
			}
			if !w.formCluster() {
				t.Fatal(w.broken)
			}
			time.Sleep(10 * time.Second)
			holder := w.serving(true)
			started := holder.script.since
			n := &nemesis{world: w, healed: make(chan struct{}), rng: newRandom(seed, 1000)}
			n.isolateAllFor(2 * time.Second)
			time.Sleep(2 * time.Second)
			if w.serving(false) != nil {
				t.Fatal("a host holds without a quorum")
			}
			for w.serving(true) == nil {
				time.Sleep(time.Millisecond)
			}
			if w.serving(true) == holder && holder.script.since.Equal(started) {
				back++
			}
			if w.failed() {
				t.Errorf("%q\n%s", w.broken, w.timeline)
			}
		})
	}
	if !enough() {
		t.Errorf("the holder has gone on in %d of %d cases, want %d %%", back, tries, percent)
	}
}
