package election

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hint"
)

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
		awaitNoConnections()
		if got := advice(); !strings.Contains(got, "overloaded") {
			t.Errorf("beside a slow host: %q", got)
		}
		if _, err := rpc.ClusterCall.Call(t.Context(), hosts[0].node.peers, address, rpc.None{}); err != nil {
			t.Error(err)
		}
		w.isolate(address, true)
		for _, connection := range []string{"the last call's", "a new"} {
			if got := advice(); !strings.Contains(got, "is the port open") {
				t.Errorf("beside a silent host, with %s connection: %q", connection, got)
			}
		}
		haltAll(t, hosts)
	})
}
