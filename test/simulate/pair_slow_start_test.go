package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/tier"
)

// The first host takes over, and the second starts while that is being stored. If a write of the ledger made a host
// silent, its peer would take over too, and each takeover would void the other's before its election has ended.
func TestPairOnSlowDisksServesSoonAfterAStartOfBothHosts(t *testing.T) {
	tier.CI(t)
	for _, flush := range []time.Duration{400 * time.Millisecond, time.Second} {
		for lag := flush; lag < 3*flush; lag += flush / 3 {
			t.Run(fmt.Sprint(flush, lag), func(t *testing.T) {
				wired(t, Profile{Nodes: 2, Pair: pair.Available, Detect: 500 * time.Millisecond}, func(r *rig) {
					for _, h := range r.hosts {
						h.disk.setLatency(flush)
						h.retire()
					}
					time.Sleep(2 * r.detect)
					r.vm2.reinstate()
					time.Sleep(lag)
					r.vm1.reinstate()
					serves := func() bool { return r.serving(true) != nil }
					r.within(r.detect+12*flush, "a host serves", serves)
					r.throughout(20*flush, "a host serves", serves)
				})
			})
		}
	}
}
