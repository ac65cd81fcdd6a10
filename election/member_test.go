package election

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
)

const defaultDetect = 500 * time.Millisecond

// holdsNothing is what a host that leads nothing does before it leaves.
func holdsNothing(context.Context) error { return nil }

// bubble runs a test on virtual time. At the end of the test, calls to members that are cut off
// have time to give up.
func bubble(t *testing.T, f func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		f(t)
		time.Sleep(time.Minute)
	})
}

func TestAHandOverMovesTheLeaseAndLeavesItsReason(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		began := time.Now()
		// This member does not lead.
		if _, err := hosts[1].node.Mover.Move(t.Context(), switchover.Move{Target: "vm3", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		await(t, "vm3 holds", func() bool { return hosts[2].node.Lease().Held })
		t.Logf("moved in %s", time.Since(began))
		if took := time.Since(began); took > defaultDetect/2 {
			t.Errorf("took %s, as long as an election without a word", took)
		}
		await(t, "the reason is everywhere", func() bool {
			for _, h := range hosts {
				history := h.node.Status().History
				if last := history[len(history)-1]; last.From != "vm1" || last.To != "vm3" || last.Reason != "asked" {
					return false
				}
			}
			return true
		})
		haltAll(t, hosts)
	})
}

func TestAnAbdicatedHolderWithoutSuccessorMakesWay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		to, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		w.isolate(hosts[1].cfg.Address.String(), true)
		if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err == nil {
			t.Error("a hand-over to a member that is cut off succeeded")
		}
		await(t, "somebody holds in a new term", func() bool { return holder(hosts) != nil })
		if l := holder(hosts).node.Lease(); l.Term < 3 {
			t.Errorf("the lease was resumed in term %d", l.Term)
		}
		haltAll(t, hosts)
	})
}

func TestASuccessorIsHealthy(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		hosts[2].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		await(t, "the leader knows", func() bool {
			_, err := hosts[0].node.Mover.SuccessorNow(t.Context(), "vm3", lease.Ready)
			return err != nil && strings.Contains(err.Error(), "vm3 can't take over: unhealthy: its check fails")
		})
		await(t, "there is nobody", func() bool {
			_, err := hosts[0].node.Mover.SuccessorNow(t.Context(), "", lease.Ready)
			return err != nil
		})
		hosts[2].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
		await(t, "vm3 is chosen", func() bool {
			m, err := hosts[0].node.Mover.SuccessorNow(t.Context(), "", lease.Ready)
			return err == nil && m.Name == "vm3"
		})
		haltAll(t, hosts)
	})
}

func TestAHealthyMemberIsElectedBeforeAnUnhealthyOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		await(t, "all know", func() bool {
			for _, h := range hosts {
				if m := h.node.Status().Members; len(m) != 3 || m[1].Healthy {
					return false
				}
			}
			return true
		})
		w.isolate(hosts[0].cfg.Address.String(), true)
		await(t, "vm3 holds", func() bool {
			if hosts[1].node.Lease().Held {
				t.Fatal("the unhealthy member was elected")
			}
			return hosts[2].node.Lease().Held
		})
		haltAll(t, hosts)
	})
}

func TestAMemberThatIsUnableNeverHolds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "the gate is not armed"})
		w.isolate(hosts[0].cfg.Address.String(), true)
		await(t, "vm3 holds", func() bool { return hosts[2].node.Lease().Held })
		if _, err := hosts[2].node.Mover.Move(t.Context(), switchover.Move{Target: "vm2", Cause: cluster.ByOperator}); err == nil {
			t.Error("the lease was moved to a member that can't hold it")
		}
		if hosts[1].node.Lease().Held {
			t.Error("the member that can't hold it does")
		}
		haltAll(t, hosts)
	})
}

func TestJoiningAndFoundingTwiceSayAlready(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		if already, err := hosts[1].node.Joiner.Join(t.Context(), "10.11.12.4", ""); !already || err != nil {
			t.Errorf("join: %v, %v", already, err)
		}
		if already, err := hosts[1].node.Joiner.Init(t.Context()); !already || err != nil {
			t.Errorf("init: %v, %v", already, err)
		}
		haltAll(t, hosts)
	})
}

func TestJoinErrorsSayWhatToDo(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 1, defaultDetect)
		outsider := newHost(t, w, 2, time.Second)
		outsider.start()
		lone := newHost(t, w, 3, defaultDetect)
		lone.start()
		other := newHost(t, w, 4, defaultDetect)
		other.start()
		if _, err := other.node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		good := hosts[0].token()
		wrong, err := trust.ParseToken(good)
		if err != nil {
			t.Fatal(err)
		}
		wrong.Secret = strings.Repeat("x", len(wrong.Secret))
		for _, c := range []struct {
			name, peer, token, message, hint string
			host                             *host
		}{
			{"no token", "10.11.12.4", "", "a host needs a token to join", "vipd token create", lone},
			{"half a token", "10.11.12.4", good[:20], "this token is truncated", "copy the whole", lone},
			{"a token of another cluster", "10.11.12.4", other.token(), "the token is not for the cluster of the remote host", "make the token on a member", lone},
			{"a secret that was changed", "10.11.12.4", wrong.Text(), "the secret of the token", "vipd token create", lone},
			{"another detect", "10.11.12.4", good, "detect is 1s in the configuration of this host, but 500ms in the cluster", "detect: 500ms", outsider},
			{"a peer without a cluster", "10.11.12.6", good, "the remote host belongs to no cluster", "name a host that is a member", outsider},
			{"itself", "10.11.12.6", good, "10.11.12.6 is this host itself", "name another host", lone},
			{"nobody there", "10.11.12.99", good, "cannot reach 10.11.12.99:7600", "is vipd running there", lone},
			{"another cluster", "10.11.12.4", good, "this host belongs to cluster", "they are two clusters", other},
			{"no address", "vm1", good, `"vm1" is not an address`, "10.11.12.4", lone},
		} {
			_, err := c.host.node.Joiner.Join(t.Context(), c.peer, c.token)
			if err == nil || !strings.Contains(err.Error(), c.message) || !strings.Contains(hint.Of(err), c.hint) {
				t.Errorf("%s: got %s", c.name, hint.Text(err))
			}
			if c.name == "another cluster" && !errors.Is(err, trust.ErrNotOfCluster) {
				t.Errorf("%s: nobody can tell that from %v", c.name, err)
			}
		}
		haltAll(t, append(hosts, outsider, lone, other))
	})
}

func TestARestartedMemberComesBackWithoutDisturbingTheHolder(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		term := hosts[0].node.Lease().Term
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		hosts[2].start()
		await(t, "vm3 follows", func() bool { return hosts[2].node.Status().Leader.Name == "vm1" })
		time.Sleep(5 * defaultDetect)
		if l := hosts[0].node.Lease(); !l.Held || l.Term != term {
			t.Errorf("the holder was disturbed: %+v", l)
		}
		haltAll(t, hosts)
	})
}

func TestAllMembersRestartedElectAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		haltAll(t, hosts)
		for _, h := range hosts {
			h.start()
		}
		await(t, "somebody holds", func() bool { return holder(hosts) != nil })
		if n := len(hosts[0].node.Status().Members); n != 3 {
			t.Errorf("%d members after the restart", n)
		}
		haltAll(t, hosts)
	})
}

func TestAWipedHostJoinsAsANewMemberInPlaceOfItsOldSelf(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		old := hosts[2].node.Status().ID
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		hosts[2].dir = t.TempDir()
		hosts[2].start()
		if _, err := hosts[2].join(hosts[1]); err != nil {
			t.Fatal(err)
		}
		members := hosts[0].node.Status().Members
		if len(members) != 3 || members[2].ID == old {
			t.Errorf("members are %+v", members)
		}
		haltAll(t, hosts)
	})
}

func TestARemovedMemberSaysSoAndForgetsItsClusterOnlyOnOrder(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect)
		if err := hosts[1].node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Fatal(err)
		}
		await(t, "the removed member says so", func() bool { return hosts[2].node.host.shared.IsRemoved() })
		time.Sleep(time.Minute)
		trouble := hosts[2].node.Status().Trouble
		if len(trouble) != 1 || !strings.Contains(trouble[0], "this host was removed from its cluster (hint: `vipd leave`") {
			t.Errorf("its status says %q", trouble)
		}
		if err := hosts[2].node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Fatal(err)
		}
		if err := <-hosts[2].done; !errors.Is(err, ErrLeft) {
			t.Errorf("the removed member's Run ended with %v", err)
		}
		if err := hosts[3].node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Fatal(err)
		}
		if err := <-hosts[3].done; !errors.Is(err, ErrLeft) {
			t.Errorf("the leaver's Run ended with %v", err)
		}
		old := hosts[3].node.Status().ID
		for _, h := range hosts[2:] {
			if err := h.node.Close(); err != nil {
				t.Error(err)
			}
		}
		if n := len(hosts[0].node.Status().Members); n != 2 {
			t.Errorf("%d members are left", n)
		}
		hosts[3].start()
		if s := hosts[3].node.Status(); s.ID == old || s.Cluster != "" {
			t.Errorf("it still remembers: %+v", s)
		}
		haltAll(t, []*host{hosts[0], hosts[1], hosts[3]})
	})
}

func TestRemovalsThatWouldLoseTheQuorumAreRefused(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		w.isolate(hosts[2].cfg.Address.String(), true)
		time.Sleep(2 * defaultDetect)
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm2"); err == nil || !strings.Contains(err.Error(), "only 1 of the remaining") {
			t.Errorf("got %v", err)
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm1"); err == nil || !strings.Contains(err.Error(), "holds the VIPs now") {
			t.Errorf("got %v", err)
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm9"); err == nil || !strings.Contains(err.Error(), `no member "vm9"`) {
			t.Errorf("got %v", err)
		}
		if err := hosts[1].node.Joiner.Removable(t.Context(), "vm2"); err == nil || !strings.Contains(err.Error(), "only 1 of the remaining") {
			t.Errorf("got %v", err)
		}
		if err := hosts[1].node.Joiner.Removable(t.Context(), "vm3"); err != nil || len(hosts[0].node.Status().Members) != 3 {
			t.Errorf("got %v, and the members %v", err, hosts[0].node.Status().Members)
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm3"); err != nil { // the dead member may go
			t.Errorf("got %v", err)
		}
		haltAll(t, hosts)
	})
}

func TestADataDirectoryIsRefusedOnAnotherMachine(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, defaultDetect)
		haltAll(t, hosts)
		cfg := hosts[0].cfg
		cfg.Disk = hosts[0].disk()
		cfg.Machine = "another"
		if _, err := Open(cfg); err == nil || !strings.Contains(err.Error(), "made on another machine") {
			t.Errorf("a clone: got %v", err)
		}
	})
}

func TestAMemberStartsWithTheDetectOfItsCluster(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, defaultDetect)
		haltAll(t, hosts)
		hosts[0].cfg.Detect = 2 * defaultDetect
		hosts[0].start()
		if got := hosts[0].node.Detect(); got != defaultDetect {
			t.Errorf("detect is %s, want %s", got, defaultDetect)
		}
		await(t, "the member holds", func() bool { return holder(hosts) != nil })
		haltAll(t, hosts)
	})
}

func TestOnlyAMajorityHolds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		for _, h := range hosts[1:] {
			w.isolate(h.cfg.Address.String(), true)
		}
		await(t, "the holder alone loses the lease", func() bool { return !hosts[0].node.Lease().Held })
		time.Sleep(10 * defaultDetect)
		if h := holder(hosts); h != nil {
			t.Errorf("%s holds without a majority", h.cfg.Name)
		}
		for _, h := range hosts[1:] {
			w.isolate(h.cfg.Address.String(), false)
		}
		await(t, "somebody holds again", func() bool { return holder(hosts) != nil })
		haltAll(t, hosts)
	})
}

func TestThePairThatLostItsFounderWhileJoiningElectsAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 1, defaultDetect)
		second := newHost(t, w, 2, defaultDetect)
		second.start()
		ctx, cancel := context.WithCancel(t.Context())
		joined := make(chan error, 1)
		token := hosts[0].token()
		go func() { _, err := second.node.Joiner.Join(ctx, "10.11.12.4", token); joined <- err }()
		// The founder dies when it has written that vm2 has a vote, before vm2 knows.
		await(t, "the founder gives vm2 its vote", func() bool {
			if n := len(hosts[0].node.group.View.Voters()); n == 2 {
				return true
			}
			if len(hosts[0].node.group.View.Configuration().Servers) == 2 {
				w.isolate(second.cfg.Address.String(), len(hosts[0].node.group.View.Voters()) == 2)
			}
			return false
		})
		cancel()
		<-joined
		haltAll(t, hosts)
		w.isolate(second.cfg.Address.String(), false)
		hosts[0].start()
		await(t, "one of them holds", func() bool { return holder([]*host{hosts[0], second}) != nil })
		haltAll(t, append(hosts, second))
	})
}

// A repeated leave finds the entry of the first attempt. That entry may never be committed.
func TestALeaveIsAcknowledgedOnlyWhenItIsCommitted(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 5, defaultDetect)
		vm5, rest := hosts[4], hosts[1:4]
		time.Sleep(3 * defaultDetect)
		for _, h := range rest { // vm1, which holds, and vm5 are left to themselves
			for _, other := range []*host{hosts[0], vm5} {
				w.part(h.cfg.Address.String(), other.cfg.Address.String(), true)
			}
		}
		// This is the step of a leave whose checks have passed just before the partition.
		done := hosts[0].node.group.Guard.Attend()
		time.Sleep(time.Millisecond)
		hosts[0].node.group.Raft.RemoveServer(vm5.node.group.Self, 0, 0)
		time.Sleep(50 * time.Millisecond)
		done()
		if vm5.node.group.IsMember() {
			t.Fatal("vm5 has not got the entry that takes it out")
		}
		if err := vm5.node.Joiner.Leave(t.Context(), holdsNothing); err == nil {
			t.Error("the leave was acknowledged, though most members know nothing of it")
		}
		now := awaitHolder(t, hosts, rest)
		for _, h := range rest {
			w.isolate(h.cfg.Address.String(), false)
		}
		await(t, "vm5 is back", func() bool { return vm5.node.group.IsMember() && vm5.node.Status().Leader.Name == now.cfg.Name })
		haltAll(t, hosts)
	})
}

func TestAHandOverFromBeforeTheStartIsNotLoggedAsNew(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		if _, err := hosts[0].node.Mover.Move(t.Context(), switchover.Move{Target: "vm2", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		vm3 := hosts[2]
		last := func() cluster.Change { return vm3.node.Status().History.Last() }
		await(t, "vm3 knows", func() bool { return last().To == "vm2" })
		if err := vm3.halt(); err != nil {
			t.Fatal(err)
		}
		core, lines := observer.New(zap.InfoLevel)
		vm3.cfg.Log = zap.New(core)
		vm3.start()
		await(t, "vm3 knows again", func() bool { return last().To == "vm2" })
		time.Sleep(time.Second)
		if old := lines.FilterMessage("holder changed").All(); len(old) > 0 {
			t.Errorf("logged after the restart: %v", old)
		}
		if _, err := hosts[1].node.Mover.Move(t.Context(), switchover.Move{Target: "vm1", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		await(t, "the next one is logged", func() bool { return lines.FilterMessage("holder changed").Len() == 1 })
		haltAll(t, hosts)
	})
}
