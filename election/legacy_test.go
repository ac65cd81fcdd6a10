package election

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
)

// restartAsFirstRelease restarts the host so that it answers its peers as release 0.1.0 does: it knows
// only the calls of that release, and its answer to /ready is empty.
func (h *host) restartAsFirstRelease() {
	h.t.Helper()
	if err := h.halt(); err != nil {
		h.t.Fatal(err)
	}
	h.cfg.Listener, h.cfg.Disk = h.net.listen(h.cfg.Address.String()), h.disk()
	n, err := Open(h.cfg)
	if err != nil {
		h.t.Fatal(err)
	}
	mux, all := http.NewServeMux(), n.routes().Certified
	for _, path := range []string{
		"/cluster", "/join", "/remove", "/leave", "/handover", "/prepare", "/freeze", "/thaw", "/report", "/contacts", "/removed", "/token", "/revoke", "/rotate",
	} {
		mux.Handle(path, all)
	}
	rpc.Handle(mux, "/ready", func(context.Context, rpc.None) (rpc.None, error) { return rpc.None{}, n.group.Protocol.MayObey() })
	n.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
	ctx, cancel := context.WithCancel(context.Background())
	var g errgroup.Group
	g.Go(func() error { return n.group.Protocol.Run(ctx, n.group.Raft, n.group.Log) })
	g.Go(func() error { return rpc.Serve(ctx, n.peers.Port.Members(), mux) })
	for _, loop := range []func(context.Context){n.watchLease, n.Reporter.ReportLoop, n.group.Watch, n.keepConnected} {
		g.Go(func() error { loop(ctx); return nil })
	}
	n.background.Go(n.host.serveBeats)
	h.node, h.stop, h.done = n, cancel, make(chan error, 1)
	go func() { h.done <- g.Wait() }()
}

// formAroundFirstRelease returns three hosts. The first has handed over to the second, which runs the first
// release.
func formAroundFirstRelease(t *testing.T) []*host {
	t.Helper()
	_, hosts := form(t, 3, time.Second)
	hosts[1].restartAsFirstRelease()
	time.Sleep(3 * time.Second)
	if _, err := hosts[0].node.Mover.Move(t.Context(), switchover.Move{Target: "vm2"}); err != nil {
		haltAll(t, hosts)
		t.Fatalf("switchover to the first release: %v", err)
	}
	await(t, "vm2 holds", func() bool { return hosts[1].node.Lease().Held })
	time.Sleep(2 * time.Second)
	return hosts
}

func TestAFollowerKnowsAHolderOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formAroundFirstRelease(t)
		defer haltAll(t, hosts)
		s := hosts[2].node.StatusOfAll(t.Context())
		if m, held := s.Holder(); !held || m.Name != "vm2" || s.Reachable != 3 {
			t.Errorf("holder %q (%t) and %d reachable voters, want vm2 and 3", m.Name, held, s.Reachable)
		}
	})
}

func TestAFollowerReportsToALeaderOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formAroundFirstRelease(t)
		defer haltAll(t, hosts)
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		hosts[2].cfg.Version = "upgraded"
		hosts[2].start()
		await(t, "the leader knows the new version", func() bool {
			m, _ := hosts[1].node.group.Machine.State().Member(string(hosts[2].node.group.Self))
			return m.Version == "upgraded"
		})
	})
}

func TestAHostThatStopsDoesNotWaitForALeaderOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formAroundFirstRelease(t)
		defer haltAll(t, hosts)
		term := hosts[0].node.Lease().Term
		hosts[0].node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: term, Started: true})
		hosts[0].node.Tenures.SetTenure(cluster.Tenure{})
		began := time.Now()
		if hosts[0].node.Part(t.Context()); time.Since(began) >= group.BriefTimeout {
			t.Errorf("Part waited %s, until its timeout", time.Since(began))
		}
	})
}

func TestOnlyTheLeaderAnswersForContacts(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, time.Second)
		defer haltAll(t, hosts)
		var contacts map[string]time.Duration
		ask := func(h *host) error {
			return hosts[2].node.peers.AsMember().Call(t.Context(), h.cfg.Address.String(), rpc.Route{Path: "/contacts"}, struct{}{}, &contacts)
		}
		if err := ask(hosts[0]); err != nil || len(contacts) != 3 {
			t.Errorf("the leader answers %v, %v; want three contacts", contacts, err)
		}
		if err := ask(hosts[1]); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("a follower answers %v, want %v", err, cluster.ErrNoLeader)
		}
	})
}
