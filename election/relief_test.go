package election

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
)

func TestASuccessorIsAskedHowItIsNow(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		_, recorded, _ := hosts[0].node.group.Find("vm2")
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		if m, err := hosts[0].node.Mover.Ready(t.Context(), recorded, lease.Ready); err == nil {
			t.Errorf("the holder goes by what it was told before: %+v", m)
		}
		if m, err := hosts[0].node.Mover.Ready(t.Context(), recorded, lease.Unwell); err != nil || m.Healthy {
			t.Errorf("as the last resort: %+v, %v", m, err)
		}
		haltAll(t, hosts)
	})
}

// A holder that is stopped takes the best successor there is. A successor that was chosen in this
// way need not look for a better member before it holds.
func TestAHostThatIsUnhealthyTakesOverAtOnceFromAHolderThatFoundNobodyBetter(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		for _, h := range hosts[1:] {
			h.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		}
		time.Sleep(time.Second)
		to, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Unwell)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err != nil {
			t.Fatal(err)
		}
		heir := hosts[1]
		if to.Name != heir.cfg.Name {
			heir = hosts[2]
		}
		select {
		case <-heir.node.Changed():
		case <-time.After(time.Minute):
			t.Fatal("it does not hear that it leads")
		}
		await(t, "it knows that it was chosen", func() bool { return heir.node.Leading() && heir.node.Lease().Chosen })
		heir.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.LastResort, Reason: "its check fails"})
		await(t, "it holds", func() bool { return heir.node.Lease().Held })
		if took := time.Since(began); took > defaultDetect/20 {
			t.Errorf("it holds after %s", took)
		}
		haltAll(t, hosts)
	})
}

// slowReadyCalls delays each question whether a member is ready, while slow is set.
func slowReadyCalls(slow *atomic.Bool, delay time.Duration) func(*host) {
	return func(h *host) {
		dial := h.cfg.Dial
		h.cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return slowReadyConn{Conn: conn, slow: slow, delay: delay}, nil
		}
	}
}

type slowReadyConn struct {
	net.Conn
	slow  *atomic.Bool
	delay time.Duration
}

func (c slowReadyConn) Write(b []byte) (int, error) {
	if c.slow.Load() && bytes.HasPrefix(b, []byte("POST "+switchover.ReadyCall.Path+" ")) {
		time.Sleep(c.delay)
	}
	return c.Conn.Write(b)
}

// After a power cut all members are unhealthy, and remember each other as well. A leader that could
// hold itself does not hand over to a member that merely takes long to answer: that member would do
// the same.
func TestALeaderThatCouldHoldWaitsForTheWordOfASuccessor(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var slow atomic.Bool
		_, hosts := form(t, 3, defaultDetect, slowReadyCalls(&slow, defaultDetect/2))
		_, recorded, _ := hosts[0].node.group.Find("vm2")
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "just started"})
		await(t, "the lease ends", func() bool { return !hosts[0].node.Lease().Held })
		slow.Store(true)
		if _, err := hosts[0].node.Mover.Ready(t.Context(), recorded, lease.Ready); err != nil {
			t.Errorf("one that can't hold keeps the lead: %v", err)
		}
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		if m, err := hosts[0].node.Mover.Ready(t.Context(), recorded, lease.Ready); err == nil {
			t.Errorf("it hands over to %+v", m)
		}
		slow.Store(false)
		haltAll(t, hosts)
	})
}

// The search ends in the middle of a call. That is no silence of a member which has refused all earlier calls.
func TestSuccessorIsNotAMemberThatHasJustRefused(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var slow atomic.Bool
		_, hosts := form(t, 3, defaultDetect, slowReadyCalls(&slow, defaultDetect/5))
		for _, h := range hosts[1:] {
			h.node.group.Protocol.SetFitness(lease.Unable) // and its record still says that it is healthy
		}
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "just started"})
		await(t, "the lease ends", func() bool { return !hosts[0].node.Lease().Held })
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "paused"})
		slow.Store(true)
		if m, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready); err == nil {
			t.Errorf("it hands over to %s", m.Name)
		}
		slow.Store(false)
		haltAll(t, hosts)
	})
}

// The other members apply the order later than the leader, and would refuse the switchover only when it is too late.
func TestSuccessorIsNobodyWhileTheServiceIsStopped(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		leader := hosts[0].node
		if err := leader.Orders.SetHalted(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		if m, err := leader.Mover.Successor(t.Context(), "", lease.Unwell); err == nil {
			t.Errorf("it hands over to %s", m.Name)
		}
		haltAll(t, hosts)
	})
}

// A restored member votes only for the best log. If that is its own, a successor would not be elected.
func TestSuccessorIsNobodyUntilARestoredLeaderHasCaughtUp(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		leader := hosts[0].node
		mu := private[sync.Mutex](leader.host.marks, "mu")
		mu.Lock()
		private[group.RestoreState](leader.host.marks, "restore").All = true
		mu.Unlock()
		if m, err := leader.Mover.Successor(t.Context(), "", lease.Unwell); err == nil {
			t.Errorf("it hands over to %s", m.Name)
		}
		haltAll(t, hosts)
	})
}
