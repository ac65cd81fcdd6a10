package peerport

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// stalled is a wire whose handshakes never end.
type stalled struct{ trust.Wire }

func (stalled) Client(ctx context.Context, _ net.Conn, _ string, _ trust.Keys) (net.Conn, trust.Peer, error) {
	<-ctx.Done()
	return nil, trust.Peer{}, ctx.Err()
}

// A member admits a limited number of connections that have not completed their handshakes. It would close those whose
// turn is next.
func TestRaftConnectionIsNotOpenedBeforeItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var opened atomic.Int32
		p := New(Config{
			Listener: newQueue(nil), Wire: stalled{}, Keys: func() trust.Keys { return trust.Keys{} },
			Dial: func(context.Context, string) (net.Conn, error) {
				opened.Add(1)
				conn, _ := net.Pipe()
				return conn, nil
			},
		})
		defer p.Close()
		var groups sync.WaitGroup
		for i := range 32 {
			groups.Go(func() {
				if _, err := p.Lane(fmt.Sprint("g", i), nil).Raft().Dial("10.11.12.5:7600", time.Second); err == nil {
					t.Error("a dial has succeeded")
				}
			})
			time.Sleep(time.Millisecond) // so that the first give up before the last
		}
		if groups.Wait(); opened.Load() != maxHandshakes {
			t.Errorf("%d connections were opened", opened.Load())
		}
	})
}
