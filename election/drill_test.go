package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// A host that vanishes in a drill holds nothing from then on, another one takes over as after a loss,
// and the host is a member again without anybody's help.
func TestAHostThatVanishesIsReplacedAndComesBack(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		vm1 := hosts[0].node
		if err := vm1.RecordDrill(t.Context(), cluster.Drill{Term: vm1.Lease().Term, Kind: cluster.DrillCrash}); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		vm1.Vanish(4 * time.Second)
		if vm1.Lease().Held {
			t.Error("it still holds")
		}
		await(t, "another one holds", func() bool { return hosts[1].node.Lease().Held || hosts[2].node.Lease().Held })
		if took := time.Since(began); took < defaultDetect/2 || took > 2*defaultDetect {
			t.Errorf("another one holds after %s, want about %s", took, defaultDetect)
		}
		time.Sleep(time.Second)
		if s := vm1.Status(); s.Term > 2 || s.Leader.ID != "" && s.Leader.ID != s.ID {
			t.Errorf("it hears the others: it is in term %d, and knows %q", s.Term, s.Leader.Name)
		}
		await(t, "all are there", func() bool {
			s := holder(hosts).node.Status()
			return s.Reachable == 3 && s.Members[0].Healthy
		})
		if took := time.Since(began); took < 4*time.Second || took > 8*time.Second {
			t.Errorf("it is back after %s, want soon after 4s", took)
		}
		await(t, "the drill is in its history", func() bool {
			last := vm1.Status().History.Last()
			return last.Drill == cluster.DrillCrash && last.From == "vm1"
		})
		haltAll(t, hosts)
	})
}
