package simulate

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/test/tier"
)

// switchOver moves the VIP to h, and waits until the peers have the new marks.
func (n *nemesis) switchOver(t *testing.T, h *host) {
	t.Helper()
	if d := n.serving(true); d.host != h {
		if _, err := d.node.Mover.Move(t.Context(), switchover.Move{Target: h.name, Cause: cluster.ByOperator}); err != nil {
			t.Error(err)
		}
	}
	time.Sleep(4 * time.Second)
}

func (n *nemesis) expectCaughtUp(t *testing.T) {
	t.Helper()
	time.Sleep(30 * time.Second)
	for _, w := range append([]*world{n.world}, n.groups...) {
		holder := w.serving(true)
		if holder == nil {
			t.Error("nobody serves")
			return
		}
		want := holder.node.Status()
		for _, d := range w.alive() {
			s := d.node.Status()
			if d.node.Restored() || !allVote(s, len(w.hosts)) ||
				!slices.EqualFunc(s.History, want.History, func(a, b cluster.Change) bool { return a.Term == b.Term && a.To == b.To }) {
				t.Errorf("%s has not caught up: %+v", d.host.name, s)
			}
		}
	}
}

func TestRestoredOnlyVoterYieldsAndCatchesUp(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		n := newNemesis(newWorld(1, Profile{Nodes: 3, Detect: time.Second, Groups: true}), 1)
		vm1 := n.hosts[0]
		n.powerOnAll()
		if err := n.initCluster(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		early := vm1.backUp()
		if err := n.joinAll(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second)
		n.powerOff(vm1)
		vm1.restore(early)
		time.Sleep(5 * time.Second)
		for _, h := range n.hosts[1:] {
			n.cut(vm1, h, true)
			n.cut(h, vm1, true)
		}
		for range 3 { // each start is progress that the peers have not seen
			n.powerOff(vm1)
			n.powerOn(vm1)
			time.Sleep(time.Minute)
		}
		if s := vm1.session().node.Status(); !s.Leading {
			t.Errorf("vm1 has not elected itself: %+v", s)
		}
		term := n.serving(true).node.Status().Term
		n.network.heal()
		n.expectCaughtUp(t)
		if last := n.hosts[1].session().node.Status().History.Last(); last.Term > term && !last.Asked && last.To != vm1.name {
			t.Errorf("the holder was deposed: %+v", last)
		}
		n.switchOver(t, vm1)
		n.stop()
		if n.failed() || t.Failed() {
			t.Errorf("%q\n%s", n.broken, n.timeline)
		}
		time.Sleep(2 * time.Minute)
	})
}

func TestRestoredHostDoesNotElectALaggingOne(t *testing.T) {
	withCluster(t, func(t *testing.T, n *nemesis) {
		vm1, vm2, vm3 := n.hosts[0], n.hosts[1], n.hosts[2]
		old := vm2.backUp()
		n.switchOver(t, vm3)
		n.switchOver(t, vm1)
		n.powerOff(vm3)
		n.switchOver(t, vm2)
		n.switchOver(t, vm1)
		n.powerOff(vm1)
		n.powerOff(vm2)
		vm2.restore(old)
		n.powerOn(vm2)
		n.powerOn(vm3)
		time.Sleep(10 * time.Second)
		n.powerOff(vm2) // it must remember, although vm3 has its new mark now
		n.powerOn(vm2)
		time.Sleep(time.Minute)
		if n.serving(false) != nil || !vm2.session().node.Restored() || vm3.session().node.Restored() {
			t.Error("a host holds, or the wrong one counts as restored")
		}
		n.powerOn(vm1)
		n.expectCaughtUp(t)
	})
}

func TestRestoredClusterHoldsAgainWithAHigherTerm(t *testing.T) {
	withCluster(t, func(t *testing.T, n *nemesis) {
		var backups []backup
		for i, h := range n.hosts {
			backups = append(backups, h.backUp())
			n.switchOver(t, n.hosts[(i+1)%3])
			n.switchOver(t, h)
		}
		for i, h := range n.hosts {
			n.powerOff(h)
			h.restore(backups[i])
		}
		n.powerOnAll()
		n.expectCaughtUp(t) // the world checks the term
	})
}

// mustCommand runs a command of the holder.
func mustCommand(t *testing.T, run func(context.Context) error) {
	t.Helper()
	if err := run(t.Context()); err != nil {
		t.Error(err)
	}
}

func (n *nemesis) joinAndSettle() {
	n.mustJoinAll("in the test")
	time.Sleep(15 * time.Second)
}

// withRollback runs f on a cluster that has only its founder, and then compares the members' states.
func withRollback(t *testing.T, p Profile, f func(*testing.T, *nemesis)) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		p.Detect = time.Second
		n := newNemesis(newWorld(1, p), 1)
		n.rng = newRandom(1, 1)
		n.powerOnAll()
		if err := n.initCluster(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		n.forget()
		f(t, n)
		time.Sleep(20 * time.Second)
		n.agrees()
		n.stop()
		if n.failed() || t.Failed() {
			t.Errorf("%q\n%s", n.broken, n.timeline)
		}
		time.Sleep(2 * time.Minute)
	})
}

func TestRestoredMajorityThatHasRunAloneAgreesWithTheThirdHost(t *testing.T) {
	for later := range 3 { // whose log is the longer one
		withRollback(t, Profile{Nodes: 3, Groups: true}, func(t *testing.T, n *nemesis) {
			n.joinAndSettle()
			backups := []backup{n.hosts[0].backUp(), n.hosts[1].backUp()}
			n.powerOff(n.hosts[0])
			time.Sleep(5 * time.Second)
			mustCommand(t, n.serving(true).node.Orders.Freeze)
			time.Sleep(3 * time.Second)
			for _, h := range n.hosts {
				n.powerOff(h)
			}
			for i, b := range backups {
				n.hosts[i].restore(b)
				n.powerOn(n.hosts[i])
			}
			time.Sleep(20 * time.Second)
			for range 4 * later {
				mustCommand(t, n.serving(true).node.Orders.Freeze)
				n.thaw(n.serving(true))
			}
			n.powerOnAll()
		})
	}
}

func TestRestoredOnlyVoterAgreesWithItsNonVoter(t *testing.T) {
	withRollback(t, Profile{Nodes: 3, Groups: true}, func(t *testing.T, n *nemesis) {
		holder := n.serving(true)
		if err := n.join(n.hosts[1], holder); err != nil {
			t.Error(err)
		}
		time.Sleep(5 * time.Second)
		old := holder.host.backUp()
		for range 8 {
			mustCommand(t, holder.node.Orders.Freeze)
			n.thaw(holder)
		}
		mustCommand(t, holder.node.Orders.Freeze)
		time.Sleep(3 * time.Second)
		n.powerOff(holder.host)
		holder.host.restore(old)
		n.powerOnAll()
		time.Sleep(20 * time.Second)
		n.mustJoinAll("after the restore")
	})
}

func TestRestoredMajorityElectsAVoterThatItsBackupsDoNotList(t *testing.T) {
	withRollback(t, Profile{Nodes: 3, Groups: true}, func(t *testing.T, n *nemesis) {
		n.joinAndSettle()
		backups, replaced := []backup{n.hosts[0].backUp(), n.hosts[1].backUp()}, n.hosts[2]
		n.powerOff(replaced)
		replaced.wipe()
		n.powerOnAll()
		time.Sleep(5 * time.Second)
		n.joinAndSettle()
		n.switchOver(t, n.hosts[1])
		for i, b := range backups {
			n.powerOff(n.hosts[i])
			n.hosts[i].restore(b)
		}
		time.Sleep(5 * time.Second)
		n.powerOnAll()
	})
}

func TestRestoredPairGetsTheLaterLogOfItsWitness(t *testing.T) {
	withRollback(t, Profile{Nodes: 2, Stored: true, Groups: true}, func(t *testing.T, n *nemesis) {
		n.joinAndSettle()
		vm1, vm2 := n.hosts[0], n.hosts[1]
		old := vm1.backUp()
		n.switchOver(t, vm2)
		n.switchOver(t, vm1)
		n.powerOff(vm2)
		time.Sleep(30 * time.Second)
		n.powerOff(vm1)
		n.powerOn(vm1) // a term of which only the witness will know
		time.Sleep(time.Minute)
		mustCommand(t, n.serving(true).node.Orders.Freeze)
		n.powerOff(vm1)
		vm1.restore(old)
		n.powerOnAll()
		if time.Sleep(time.Minute); vm1.session().node.Orders.Frozen() == nil {
			t.Error("the freeze is lost")
		}
	})
}

func TestRivalKeepsTheVIPUntilItIsGone(t *testing.T) {
	for seed := range uint64(4) {
		withCluster(t, func(_ *testing.T, n *nemesis) {
			n.rng = newRandom(seed, 1)
			rivalServes(n)
			n.checkRecovery()
		})
	}
}

func TestRollbacksEndInOneState(t *testing.T) {
	tier.Verify(t)
	for seed := range uint64(12) {
		p := Profile{Nodes: 3, Groups: seed/4%2 == 0, Fenced: seed/8%2 == 1}
		switch seed % 4 {
		case 0:
			p.Nodes, p.TwoVoters = 2, true
		case 1:
			p.Nodes, p.Stored = 2, true
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withRollback(t, p, func(_ *testing.T, n *nemesis) {
				n.joinAndSettle()
				n.rng, n.healed = newRandom(seed, 1), make(chan struct{})
				rollBack(n)
				close(n.healed)
			})
		})
	}
}
