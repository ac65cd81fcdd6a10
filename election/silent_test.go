package election

import (
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/group/grouptest"
	"github.com/vipd/vipd/test/tier"
)

func TestAHostThatWasStoppedInOrderDoesNotPassForLost(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		said := func(name string) cluster.MemberStatus {
			for _, m := range hosts[1].node.StatusOfAll(t.Context()).Members {
				if m.Name == name {
					return m
				}
			}
			return cluster.MemberStatus{}
		}
		vm3 := hosts[2]
		vm3.stop()
		if err := <-vm3.done; err != nil {
			t.Fatal(err)
		}
		vm3.node.Part(t.Context())
		if err := vm3.node.Close(); err != nil {
			t.Fatal(err)
		}
		await(t, "vm2 says so", func() bool { m := said("vm3"); return m.Stopped && m.Why == "vipd was stopped there" })
		vm3.start()
		await(t, "it is back", func() bool { m := said("vm3"); return !m.Stopped && m.Healthy && strings.HasPrefix(m.Why, "ready") })
		if err := vm3.halt(); err != nil { // like a crash
			t.Fatal(err)
		}
		await(t, "it is lost", func() bool { return strings.HasPrefix(said("vm3").Why, "unreachable") })
		haltAll(t, hosts[:2])
	})
}

// The leader can't reach a host that joins, for example because a port is closed. That host has
// been silent since it was made a member, not since the leader began to lead.
func TestANewMemberIsNotSilentForLongerThanItIsOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, defaultDetect)
		time.Sleep(2 * time.Minute)
		m := cluster.Member{ID: "x", Name: "vm2", Address: "10.11.12.5:7600", Version: "test", Groups: []string{}}
		asked := grouptest.CalledBy(t.Context(), m.ID)
		if _, err := hosts[0].node.host.roster.Admit(asked, m); err == nil {
			t.Fatal("it has caught up, and is not there")
		}
		members := hosts[0].node.Status().Members
		if len(members) != 2 || members[1].Contact <= defaultDetect || members[1].Contact > group.CommitTimeout+2*time.Second {
			t.Errorf("members %+v", members)
		}
		haltAll(t, hosts)
	})
}

func TestTwoHostsWithTheOnlyVotesAreWorthAWordOnceTheyHaveThemForLong(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := newNetwork()
		core, lines := observer.New(zap.WarnLevel)
		warned := func() int { return lines.FilterMessageSnippet("two hosts have the only votes").Len() }
		hosts := []*host{newHost(t, w, 1, defaultDetect), newHost(t, w, 2, defaultDetect), newHost(t, w, 3, defaultDetect)}
		hosts[0].cfg.Log = zap.New(core)
		for _, h := range hosts {
			h.start()
		}
		if _, err := hosts[0].node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, h := range hosts[1:] {
			if _, err := h.join(hosts[0]); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second) // an operator types the next command
		}
		if warned() != 0 {
			t.Error("warned while the cluster was formed")
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Fatal(err)
		}
		await(t, "two voters", func() bool { return len(hosts[0].node.group.View.Voters()) == 2 })
		time.Sleep(2 * group.PairWarningDelay)
		if warned() != 1 {
			t.Errorf("warned %d times of two voters that stay", warned())
		}
		_ = hosts[2].halt() // vm3 has left
		haltAll(t, hosts[:2])
	})
}

// A member that is cut off only from the leader counts as unreachable, but the other members reach it.
func TestQueryGoesOnOnceAnAbsentMemberHasAcceptedIt(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		leader, absent, querier := hosts[0], hosts[1], hosts[2]
		id := string(absent.node.group.Self)
		w.part(leader.cfg.Address.String(), absent.cfg.Address.String(), true)
		time.Sleep(10 * defaultDetect)
		if !querier.node.isAbsent(t.Context(), id) {
			t.Fatal("the member does not count as unreachable")
		}
		for _, connection := range []string{"new", "shared"} {
			ctx, cancel := querier.node.UnlessAbsent(t.Context(), id)
			_, err := querier.node.EventsOf(ctx, id, time.Now(), time.Now())
			time.Sleep(4 * signOfLife)
			if err != nil || ctx.Err() != nil {
				t.Errorf("over a %s connection, the query returns %v and its context %v", connection, err, ctx.Err())
			}
			cancel()
		}
		w.part(leader.cfg.Address.String(), absent.cfg.Address.String(), false)
		haltAll(t, hosts)
	})
}
