package election

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/test/tier"
)

// Each check has read a page of HTML. In an entry of the log, the page becomes six times as long.
func TestAHostWithManyFailingChecksIsHeardAndHandsOver(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		page := strings.Repeat("<p>", 10_000)
		sick := fitness.Condition{Fitness: lease.Unwell, Reason: page}
		for i := range 2000 {
			sick.Checks = append(sick.Checks, cluster.Check{Name: fmt.Sprintf("check-%d", i), Reason: page})
		}
		hosts[0].node.Reporter.SetCondition(sick)
		await(t, "the others know", func() bool {
			_, m, _ := hosts[1].node.group.Find("vm1")
			return !m.Healthy && len(m.Checks) > 100 && strings.HasPrefix(m.Reason, "<p>")
		})
		if err := hosts[0].node.Mover.Intend(page, cluster.ByItself); err != nil {
			t.Errorf("intend: %v", err)
		}
		time.Sleep(time.Second)
		if got := hosts[1].node.group.Machine.State().Intents; len(got) == 0 || !strings.HasPrefix(got[len(got)-1].Reason, "<p>") {
			t.Errorf("recorded is %.300v", got)
		}
		haltAll(t, hosts)
	})
}
