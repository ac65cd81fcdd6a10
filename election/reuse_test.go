package election

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/rpc"
	"github.com/vipd/vipd/hint"
)

// askLeader makes a repeatable call from one host to another, and reports whether that has dialled.
func askLeader(ctx context.Context, from, to *host) (dialled bool, err error) {
	var dials atomic.Int32
	counting := context.WithValue(ctx, dialsKey{}, &dials)
	_, err = rpc.LeadCall.Call(counting, from.node.peers, to.cfg.Address.String(), rpc.None{})
	return dials.Load() > 0, err
}

type dialsKey struct{}

// countingDials counts the dials of [askLeader]. Increasing boots breaks all earlier connections without a notice.
func countingDials(boots *atomic.Int32) func(*host) {
	return func(h *host) {
		dial := h.cfg.Dial
		h.cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			dials, counted := ctx.Value(dialsKey{}).(*atomic.Int32)
			if err != nil || !counted {
				return conn, err
			}
			dials.Add(1)
			return &resetConn{Conn: conn, boots: boots, opened: boots.Load()}, nil
		}
	}
}

// resetConn ends at the first write after its peer has rebooted.
type resetConn struct {
	net.Conn
	boots  *atomic.Int32
	opened int32
}

func (c *resetConn) Write(b []byte) (int, error) {
	if c.boots.Load() == c.opened {
		return c.Conn.Write(b)
	}
	return len(b), c.Close()
}

func TestRepeatableCallsShareAConnectionWhileItWorks(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var boots atomic.Int32
		_, hosts := form(t, 3, defaultDetect, countingDials(&boots))
		expect := func(when string, wantsDial bool) {
			t.Helper()
			if dialled, err := askLeader(t.Context(), hosts[1], hosts[0]); err != nil || dialled != wantsDial {
				t.Errorf("%s: dialled %t, error %v", when, dialled, err)
			}
		}
		time.Sleep(time.Minute)
		expect("at first", true)
		expect("just afterwards", false)
		boots.Add(1)
		expect("after a reset", true)
		time.Sleep(time.Minute)
		expect("after a pause", true)
		haltAll(t, hosts)
	})
}

func TestKeptConnectionDoesNotAdmitARemovedMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect, countingDials(new(atomic.Int32)))
		time.Sleep(time.Minute)
		if _, err := askLeader(t.Context(), hosts[3], hosts[0]); err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Remove(t.Context(), hosts[3].cfg.Name); err != nil {
			t.Fatal(err)
		}
		if _, err := askLeader(t.Context(), hosts[3], hosts[0]); !errors.Is(err, cluster.ErrRemoved) {
			t.Errorf("got %v", err)
		}
		haltAll(t, hosts)
	})
}

func TestTimeoutBlamesThePortOnlyWithoutAConnection(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		address := hosts[1].cfg.Address.String()
		hosts[1].node.handleWith(Handlers{Inherit: func([]cluster.Connection) { time.Sleep(2 * time.Second) }})
		advice := func() string {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return hint.Of(hosts[0].node.Mover.Bequeath(ctx, cluster.Member{Address: address}, make([]cluster.Connection, 1)))
		}
		if got := advice(); !strings.Contains(got, "overloaded") {
			t.Errorf("beside a slow host: %q", got)
		}
		w.isolate(address, true)
		if got := advice(); !strings.Contains(got, "is the port open") {
			t.Errorf("beside a silent host: %q", got)
		}
		haltAll(t, hosts)
	})
}
