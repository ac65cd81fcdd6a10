package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

// Each call opens a connection, and a command makes one for each group. So a few commands on a host with many groups
// exceed the rate that the leader allows an address, which must not cut that host off.
func TestAMemberMayCallTheLeaderHundredsOfTimesInASecond(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const calls = 1000
		_, hosts := form(t, 3, defaultDetect)
		began := time.Now()
		for i := range calls {
			if _, err := hosts[1].node.peers.AskLeader(t.Context()); err != nil {
				t.Errorf("call %d, after %v: %v", i, time.Since(began), err)
				break
			}
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("%d calls took %v, which is too slow to reach the limit", calls, took)
		}
		haltAll(t, hosts)
	})
}
