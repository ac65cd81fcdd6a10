package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/test/tier"
)

func TestLogStaysShortOnAHostThatRestartsEveryFewSeconds(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		const rounds, perRound = 8, 50
		h := hosts[2]
		for range rounds {
			for i := range perRound {
				hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready, Priority: 101 + i})
				time.Sleep(50 * time.Millisecond)
			}
			if err := h.halt(); err != nil {
				t.Fatal(err)
			}
			h.start()
		}
		time.Sleep(3 * time.Second)
		first, _ := h.node.store.FirstIndex()
		if last := h.node.group.View.LastIndex(); last < rounds*perRound || last-first > snapshotThreshold+trailingEntries+perRound {
			t.Errorf("the log has the entries %d to %d", first, last)
		}
		haltAll(t, hosts)
	})
}
