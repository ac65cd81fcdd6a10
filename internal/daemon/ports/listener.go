package ports

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/daemon/restart"
)

// Listener can leave new connections in the kernel's queue, where they survive a restart.
type Listener struct {
	*net.TCPListener
	Address netip.AddrPort // as configured
	paused  sync.Mutex
	serving atomic.Int32 // open connections, and calls of Accept that may return one
}

// Accept blocks during a pause.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		l.paused.Lock()
		l.serving.Add(1)
		l.paused.Unlock()
		conn, err := l.AcceptTCP()
		if err == nil {
			return countedConn{conn, sync.OnceFunc(func() { l.serving.Add(-1) })}, nil
		}
		l.serving.Add(-1)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, err
		}
	}
}

// Pause stops accepting until resume is called.
func (l *Listener) Pause() (resume func()) {
	l.paused.Lock()
	_ = l.SetDeadline(time.Unix(1, 0)) // fails only if it is closed
	return func() {
		_ = l.SetDeadline(time.Time{})
		l.paused.Unlock()
	}
}

// IsServing reports whether a paused listener still has a connection.
func (l *Listener) IsServing() bool { return l.serving.Load() > 0 }

type countedConn struct {
	*net.TCPConn
	closed func()
}

func (c countedConn) Close() error {
	defer c.closed()
	return c.TCPConn.Close()
}

// ListenerName names a listener among the descriptors of a restart.
func ListenerName(address netip.AddrPort) string { return "tcp " + address.String() }

// inheritedListener returns the previous process's listener on an address, or nil.
func inheritedListener(p *restart.Process, address netip.AddrPort) net.Listener {
	file := p.File(ListenerName(address))
	if file == nil {
		return nil
	}
	defer file.Close() // FileListener duplicates the descriptor
	listener, _ := net.FileListener(file)
	return listener
}
