package election

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/election/group"
)

// A host of a pair can reach high terms alone, and then come back without a vote. No election asks it, so none would
// learn of its term, and its answer would depose each new leader.
func TestHolderPassesTheTermOfAMemberWithoutAVote(t *testing.T) {
	t.Parallel()
	const ahead = 1000
	for _, n := range []int{2, 4} {
		t.Run(fmt.Sprintf("%d hosts", n), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, n, defaultDetect, func(h *host) { h.cfg.Settings.Pair = false })
				defer haltAll(t, hosts)
				first, last := hosts[0], hosts[n-1]
				mustHalt(t, last)
				time.Sleep(10 * defaultDetect)
				if err := first.node.group.Raft.DemoteVoter(last.node.group.Self, 0, 0).Error(); err != nil {
					t.Fatal(err)
				}
				disk := last.disk()
				if err := errors.Join(disk.SetUint64([]byte(group.KeyTerm), ahead), disk.Close()); err != nil {
					t.Fatal(err)
				}
				last.start()
				for end := time.Now().Add(20 * defaultDetect); time.Now().Before(end); time.Sleep(defaultDetect / 20) {
					if !first.gate.open(testNow()) {
						t.Fatal("the holder's gate has closed")
					}
				}
				if term := first.node.Lease().Term; term <= ahead || last.node.group.Leader() != first.node.group.Self {
					t.Errorf("the holder is in term %d, and the member follows %q", term, last.node.group.Leader())
				}
			})
		})
	}
}
