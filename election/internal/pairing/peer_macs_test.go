package pairing

import (
	"slices"
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/grouptest"
)

func TestPeerMACsFromTheLogAreNotThoseOfARemovedMember(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		report := func(id, mac string) cluster.Command {
			return cluster.Command{Member: &cluster.Member{ID: id, Name: "vm" + id, Reach: cluster.Reach{MACs: []string{mac}}}}
		}
		l.Commit(t, report("2", "02:00:00:00:00:01"), report("2", "02:00:00:00:00:02"))
		l.Commit(t, report("3", "02:00:00:00:00:03"), cluster.Command{Forget: "3"})

		// A host that starts alone has applied none of its log.
		if err := l.Group.Raft.Shutdown().Error(); err != nil {
			t.Fatal(err)
		}
		l.Group.Machine = cluster.NewMachine(func() {})
		c := &Casting{group: l.Group}
		c.loadMACs()

		if macs := c.macsOf("2"); !slices.Equal(macs, []string{"02:00:00:00:00:02"}) {
			t.Errorf("the peer's MAC addresses are %q, want those of its last report", macs)
		}
		if macs := c.macsOf("4"); len(macs) > 0 {
			t.Errorf("a peer that has reported none has the MAC addresses %q", macs)
		}
	})
}
