package election

import (
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/test/tier"
)

// awaitNoConnections waits until the calls that follow a join have ended and their connections have closed. The next
// call then dials.
func awaitNoConnections() { time.Sleep(10 * time.Second) }

// A command can open a connection for each group. So a few commands on a host with many groups exceed the rate that the
// leader allows an address, which must not cut that host off.
func TestAMemberMayCallTheLeaderHundredsOfTimesInASecond(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const calls = 1000
		_, hosts := form(t, 3, defaultDetect)
		query := func() rpc.LeadQuery { return rpc.LeadQuery{} }
		began := time.Now()
		for i := range calls {
			if _, err := rpc.LeadCall.CallFresh(t.Context(), hosts[1].node.peers, hosts[0].cfg.Address.String(), query); err != nil {
				t.Errorf("call %d, after %v: %v", i, time.Since(began), err)
				break
			}
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("%d calls took %v, which is too slow to reach the limit", calls, took)
		}
		haltAll(t, hosts)
	})
}

// A handshake for each call would starve the heartbeats of a slow host. But only a handshake checks a certificate.
func TestCallsShareAConnectionForAFewSeconds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		awaitNoConnections()
		for _, c := range []struct {
			calls, connections int
			pause              time.Duration
		}{
			{calls: 20, connections: 1, pause: 10 * time.Millisecond},
			{calls: 18, connections: 3, pause: 1100 * time.Millisecond},
			{calls: 3, connections: 3, pause: 2 * time.Second},
		} {
			time.Sleep(2 * time.Second)
			connections := 0
			counting := rpc.WhenConnected(t.Context(), func() { connections++ })
			for range c.calls {
				if _, err := rpc.ClusterCall.Call(counting, hosts[1].node.peers, hosts[2].cfg.Address.String(), rpc.None{}); err != nil {
					t.Error(err)
				}
				time.Sleep(c.pause)
			}
			if connections != c.connections {
				t.Errorf("%d calls, %v apart, have opened %d connections, want %d", c.calls, c.pause, connections, c.connections)
			}
		}
		haltAll(t, hosts)
	})
}

func TestAnOpenConnectionTellsAHostOfItsRemoval(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect)
		awaitNoConnections()
		member := hosts[3].node.peers.AsMember()
		call := func() error {
			_, err := rpc.LeadCall.CallAs(t.Context(), member, hosts[0].cfg.Address.String(), rpc.LeadQuery{})
			return err
		}
		if err := errors.Join(call(), hosts[0].node.Joiner.Remove(t.Context(), "vm4")); err != nil {
			t.Error(err)
		}
		if err := call(); !errors.Is(err, cluster.ErrRemoved) {
			t.Errorf("got %v, want %v", err, cluster.ErrRemoved)
		}
		haltAll(t, hosts)
	})
}
