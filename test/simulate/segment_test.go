package simulate

import (
	"testing"
	"testing/synctest"
	"time"
)

// A refresh comes up to one polling interval late. Two inspections can each fall into such a delay.
func TestTheNeighboursInvariantTellsLateAnnouncementsFromMissingOnes(t *testing.T) {
	const pause, late = 2 * announceInterval, announceInterval + 100*time.Millisecond
	for name, test := range map[string]struct {
		silence time.Duration // at the second inspection
		broken  bool
	}{
		"late twice": {late, false},
		"missing":    {late + pause, true},
	} {
		t.Run(name, func(t *testing.T) {
			setRandom(t, 1)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 3, Detect: 500 * time.Millisecond})
				defer w.stop()
				if !w.formCluster() {
					t.Fatal(w.broken)
				}
				for _, silence := range []time.Duration{late, test.silence} {
					time.Sleep(pause)
					holder := w.serving(true)
					w.mu.Lock()
					for ip := range holder.host.kernel.announced {
						holder.host.kernel.announced[ip] = time.Now().Add(-silence)
					}
					w.inspectNeighbours(holder)
					w.mu.Unlock()
				}
				if w.failed() != test.broken {
					t.Errorf("broken invariants: %q, want any: %t", w.broken, test.broken)
				}
			})
		})
	}
}
