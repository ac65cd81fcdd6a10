package election

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// rebootedConn is a connection whose peer may reboot. It then looks open until the next write,
// which the peer's new kernel answers with a reset.
type rebootedConn struct {
	net.Conn
	boots   *atomic.Int32
	opened  int32
	written atomic.Bool
}

func (c *rebootedConn) Write(b []byte) (int, error) {
	if c.boots.Load() == c.opened {
		return c.Conn.Write(b)
	}
	c.written.Store(true)
	return len(b), nil
}

func (c *rebootedConn) Read(b []byte) (int, error) {
	if c.written.Load() {
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	}
	return c.Conn.Read(b)
}

// failover isolates the first host, and returns its successor and how long that took.
func failover(t *testing.T, w *network, hosts []*host) (*host, time.Duration) {
	t.Helper()
	w.isolate(hosts[0].cfg.Address.String(), true)
	began := time.Now()
	await(t, "another holder", func() bool { return holder(hosts[1:]) != nil })
	return holder(hosts[1:]), time.Since(began)
}

func TestFailoverEndsBeforeDetectOnAFastNetwork(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		time.Sleep(20 * time.Second) // until all members have connected to each other
		w.isolate(hosts[0].cfg.Address.String(), true)
		time.Sleep(defaultDetect / 2)
		heard, _ := hosts[1].node.group.Protocol.LastHeard()
		await(t, "another holder", func() bool { return holder(hosts[1:]) != nil })
		silence := holder(hosts[1:]).node.group.Protocol.LedSince().Sub(heard)
		if silence < defaultDetect*95/100 || silence >= defaultDetect {
			t.Errorf("the successor leads %s after the last heartbeat", silence)
		}
		time.Sleep(time.Second)
		if c := holder(hosts[1:]).node.Status().History.Last(); c.ReasonCode != diag.ReasonHolderUnreachable {
			t.Errorf("the history gives the reason %q", c.Reason)
		}
		haltAll(t, hosts)
	})
}

func TestStaleConnectionsDoNotDelayAFailover(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var boots atomic.Int32
		w, hosts := form(t, 3, defaultDetect, func(h *host) {
			dial := h.cfg.Dial
			h.cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := dial(ctx, address)
				if err != nil {
					return nil, err
				}
				return &rebootedConn{Conn: conn, boots: &boots, opened: boots.Load()}, nil
			}
		})
		time.Sleep(20 * time.Second) // until all members have connected to each other
		boots.Add(1)
		if _, took := failover(t, w, hosts); took > defaultDetect*11/10 {
			t.Errorf("the failover took %s", took)
		}
		haltAll(t, hosts)
	})
}

// failingDials makes the dials of all hosts fail until an instant. Before that is set, the standbys cannot connect to each
// other, so a failover has to dial.
func failingDials(until *atomic.Int64) func(*host) {
	var first *host
	return func(h *host) {
		if first == nil {
			first = h
		}
		leader := first.cfg.Address
		dial := h.cfg.Dial
		h.cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if time.Now().UnixNano() < until.Load() || until.Load() == 0 && h.cfg.Address != leader && address != leader.String() {
				return nil, errors.New("no route to host")
			}
			return dial(ctx, address)
		}
	}
}

func TestAFailedDialDoesNotCostAnElectionTimeout(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var until atomic.Int64
		w, hosts := form(t, 3, defaultDetect, failingDials(&until))
		until.Store(time.Now().Add(defaultDetect * 11 / 10).UnixNano())
		if _, took := failover(t, w, hosts); took > defaultDetect*14/10 {
			t.Errorf("the failover took %s", took)
		}
		haltAll(t, hosts)
	})
}

func TestOnlyASlowFailoverLogsItsSlowStage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		unreachable, binding time.Duration
		want                 string
	}{{0, 0, ""}, {2 * defaultDetect, 0, "pre_vote"}, {0, defaultDetect, "activation"}} {
		bubble(t, func(t *testing.T) {
			var until atomic.Int64
			core, logs := observer.New(zap.WarnLevel)
			w, hosts := form(t, 3, defaultDetect, failingDials(&until), func(h *host) { h.cfg.Log = zap.New(core) })
			until.Store(time.Now().Add(c.unreachable).UnixNano())
			next, _ := failover(t, w, hosts)
			time.Sleep(c.binding)
			next.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: next.node.Lease().Term})
			got := ""
			for _, entry := range logs.FilterMessage("slow failover").All() {
				stage, _ := entry.ContextMap()["slow_stage"].(string)
				got += stage
			}
			if got != c.want {
				t.Errorf("the slow stage is %q, want %q", got, c.want)
			}
			haltAll(t, hosts)
		})
	}
}
