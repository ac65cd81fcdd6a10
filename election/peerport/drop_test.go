package peerport

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// No connection could be opened or closed while the test of a peer waited for another lock.
func TestDropTestsAPeerWithoutLockingThePort(t *testing.T) {
	here, there := net.Pipe()
	defer there.Close()
	p := &Port{open: map[net.Conn]trust.Peer{here: {ID: "a"}}}
	p.Drop(func(trust.Peer) bool {
		if !p.mu.TryLock() {
			t.Error("the port is locked")
			return false
		}
		defer p.mu.Unlock()
		return len(p.open) == 0
	})
	_ = there.SetDeadline(time.Now().Add(time.Second)) // fails if the pipe is closed
	if _, err := there.Write([]byte{0}); !errors.Is(err, io.ErrClosedPipe) || len(p.open) > 0 {
		t.Error("the connection is still open")
	}
}
