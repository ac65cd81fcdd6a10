package simulate

import (
	"testing"
	"time"
)

func TestPauseOfAllHostsLeavesAHolder(t *testing.T) {
	withCluster(t, func(t *testing.T, n *nemesis) {
		for gap := time.Duration(0); gap < 100*time.Millisecond; gap += gap/4 + 500*time.Microsecond { // across the stages of the switchover
			time.Sleep(5 * time.Second)
			holder := n.serving(true)
			holder.pause()
			time.Sleep(gap)
			for _, h := range n.others(holder.host) {
				h.session().pause()
			}
			if time.Sleep(6 * time.Second); n.serving(true) == nil {
				t.Errorf("nobody serves if the standbys are paused %s after the holder", gap)
				return
			}
			for _, d := range n.alive() {
				d.resume()
			}
		}
	})
}
