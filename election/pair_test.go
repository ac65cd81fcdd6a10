package election

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

// Two hosts form a cluster by themselves, and the founder loses its disk. The other host has no
// majority alone, or no vote at all.
func TestTwoHostsThatFormTheirClusterSurviveTheLossOfTheFounder(t *testing.T) {
	t.Parallel()
	for _, pair := range []bool{true, false} {
		bubble(t, func(t *testing.T) {
			_, hosts := formers(t, 2)
			founder, second := hosts[0], hosts[1]
			for _, h := range hosts {
				h.cfg.Pair = pair
				h.start()
			}
			await(t, "both are members", func() bool {
				return second.node.group.IsMember() && second.node.Status().Leader.ID != "" && (len(second.node.group.View.Voters()) == 2) == pair
			})
			founder.wipe()
			founder.start()
			await(t, "the founder says what to do", func() bool {
				return strings.Contains(founder.node.Formation(), "has no leader") && strings.Contains(founder.node.Formation(), "run `vipd recover` there")
			})

			if err := second.halt(); err != nil {
				t.Fatal(err)
			}
			_, err := second.recover("vm1")
			if pair {
				wants(t, err, "vm1 answers", "stop vipd there, empty its data directory, and let it join after the recovery")
				founder.wipe()
				if _, err := second.recover("vm1"); err != nil {
					t.Fatal(err)
				}
				second.start()
				founder.start()
			} else {
				wants(t, err, "no voting member", "if none is left, stop vipd here, empty the data directory, start vipd")
				second.dir = t.TempDir()
				second.start()
			}
			await(t, "both are members again, and one holds", func() bool {
				return founder.node.group.IsMember() && second.node.group.IsMember() && holder(hosts) != nil &&
					founder.node.identity.Get().Cluster == second.node.identity.Get().Cluster
			})
			haltAll(t, hosts)
		})
	}
}

// A cluster is as strong as its votes. The second host waits for its vote until the third host has
// joined, and then gets the vote at once.
func TestTheThirdHostBringsTheSecondItsVote(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for range 10 {
		bubble(t, func(t *testing.T) {
			_, hosts := form(t, 3, defaultDetect, func(h *host) { h.cfg.Pair = false })
			if voters := hosts[0].node.group.View.Voters(); len(voters) != 3 {
				t.Errorf("%d hosts have a vote when the third has joined, want 3", len(voters))
			}
			haltAll(t, hosts)
		})
	}
}

// A member whose disk is full never catches up. Other hosts get their votes all the same.
func TestAFullDiskHoldsUpNoVote(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 4, defaultDetect)
		hosts[2].drive.fail(noRoom)
		write(hosts[0])
		time.Sleep(5 * time.Second)
		fifth := newHost(t, w, 5, defaultDetect)
		fifth.start()
		_, _ = fifth.join(hosts[0]) // may say that the others do not know of the vote yet
		await(t, "the fifth host has a vote", func() bool { return len(hosts[0].node.group.View.Voters()) == 5 })
		hosts[2].drive.fail(nil)
		time.Sleep(20 * time.Second)
		haltAll(t, append(hosts, fifth))
	})
}
