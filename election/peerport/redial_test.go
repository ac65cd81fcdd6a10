package peerport

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// outageUntil returns a dial whose SYN is lost before end, and counts the SYNs.
func outageUntil(end time.Time, syns *atomic.Int32) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		if syns.Add(1); time.Now().Before(end) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		conn, _ := net.Pipe()
		return conn, nil
	}
}

func TestRedialerConnectsAllDialsSoonAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, dials = time.Second, 30
		var r redialer
		var syns atomic.Int32
		var running sync.WaitGroup
		end := time.Now().Add(205 * time.Millisecond)
		for range dials {
			running.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), timeout/4)
				defer cancel()
				if _, err := r.dial(ctx, timeout, outageUntil(end, &syns)); err != nil || time.Since(end) > timeout/redialsPerTimeout {
					t.Errorf("%v after the outage: %v", time.Since(end), err)
				}
			})
		}
		if running.Wait(); syns.Load() > 4*dials {
			t.Errorf("%d dials have sent %d SYNs", dials, syns.Load())
		}
	})
}

func TestRedialerLeavesADeadMemberAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r redialer
		var syns atomic.Int32
		for range 4 {
			syns.Store(0)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/4)
			if _, err := r.dial(ctx, time.Second, outageUntil(time.Now().Add(time.Hour), &syns)); err == nil {
				t.Error("connected")
			}
			cancel()
		}
		if syns.Load() != 1 {
			t.Errorf("the last dial has sent %d SYNs", syns.Load())
		}
	})
}
