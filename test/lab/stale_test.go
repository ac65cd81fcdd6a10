//go:build integration

package lab

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

// The lab's prober tries the VIP at every host all the time, and is no stale neighbour.
func TestOnlyANeighbourThatMissesAMoveIsNamed(t *testing.T) {
	t.Parallel()
	s := newPairSite(t, pair.Confirm)
	holder, standby := s.ready()
	router := s.Hosts[2]
	s.must(router.IP("route add "+s.Floating.String()+" dev eth0", "neigh replace "+s.Floating.String()+" lladdr "+hexMAC(holder.MAC())+" dev eth0"))
	var conn net.Conn
	s.must(router.Within(func() (err error) {
		conn, err = new(net.Dialer).DialContext(t.Context(), "udp", s.Floating.String()+":9")
		return err
	}))
	defer conn.Close()
	var sending sync.WaitGroup
	defer sending.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	sending.Go(func() {
		for ; ctx.Err() == nil; Pause(ctx, 200*time.Millisecond) {
			_, _ = conn.Write([]byte("x")) // the holder refuses it
		}
	})

	s.types(t, holder, 0, "transfer", standby.Name)
	named := func(status control.Status) []control.Diagnostic {
		return slices.DeleteFunc(status.Diagnostics, func(d control.Diagnostic) bool { return d.Code != "neighbour_stale" })
	}
	var found []control.Diagnostic
	s.await(holder, "names a neighbour", func(status control.Status) bool {
		found = named(status)
		return len(found) > 0
	})
	if len(found) != 1 || !strings.Contains(found[0].Subject, hexMAC(router.MAC())) {
		t.Errorf("got %+v, want only %s", found, router)
	}
	s.types(t, standby, 0, "transfer", holder.Name)
	s.await(holder, "names nobody as the holder", func(status control.Status) bool { return len(named(status)) == 0 })
}
