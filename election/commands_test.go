package election

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/test/tier"
)

// settle waits until all hosts know the priorities of all hosts.
func settle(t *testing.T, hosts []*host, priorities ...int) {
	t.Helper()
	for i, h := range hosts {
		h.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready, Priority: priorities[i]})
	}
	await(t, "all know the priorities", func() bool {
		for _, h := range hosts {
			members := h.node.Status().Members
			for i := range hosts {
				if len(members) != len(hosts) || members[i].Priority != priorities[i] || !members[i].Healthy {
					return false
				}
			}
		}
		return true
	})
}

func TestTheHighestPriorityTakesOverFirst(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, detect := range []time.Duration{100 * time.Millisecond, defaultDetect} {
		for _, priorities := range [][]int{{100, 90, 150}, {100, 150, 90}} {
			t.Run(fmt.Sprint(detect, priorities), func(t *testing.T) {
				for range 5 {
					bubble(t, func(t *testing.T) {
						w, hosts := form(t, 3, detect)
						settle(t, hosts, priorities...)
						w.isolate(hosts[0].cfg.Address.String(), true)
						await(t, "another holds", func() bool { return holder(hosts[1:]) != nil })
						if got := holder(hosts[1:]).node.Reporter.Reported().Priority; got != 150 {
							t.Errorf("priority %d took over, and 150 did not", got)
						}
						haltAll(t, hosts)
					})
				}
			})
		}
	}
}

func TestTheBestMemberSucceeds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		settle(t, hosts, 100, 50, 60)
		if m, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready); err != nil || m.Name != "vm3" {
			t.Errorf("got %q, %v", m.Name, err)
		}
		haltAll(t, hosts)
	})
}

// When all hosts run their checks at once, the call that asks the best member can take longer than T/4.
func TestABusyMomentDoesNotPassTheBestMemberOver(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		settle(t, hosts, 100, 50, 60)
		w.mu.Lock()
		w.stallEnds = time.Now().Add(defaultDetect * 2 / 5)
		w.mu.Unlock()
		if m, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready); err != nil || m.Name != "vm3" {
			t.Errorf("got %q, %v", m.Name, err)
		}
		haltAll(t, hosts)
	})
}

func TestAnUnhealthyMemberThatMustLeadBeginsNoLeaseUntilItIsTheLastResort(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		for _, h := range hosts[1:] {
			h.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		}
		await(t, "all know", func() bool { m := hosts[1].node.Status().Members; return !m[1].Healthy && !m[2].Healthy })
		w.isolate(hosts[0].cfg.Address.String(), true)
		two := hosts[1:]
		leading := func() *host {
			for _, h := range two {
				if h.node.Leading() {
					return h
				}
			}
			return nil
		}
		await(t, "another leads", func() bool { return leading() != nil })
		for range 2000 {
			if holder(two) != nil {
				t.Fatal("an unhealthy member has begun a lease by itself")
			}
			time.Sleep(time.Millisecond)
		}
		leading().node.Reporter.SetCondition(fitness.Condition{Fitness: lease.LastResort, Reason: "its check fails"})
		await(t, "it holds", func() bool { return holder(two) == leading() })
		// A holder that becomes unhealthy keeps the lease that it has.
		last := leading()
		last.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		for range 2000 {
			if !last.node.Lease().Held {
				t.Fatal("an unhealthy holder has lost its lease without having handed over")
			}
			time.Sleep(time.Millisecond)
		}
		haltAll(t, hosts)
	})
}

func TestASecondHostWaitsForItsVoteUntilAThirdJoins(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := newNetwork()
		var hosts []*host
		for i := range 3 {
			h := newHost(t, w, i+1, defaultDetect)
			h.cfg.Pair = false
			h.start()
			hosts = append(hosts, h)
		}
		if _, err := hosts[0].node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := hosts[1].join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		if got := len(hosts[0].node.group.View.Voters()); got != 1 || !hosts[1].node.group.IsMember() {
			t.Errorf("%d hosts vote, and the second is a member: %v", got, hosts[1].node.group.IsMember())
		}
		if leader := hosts[1].node.Status().Leader.Name; leader != "vm1" {
			t.Errorf("when it has joined it names the leader %q", leader)
		}
		if already, err := hosts[1].join(hosts[0]); err != nil || !already {
			t.Errorf("a second join: %v, %v", already, err)
		}
		if _, err := hosts[2].join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		await(t, "all three vote", func() bool { return len(hosts[1].node.group.View.Voters()) == 3 })
		haltAll(t, hosts)
	})
}

func TestAWitnessGivesTheSecondHostItsVoteAndNeverHolds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := newNetwork()
		var hosts []*host
		for i := range 3 {
			h := newHost(t, w, i+1, defaultDetect)
			h.cfg.Pair, h.cfg.Witness = false, i == 1
			h.start()
			hosts = append(hosts, h)
		}
		if _, err := hosts[0].node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, h := range hosts[1:] {
			if _, err := h.join(hosts[0]); err != nil {
				t.Fatal(err)
			}
			await(t, "it votes", func() bool { return h.node.Status().Members[len(h.node.Status().Members)-1].Voter })
		}
		if _, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready); err == nil {
			t.Error("a witness may take over")
		}
		w.isolate(hosts[0].cfg.Address.String(), true)
		await(t, "the other real host holds", func() bool {
			if hosts[1].node.Lease().Held || hosts[1].gate.open(testNow()) {
				t.Fatal("the witness holds")
			}
			return hosts[2].node.Lease().Held
		})
		haltAll(t, hosts)
	})
}

func TestFreezeIsKnownToAllUntilItIsThawed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		for i, name := range []string{"vm2", "vm3"} { // the second freeze changes nothing
			if err := hosts[i+1].node.Orders.Freeze(t.Context()); err != nil {
				t.Fatal(name, err)
			}
		}
		await(t, "all know", func() bool {
			for _, h := range hosts {
				if f := h.node.Orders.Frozen(); f == nil || f.By != "vm2" {
					return false
				}
			}
			return true
		})
		settle(t, hosts, 100, 150, 100)
		if why := hosts[1].node.Preferred(); why != "" {
			t.Errorf("a host wants to preempt in a frozen cluster: %s", why)
		}
		if err := hosts[2].node.Orders.Thaw(t.Context()); err != nil {
			t.Fatal(err)
		}
		await(t, "the better host wants the lease", func() bool { return hosts[1].node.Preferred() != "" })
		haltAll(t, hosts)
	})
}

func TestAPauseOutlivesTheDaemon(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		h := newHost(t, newNetwork(), 1, defaultDetect)
		h.start()
		for _, paused := range []bool{true, false} {
			if err := h.node.SetPaused(paused); err != nil {
				t.Fatal(err)
			}
			if err := h.halt(); err != nil {
				t.Fatal(err)
			}
			if h.start(); h.node.Paused() != paused {
				t.Errorf("after a restart the pause is %v, want %v", !paused, paused)
			}
		}
		haltAll(t, []*host{h})
	})
}

func TestABetterHostPreempts(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		settle(t, hosts, 100, 100, 150)
		why := hosts[2].node.Preferred()
		if want := "vm3 has priority 150, vm1 has 100"; why != want {
			t.Errorf("got %q, want %q", why, want)
		}
		if hosts[0].node.Preferred() != "" || hosts[1].node.Preferred() != "" {
			t.Error("a host that is not better wants the lease")
		}
		if err := hosts[2].node.Mover.Preempt(t.Context(), why); err != nil {
			t.Fatal(err)
		}
		await(t, "it holds", func() bool { return hosts[2].node.Lease().Held })
		haltAll(t, hosts)
	})
}

// The leader fails while it has the request, and its connection stays open.
func TestPreemptEndsWhenTheAskedLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		hosts[0].node.handleWith(Handlers{Move: func(ctx context.Context, _ switchover.Move) (switchover.Moved, error) {
			if to, err := hosts[0].node.Mover.Successor(ctx, "vm2", lease.Ready); err == nil {
				_ = hosts[0].node.Mover.HandOver(ctx, to, 0)
			}
			<-ctx.Done()
			return switchover.Moved{}, ctx.Err()
		}})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := hosts[2].node.Mover.Preempt(ctx, "better"); err == nil || ctx.Err() != nil {
			t.Errorf("got %v; it has waited for an hour: %t", err, ctx.Err() != nil)
		}
		haltAll(t, hosts)
	})
}

// The cloud interrupts a host, and its log tells the host so only some moments after the restart.
func TestARestartedHostNeverForgetsThatItsCloudInterruptsIt(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		settle(t, hosts, 100, 100, 150)
		better := hosts[2]
		interrupted := func() bool {
			m, _ := hosts[0].node.group.Machine.State().Member(string(better.node.group.Self))
			return m.Cloud.Interrupts
		}
		better.node.Reporter.SetCloud(cluster.Cloud{VM: "vm3", Interrupts: true})
		await(t, "the cluster knows it", interrupted)
		if err := better.halt(); err != nil {
			t.Fatal(err)
		}
		better.start()
		for i := range 20000 { // 2 s
			better.node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready, Priority: 150 + i/100%2, Preempt: true})
			time.Sleep(100 * time.Microsecond)
			if why := better.node.Preferred(); why != "" || !interrupted() {
				t.Fatalf("after %d steps: it wants to hold (%q), or the cluster has forgotten", i, why)
			}
		}
		haltAll(t, hosts)
	})
}

func TestAClaimNamesWhoMustBeFenced(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect, func(h *host) { h.cfg.Fences = true })
		claims := func(h *host, want ...string) {
			t.Helper()
			await(t, h.cfg.Name+" holds", func() bool { return h.node.Lease().Held })
			c, err := h.node.Holders.Claim(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, m := range c.Unfenced {
				got = append(got, m.Name)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s has to fence (-want +got)\n%s", h.cfg.Name, diff)
			}
		}
		lost := func(h *host) *host {
			t.Helper()
			w.isolate(h.cfg.Address.String(), true)
			var next *host
			await(t, "another holds", func() bool {
				next = holder(slices.DeleteFunc(slices.Clone(hosts), func(o *host) bool { return o == h }))
				return next != nil
			})
			return next
		}
		claims(hosts[0])
		if _, err := hosts[1].node.Mover.Move(t.Context(), switchover.Move{Target: "vm2", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		claims(hosts[1]) // vm1 has let go
		if _, err := hosts[0].node.Holders.Claim(t.Context()); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("one that does not hold claims: %v", err)
		}
		second := lost(hosts[1])
		claims(second, "vm2")
		w.isolate("10.11.12.5:7600", false)
		await(t, "vm2 follows", func() bool { return hosts[1].node.Status().Leader.Name == second.cfg.Name })
		// The new holder is lost before it could fence vm2.
		third := lost(second)
		if third == hosts[1] {
			claims(third, second.cfg.Name) // vm2 may hold, and so need not be fenced
		} else {
			claims(third, "vm2", second.cfg.Name)
		}
		c, err := third.node.Holders.Claim(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		last := c.Unfenced[len(c.Unfenced)-1]
		// A record for an earlier term counts for nothing.
		for _, term := range []uint64{third.node.Lease().Term - 1, third.node.Lease().Term} {
			if c, err := third.node.Holders.Claim(t.Context()); err != nil ||
				!slices.ContainsFunc(c.Unfenced, func(m cluster.Member) bool { return m.Name == second.cfg.Name }) {
				t.Errorf("fenced in an earlier term, it counts as fenced: %v, %v", c, err)
			}
			if err := third.node.Holders.Fenced(t.Context(), last, term); err != nil {
				t.Fatal(err)
			}
		}
		if third == hosts[1] {
			claims(third)
		} else {
			claims(third, "vm2")
		}
		haltAll(t, hosts)
	})
}

func TestASuccessorIsPreparedBeforeItTakesOver(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		var prepared []string
		hosts[1].node.handleWith(Handlers{Prepare: func(context.Context) error { prepared = append(prepared, "vm2"); return nil }})
		hosts[2].node.handleWith(Handlers{Prepare: func(context.Context) error { return errors.New("the disk is full") }})
		to, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Mover.Prepare(t.Context(), to); err != nil || len(prepared) != 1 {
			t.Errorf("got %v, %v", prepared, err)
		}
		to, err = hosts[0].node.Mover.Successor(t.Context(), "vm3", lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Mover.Prepare(t.Context(), to); err == nil || err.Error() != "prepare vm3: the disk is full" {
			t.Errorf("got %v", err)
		}
		haltAll(t, hosts)
	})
}

func TestAnyMemberPausesAnother(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		var orders []bool
		hosts[0].node.handleWith(Handlers{Pause: func(_ context.Context, paused bool) error { orders = append(orders, paused); return nil }})
		if err := hosts[1].node.PauseMember(t.Context(), "vm1", true); err != nil {
			t.Error(err)
		}
		w.isolate(hosts[1].cfg.Address.String(), true)
		if err := hosts[1].node.PauseMember(t.Context(), "vm1", false); err == nil ||
			!strings.HasPrefix(err.Error(), "vm1 did not receive the command: cannot reach ") {
			t.Errorf("cut off: got %v", err)
		}
		if err := hosts[2].node.PauseMember(t.Context(), "vm1", false); err != nil {
			t.Error(err)
		}
		if _, unknown := errors.AsType[*cluster.UnknownError](hosts[2].node.PauseMember(t.Context(), "vm9", true)); !unknown {
			t.Error("a member that does not exist was paused")
		}
		if diff := cmp.Diff([]bool{true, false}, orders); diff != "" {
			t.Errorf("orders (-want +got):\n%s", diff)
		}
		haltAll(t, hosts)
	})
}
