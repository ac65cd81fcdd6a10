package simulate

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSuccessorThatTheStatusNamesTakesOverOnSlowLinks(t *testing.T) {
	for seed := range uint64(24) {
		setRandom(t, seed)
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(seed, Profile{Nodes: 3 + 2*int(seed%3/2), Detect: 4 * time.Second})
			defer w.stop()
			oneWay := w.detect / 10 * time.Duration(seed+1) / 24
			w.network.near = link{delay: oneWay * 3 / 4, jitter: oneWay / 4}
			if !w.formCluster() {
				t.Fatal(w.broken)
			}
			if said := w.failOverWith(); len(said) == 0 || said[0].Successor == "" || w.failed() {
				t.Errorf("seed %d: the hosts said %v; violations: %q", seed, said, w.broken)
			}
		})
	}
}
