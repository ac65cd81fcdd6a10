package daemon

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// pausableListener can leave new connections in the kernel's queue, where they survive a restart.
type pausableListener struct {
	*net.TCPListener
	address netip.AddrPort // as configured
	paused  sync.Mutex
	serving atomic.Int32 // open connections, and calls of Accept that may return one
}

// Accept blocks during a pause.
func (l *pausableListener) Accept() (net.Conn, error) {
	for {
		l.paused.Lock()
		l.serving.Add(1)
		l.paused.Unlock()
		conn, err := l.AcceptTCP()
		if err == nil {
			return countedConn{conn, sync.OnceFunc(func() { l.serving.Add(-1) })}, nil
		}
		if l.serving.Add(-1); !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, err
		}
	}
}

// pause stops accepting until resume is called.
func (l *pausableListener) pause() (resume func()) {
	l.paused.Lock()
	_ = l.SetDeadline(time.Unix(1, 0)) // fails only if it is closed
	return func() {
		_ = l.SetDeadline(time.Time{})
		l.paused.Unlock()
	}
}

// isServing reports whether a paused listener still has a connection.
func (l *pausableListener) isServing() bool { return l.serving.Load() > 0 }

type countedConn struct {
	*net.TCPConn
	closed func()
}

func (c countedConn) Close() error {
	defer c.closed()
	return c.TCPConn.Close()
}
