package election

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// bufferedPipe is like [net.Pipe], except that a write does not wait for a reader, as with a socket. Otherwise two ends
// that write at the same time block each other. If one of them holds a mutex, as net/http does while it closes a TLS
// connection, virtual time stands still and no deadline ends that.
func bufferedPipe() (here, there net.Conn) {
	shared := new(pipe)
	a := &pipeEnd{pipe: shared}
	b := &pipeEnd{pipe: shared, other: a}
	a.other = b
	return a, b
}

// pipe is what both ends share. mu guards their fields.
type pipe struct {
	mu      sync.Mutex
	changed wait.Broadcast
}

func (p *pipe) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.changed.Send()
}

type pipeEnd struct {
	*pipe
	other    *pipeEnd
	received bytes.Buffer
	closed   bool
	deadline time.Time // of a read
}

func (e *pipeEnd) Read(b []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for {
		var expired <-chan time.Time
		switch {
		case e.closed:
			return 0, io.ErrClosedPipe
		case !e.deadline.IsZero() && !time.Now().Before(e.deadline):
			return 0, os.ErrDeadlineExceeded
		case e.received.Len() > 0:
			return e.received.Read(b)
		case e.other.closed:
			return 0, io.EOF
		case !e.deadline.IsZero():
			expired = time.After(time.Until(e.deadline))
		}
		changed := e.changed.Next()
		e.mu.Unlock()
		select {
		case <-changed:
		case <-expired:
		}
		e.mu.Lock()
	}
}

func (e *pipeEnd) Write(b []byte) (n int, err error) {
	e.change(func() {
		if e.closed || e.other.closed {
			err = io.ErrClosedPipe
			return
		}
		n, err = e.other.received.Write(b)
	})
	return n, err
}

func (e *pipeEnd) Close() error {
	e.change(func() { e.closed = true })
	return nil
}

func (e *pipeEnd) SetReadDeadline(t time.Time) error {
	e.change(func() { e.deadline = t })
	return nil
}

func (e *pipeEnd) SetDeadline(t time.Time) error    { return e.SetReadDeadline(t) }
func (e *pipeEnd) SetWriteDeadline(time.Time) error { return nil }
func (e *pipeEnd) LocalAddr() net.Addr              { return pipeAddr("pipe") }
func (e *pipeEnd) RemoteAddr() net.Addr             { return pipeAddr("pipe") }

func TestBothEndsOfATestConnectionCanWriteFirst(t *testing.T) {
	bubble(t, func(t *testing.T) {
		here, there := bufferedPipe()
		defer here.Close()
		defer there.Close()
		for _, end := range []net.Conn{here, there} {
			if _, err := end.Write([]byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		for _, end := range []net.Conn{here, there} {
			if n, err := end.Read(make([]byte, 2)); n != 1 || err != nil {
				t.Errorf("read %d bytes: %v", n, err)
			}
		}
	})
}
