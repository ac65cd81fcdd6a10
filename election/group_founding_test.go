package election

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/rpc"
)

// formWitnessed makes a cluster of two hosts and a witness in a store. The first host leads.
func formWitnessed(t *testing.T, groups ...string) (*shared, *network, []*inGroups) {
	s := new(shared)
	w, plain := form(t, 2, defaultDetect, func(h *host) { h.cfg.Store, h.cfg.Groups = s.open, groups })
	hosts := []*inGroups{takePart(plain[0]), takePart(plain[1])}
	for _, name := range groups {
		awaitHolderOf(t, name, hosts)
	}
	if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
		t.Fatal(err)
	}
	return s, w, hosts
}

// configure replaces the groups in the configuration of a host, as a reload does.
func (g *inGroups) configure(groups ...string) {
	g.cfg.Groups = groups
	g.node.Set(g.cfg.Settings)
}

func (g *inGroups) crash() {
	g.net.isolate(g.cfg.Address.String(), true)
	g.stopAll()
}

func TestAGroupAddedWhileOneOfTwoHostsIsDownGetsAHolder(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, _, hosts := formWitnessed(t)
		defer hosts[0].stopAll()
		hosts[1].crash()
		time.Sleep(3 * time.Second)
		hosts[0].configure("db")
		awaitHolderOf(t, "db", hosts[:1])
		await(t, "the group has a record of the witness", func() bool {
			_, known := hosts[0].in("db").group.Machine.State().Member(hosts[0].node.Witness.Status().ID)
			return known
		})
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm2"); err != nil {
			t.Errorf("remove the lost host: %v", err)
		}
	})
}

// The host that was down begins with the same first entry, and can take over with the vote of the witness.
func TestAFounderComesLateToAGroupWithAWitness(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, w, hosts := formWitnessed(t)
		hosts[1].crash()
		hosts[0].configure("db")
		awaitHolderOf(t, "db", hosts[:1])
		w.isolate(hosts[1].cfg.Address.String(), false)
		hosts[1].cfg.Groups = []string{"db"}
		hosts[1].start()
		hosts[1] = takePart(hosts[1].host)
		defer hosts[1].stopAll()
		await(t, "the late founder has the log", func() bool {
			return awaitHolderOf(t, "db", hosts) == hosts[0] && hosts[1].in("db") != nil && len(hosts[1].in("db").group.Machine.State().History) > 0
		})
		hosts[0].crash()
		awaitHolderOf(t, "db", hosts[1:])
	})
}

// The host never reported to the group, so the group has no record that could outlast the step.
func TestAFounderThatNeverCameStaysUntilTheGroupHasSettledItsRemoval(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s, _, hosts := formWitnessed(t)
		defer hosts[0].stopAll()
		hosts[1].crash()
		hosts[0].configure("db")
		awaitHolderOf(t, "db", hosts[:1])
		time.Sleep(3 * time.Second)
		s.lacks.Store(true)
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm2"); err == nil {
			t.Error("the host was removed, and the group has not settled that")
		}
	})
}

func TestAGroupAddedWhileTheStoreIsDownGetsTheWitnessLater(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s, _, hosts := formWitnessed(t)
		s.lacks.Store(true)
		for _, h := range hosts {
			defer h.stopAll()
			h.configure("db")
		}
		awaitHolderOf(t, "db", hosts)
		s.lacks.Store(false)
		await(t, "three vote", func() bool { return hosts[0].voters("db") == 3 })
	})
}

func TestGroupGetsTheWitnessAlthoughTheStoreNeverAnswersAWrite(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s, _, hosts := formWitnessed(t)
		s.hangs.Store(true)
		for _, h := range hosts {
			defer h.stopAll()
			h.configure("db")
		}
		awaitHolderOf(t, "db", hosts)
		time.Sleep(3 * time.Second)
		s.hangs.Store(false)
		await(t, "three vote", func() bool { return hosts[0].voters("db") == 3 })
	})
}

func TestNoGroupIsFoundedThatCouldNotElect(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s, _, hosts := formWitnessed(t)
		defer hosts[0].stopAll()
		hosts[1].crash()
		time.Sleep(3 * time.Second)
		s.lacks.Store(true)
		hosts[0].configure("db")
		time.Sleep(5 * time.Second)
		s.lacks.Store(false)
		awaitHolderOf(t, "db", hosts[:1])
	})
}

// The witness keeps the cluster's majority but not the group's, so only a recovery helps.
func TestRecoveryIsAllowedWhenAGroupLacksTheWitness(t *testing.T) {
	t.Parallel()
	for _, lacks := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			s, _, hosts := formWitnessed(t)
			s.lacks.Store(lacks)
			hosts[0].configure("db")
			hosts[1].configure("db")
			awaitHolderOf(t, "db", hosts)
			for _, h := range hosts {
				h.crash()
			}
			s.lacks.Store(false)
			h := hosts[0]
			h.cfg.Disk = h.disk()
			r, err := OpenRecovery(h.cfg, func(name string) (datadir.Disk, error) { return datadir.OpenGroup(h.logOf(name), true, h.cfg.Log) })
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			if _, err := r.Perform(t.Context(), []string{"vm2", "witness"}); (err == nil) != lacks {
				t.Errorf("the group lacks the witness: %t; recovery: %v", lacks, err)
			}
		})
	}
}

func TestAllGroupsSurviveALossRightAfterWitnessAdd(t *testing.T) {
	t.Parallel()
	for lost := range 2 {
		bubble(t, func(t *testing.T) {
			_, _, hosts := formWitnessed(t, "web", "db")
			hosts[lost].crash()
			hosts = slices.Delete(hosts, lost, lost+1)
			defer hosts[0].stopAll()
			awaitHolderOf(t, "web", hosts)
			awaitHolderOf(t, "db", hosts)
		})
	}
}

func TestWitnessAddNamesAGroupThatDidNotGetTheWitness(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := new(shared)
		_, plain := form(t, 2, defaultDetect, func(h *host) { h.cfg.Store, h.cfg.Groups = s.open, []string{"web"} })
		hosts := []*inGroups{takePart(plain[0]), takePart(plain[1])}
		defer hosts[0].stopAll()
		defer hosts[1].stopAll()
		awaitHolderOf(t, "web", hosts)
		s.lacks.Store(true)
		if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err == nil || !strings.Contains(err.Error(), "group web") {
			t.Errorf("got %v", err)
		}
	})
}

func TestTheNodeOfAGroupManagesTheWitnessOfTheCluster(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, _, hosts := formWitnessed(t, "web")
		defer hosts[0].stopAll()
		defer hosts[1].stopAll()
		web := hosts[1].in("web")
		if !web.Witness.HadOne() {
			t.Error("the group does not know that the cluster has a witness")
		}
		if err := web.Witness.TryStore(t.Context(), "memory://store"); err == nil || !strings.HasSuffix(err.Error(), rpc.ErrUnsupported.Error()) {
			t.Errorf("try a store on hosts without a handler: %v", err)
		}
		if _, err := web.Witness.WitnessOf(t.Context(), string(hosts[0].node.group.Self)); err != nil {
			t.Errorf("query: %v", err)
		}
		if err := web.Membership.RemoveWitness(t.Context()); err != nil {
			t.Errorf("remove: %v", err)
		}
		if err := web.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Errorf("add: %v", err)
		}
	})
}

// After a restart, a host knows the cluster's state only from its snapshot, which may show a removal that was
// cancelled long ago.
func TestAGroupKeepsAMemberThatItsQuorumNeeds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, _, hosts := formWitnessed(t, "db")
		h := hosts[0]
		defer h.stopAll()
		hosts[1].crash()
		time.Sleep(10 * time.Second)
		awaitHolderOf(t, "db", hosts[:1])
		err := h.node.Membership.Change(t.Context(), func() error { // keeps the leader from cancelling the removal
			err := h.node.replicator.Commit(t.Context(), cluster.Command{Leaving: new(h.node.Witness.Status().ID)})
			time.Sleep(5 * time.Second)
			return err
		})
		if err != nil || !h.holds("db") || h.voters("db") != 3 {
			t.Errorf("%v; holds: %t, with %d voters", err, h.holds("db"), h.voters("db"))
		}
	})
}
