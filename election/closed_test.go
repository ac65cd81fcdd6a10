package election

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
)

func TestAJoinerThatCanNotReachTheLeaderIsToldSo(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		joiner := newHost(t, w, 3, defaultDetect)
		joiner.start()
		w.part(joiner.cfg.Address.String(), hosts[0].cfg.Address.String(), true)
		_, err := joiner.join(hosts[1])
		got := hint.Text(err)
		if !strings.Contains(got, "the leader does not answer this host: cannot reach 10.11.12.4:7600") ||
			!strings.Contains(got, "all hosts must reach each other on the port") {
			t.Errorf("got %s", got)
		}
		w.part(joiner.cfg.Address.String(), hosts[0].cfg.Address.String(), false) // as the hint says
		if _, err := joiner.join(hosts[1]); err != nil {
			t.Error(err)
		}
		haltAll(t, append(hosts, joiner))
	})
}

func TestAJoinerThatTheLeaderCanNotReachIsToldSo(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := newNetwork()
		leader, joiner := newHost(t, w, 1, defaultDetect), newHost(t, w, 2, defaultDetect)
		var open atomic.Bool
		dial := leader.cfg.Dial
		leader.cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			if to == joiner.cfg.Address.String() && !open.Load() {
				return nil, errors.New("connection refused")
			}
			return dial(ctx, to)
		}
		leader.start()
		joiner.start()
		if _, err := leader.node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		// The joiner is no member yet, and must not count as silent for this time.
		time.Sleep(5 * time.Minute)
		_, err := joiner.join(leader)
		if got := hint.Text(err); !strings.Contains(got, "the leader, vm1, can't reach vm2 at 10.11.12.5:7600 (hint: let all members connect to the port") {
			t.Errorf("got %s", got)
		}
		if m := leader.node.Status().Members[1]; m.Contact > time.Minute {
			t.Errorf("%s counts as silent for %s", m.Name, m.Contact)
		}
		open.Store(true) // as the hint says
		await(t, "it has its vote by itself", func() bool { return len(joiner.node.group.View.Voters()) == 2 })
		haltAll(t, []*host{leader, joiner})
	})
}

func TestAMemberThatWasRemovedWhileItWasOffSaysSo(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		off := hosts[2]
		if err := off.halt(); err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Fatal(err)
		}
		off.start()
		await(t, "it says so", func() bool { return strings.Contains(off.troubles(), "this host was removed from") })
		for range 60 {
			time.Sleep(time.Second)
			if got := off.troubles(); !strings.Contains(got, "this host was removed from") {
				t.Fatalf("it does not say so any more: %q", got)
			}
		}
		_, _, err := off.node.PKI.CreateToken(t.Context(), cluster.Use{TTL: time.Hour, Uses: 1})
		for _, err := range []error{err, off.node.Status().NoLeader(), off.node.Orders.Freeze(t.Context())} {
			wants(t, err, "this host was removed from its cluster", "`vipd leave`")
		}
		haltAll(t, hosts)
	})
}

func TestWhoLeavesIsNotWarnedOfItsRemoval(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		core, lines := observer.New(zap.InfoLevel)
		_, hosts := form(t, 3, defaultDetect)
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		hosts[2].cfg.Log = zap.New(core)
		hosts[2].start()
		await(t, "it knows the leader", func() bool { return hosts[2].node.Status().Leader.ID != "" })
		hosts[2].leaves()
		if warnings := lines.FilterLevelExact(zap.WarnLevel).All(); len(warnings) > 0 {
			t.Errorf("logged: %v", warnings)
		}
		haltAll(t, hosts)
	})
}
