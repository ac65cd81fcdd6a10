package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/lease"
)

// The quickest standby completes an entry's majority, so all others lag for a moment after each write.
func TestSuccessorWaitsBrieflyForTheBestMemberToCatchUp(t *testing.T) {
	for name, test := range map[string]struct {
		detect, latency time.Duration // of the best member's disk
		want            string
	}{
		"slower disk":                 {half, 50 * time.Millisecond, "vm2"},
		"very slow disk":              {half, 400 * time.Millisecond, "vm3"},
		"very slow disk, long detect": {8 * time.Second, 2 * time.Second, "vm3"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, test.detect)
				settle(t, hosts, 200, 150, 100)
				time.Sleep(test.detect)
				hosts[1].drive.slow(test.latency)
				write(hosts[0])
				if to, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready); err != nil || to.Name != test.want {
					t.Errorf("got %q, %v; want %s", to.Name, err, test.want)
				}
				hosts[1].drive.slow(0)
				time.Sleep(test.latency)
				haltAll(t, hosts)
			})
		})
	}
}
