package election

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/dirtylog"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/test/tier"
)

// withCutLink calls f once the second of n hosts has lost its link to the first, which leads.
func withCutLink(t *testing.T, n int, f func(*testing.T, []*host)) {
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, n, defaultDetect)
		defer haltAll(t, hosts)
		time.Sleep(10 * time.Second)
		w.part(hosts[0].cfg.Address.String(), hosts[1].cfg.Address.String(), true)
		time.Sleep(2 * time.Second)
		f(t, hosts)
	})
}

func TestDetourCarriesRecordsAndClaims(t *testing.T) {
	withCutLink(t, 3, func(t *testing.T, hosts []*host) {
		far, addresses := hosts[1], []string{"192.0.2.1"}
		if got := far.markDirty(1, "disk"); !slices.Equal(got.Runs[0].Items, []string{"disk"}) {
			t.Errorf("the log has %+v", got)
		}
		far.node.Claims.Claim("db", addresses)
		if err := far.node.Claims.AwaitGrant(t.Context(), "db", addresses); err != nil {
			t.Error(err)
		}
	})
}

// A host that is being fenced may not fence, so the leader must know who asks.
func TestDetourKeepsTheCallerOfAReservation(t *testing.T) {
	withCutLink(t, 5, func(t *testing.T, hosts []*host) {
		reserve := func(by, of *host) bool {
			t.Helper()
			x := dirtylog.Reservation{Host: string(of.node.group.Self), Group: "db", During: time.Minute}
			granted, err := dirtylog.ReserveCall.CallLeader(t.Context(), by.node.peers, x)
			if err != nil {
				t.Fatal(err)
			}
			return granted
		}
		if far := hosts[1]; !reserve(far, hosts[4]) || !reserve(hosts[0], far) || reserve(far, hosts[4]) {
			t.Error("vm2 must get a reservation only until there is one against it")
		}
	})
}

func TestDetourLeadsOnlyToTheLeader(t *testing.T) {
	withCutLink(t, 4, func(t *testing.T, hosts []*host) {
		c := hosts[1].node.peers.AsMember()
		c.Via = hosts[2].cfg.Address.String()
		for i, want := range map[int]error{0: nil, 3: rpc.ErrNoDetour} {
			conn, err := c.Dial(t.Context(), hosts[i].cfg.Address.String())
			if !errors.Is(err, want) {
				t.Errorf("to vm%d: got %v, want %v", i+1, err, want)
			} else if err == nil {
				conn.Close()
			}
		}
	})
}

// The third host cannot connect the second.
func TestGroupLeaderWithoutADetourMakesWayUntilItReachesTheClustersLeader(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var refuses atomic.Bool
		_, members := form(t, 3, defaultDetect, func(h *host) {
			dial := h.cfg.Dial
			h.cfg.Groups, h.cfg.Fences = []string{"web"}, true
			h.cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				if refuses.Load() && h.cfg.Name == "vm3" && address == "10.11.12.4:7600" {
					return nil, errors.New("connection refused")
				}
				return dial(ctx, address)
			}
		})
		hosts := []*inGroups{takePart(members[0]), takePart(members[1]), takePart(members[2])}
		defer func() {
			for _, h := range hosts {
				h.stopAll()
			}
		}()
		time.Sleep(10 * time.Second)
		leader, far, third := hosts[0], hosts[1], hosts[2]
		if from := awaitHolderOf(t, "web", hosts); from != far {
			moveGroup(t, from, far)
		}
		n := far.in("web")
		n.handleWith(Handlers{Holding: func() cluster.Holding { return cluster.Holding{CutOff: true} }})
		refuses.Store(true)
		far.net.part(leader.cfg.Address.String(), far.cfg.Address.String(), true)
		await(t, "vm3 holds", func() bool { return third.holds("web") })
		log, _ := n.Dirty()
		if _, err := log.Write(t.Context(), nil); !errors.Is(err, rpc.ErrCutOff) || n.Reporter.Reported().Able {
			t.Errorf("vm2 gets %v, and reports %+v", err, n.Reporter.Reported())
		}
		refuses.Store(false)
		await(t, "vm2 is eligible", func() bool { return n.Reporter.Reported().Able })
	})
}
