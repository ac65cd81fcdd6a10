package election

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
)

// The clusters of this file have a majority that is up, and must find a holder. Each of these
// clusters once found no holder.

func TestAMemberThatCannotHoldLeadsOnToOneThatCanIfItAloneHasTheWholeLog(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		if err := hosts[1].halt(); err != nil {
			t.Fatal(err)
		}
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"}) // one entry that only vm1 has
		time.Sleep(5 * time.Second)
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "the gate is not armed"})
		hosts[1].start()
		await(t, "vm1 leads", func() bool { return hosts[0].node.Leading() })
		if hosts[0].gate.open(testNow()) {
			t.Error("the gate of a member that can't hold is open")
		}
		to, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready)
		for range 20 {
			if err == nil {
				break
			}
			to, err = hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready)
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err != nil {
			t.Error(err)
		}
		await(t, "vm2 holds", func() bool { return hosts[1].node.Lease().Held })
		haltAll(t, hosts)
	})
}

// A member stood for election and lost its power before any other member heard of that. The member
// is a term ahead, with a shorter log.
func TestFailedCandidateDoesNotBlockTheElection(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		if err := hosts[0].node.Mover.Intend("an entry that vm2 loses", cluster.ByItself); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		haltAll(t, hosts)
		s := &datadir.Store{Disk: hosts[1].disk()}
		term, _ := s.GetUint64([]byte("CurrentTerm"))
		last, _ := s.LastIndex()
		for _, err := range []error{
			s.SetUint64([]byte("CurrentTerm"), term+1), votes(s, term+1, hosts[1].cfg.Address.String()), s.DeleteRange(last, last), s.Close(),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
		two := hosts[1:]
		for _, h := range two {
			h.start()
		}
		await(t, "one of the two holds", func() bool { return holder(two) != nil })
		haltAll(t, two)
	})
}

func TestALeaderThatHasAbdicatedChangesNoMembership(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		to, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "the gate is not armed"}) // just then
		if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err == nil {
			t.Error("handed over to a member that can't hold")
		}
		// Were vm2 removed in this term, vm1 would be alone in a term that it has given up.
		if err := hosts[1].node.Joiner.Leave(t.Context(), holdsNothing); err == nil {
			t.Error("an abdicated leader has removed a member")
		}
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
		await(t, "somebody holds", func() bool { return holder(hosts) != nil })
		haltAll(t, hosts)
	})
}

func TestAnotherAddressForAMemberIsRefusedAtTheStart(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 1, defaultDetect)
		haltAll(t, hosts)
		moved := newHost(t, w, 7, defaultDetect)
		moved.cfg.Disk = hosts[0].disk()
		moved.cfg.Listener = w.listen(moved.cfg.Address.String())
		_, err := Open(moved.cfg)
		if err == nil ||
			!strings.Contains(err.Error(), "node.address is 10.11.12.10:7600, but the cluster knows this host at 10.11.12.4:7600") {
			t.Errorf("got %v", err)
		}
	})
}

func TestFoundingAndJoiningExcludeEachOther(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 1, defaultDetect)
		second := newHost(t, w, 2, defaultDetect)
		second.start()
		joined := make(chan error, 1)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		token := hosts[0].token()
		go func() { _, err := second.node.Joiner.Join(ctx, "10.11.12.4", token); joined <- err }()
		await(t, "the join has begun", func() bool { return second.node.identity.Get().Cluster != "" })
		if already, err := second.node.Joiner.Init(t.Context()); err == nil && !already {
			t.Error("a host that was joining has founded a cluster of its own")
		}
		if err := <-joined; err != nil {
			t.Error(err)
		}
		if second.gate.open(testNow()) {
			t.Error("two holders")
		}
		haltAll(t, append(hosts, second))
	})
}

func TestAMemberThatWasRemovedWhileItWasCutOffIsToldToLeaveAndCanThenJoinAgain(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		w.isolate(hosts[2].cfg.Address.String(), true)
		time.Sleep(3 * time.Second)
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		w.isolate(hosts[2].cfg.Address.String(), false)
		time.Sleep(5 * time.Second)
		if trouble := strings.Join(hosts[2].node.Status().Trouble, " "); !strings.Contains(trouble, "vipd leave") {
			t.Errorf("its status does not say so: %q", trouble)
		}
		if _, err := hosts[2].join(hosts[0]); !errors.Is(err, cluster.ErrRemoved) || !strings.Contains(hint.Of(err), "vipd leave") {
			t.Errorf("join: %v", err)
		}
		if err := hosts[2].node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Errorf("leave: %v", err)
		}
		if err := <-hosts[2].done; !errors.Is(err, ErrLeft) {
			t.Errorf("it ended with %v", err)
		}
		if err := hosts[2].node.Close(); err != nil {
			t.Error(err)
		}
		hosts[2].start()
		if already, err := hosts[2].join(hosts[0]); already || err != nil {
			t.Errorf("join: already %v, %v", already, err)
		}
		if n := len(hosts[0].node.group.View.Voters()); n != 3 {
			t.Errorf("%d voters", n)
		}
		haltAll(t, hosts)
	})
}

func TestAMemberThatWasAwayFollowsALeaderThatItDoesNotKnowYet(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		if err := hosts[1].halt(); err != nil {
			t.Fatal(err)
		}
		fourth := newHost(t, w, 4, defaultDetect)
		fourth.start()
		if _, err := fourth.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		if _, err := hosts[0].node.Mover.Move(t.Context(), switchover.Move{Target: "vm4", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		await(t, "vm4 holds", func() bool { return fourth.node.Lease().Held })
		hosts[1].start()
		await(t, "vm2 follows", func() bool { return hosts[1].node.Status().Leader.Name == "vm4" })
		haltAll(t, append(hosts, fourth))
	})
}

func TestALeaderThatIsLeftAloneAfterAFailedHandOverEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		to, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		if err := hosts[1].node.Joiner.Leave(t.Context(), holdsNothing); err != nil { // while the hook of vm1 runs, say
			t.Fatal(err)
		}
		<-hosts[1].done
		if err := hosts[1].node.Close(); err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err == nil {
			t.Error("handed over to a host that has left")
		}
		if err := <-hosts[0].done; err == nil || !strings.Contains(err.Error(), "left alone") {
			t.Errorf("Run ended with %v", err)
		}
		if err := hosts[0].node.Close(); err != nil {
			t.Error(err)
		}
		hosts[0].start()
		await(t, "it holds in a new term", func() bool { return hosts[0].node.Lease().Held })
		haltAll(t, hosts[:1])
	})
}

// On a busy machine the leader is lost while a host still joins.
func TestAJoinOutlastsAnElection(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		late := newHost(t, w, 4, defaultDetect)
		late.start()
		lost := hosts[0].cfg.Address.String()
		w.isolate(lost, true)
		time.Sleep(defaultDetect / 2)
		if _, err := late.join(hosts[1]); err != nil {
			t.Error(err)
		}
		w.isolate(lost, false)
		haltAll(t, append(hosts, late))
	})
}
