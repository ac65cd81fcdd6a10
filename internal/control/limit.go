package control

import (
	"net"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/connlimit"
)

// limited is a listener with a limit on open connections. Further connections
// wait in the listen backlog.
type limited struct {
	net.Listener
	slots chan struct{}
}

func limit(l net.Listener, connections int) *limited {
	return &limited{Listener: l, slots: make(chan struct{}, connections)}
}

func (l *limited) Accept() (net.Conn, error) {
	l.slots <- struct{}{}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.slots
		return nil, err
	}
	return &limitedConn{Conn: c, release: sync.OnceFunc(func() { <-l.slots })}, nil
}

// reservingListener is a listener that gives unprivileged users only some of the
// connection slots, shared fairly between them. They cannot lock out root, the
// daemon's user, or each other.
type reservingListener struct {
	*limited
	others *connlimit.Limiter[uint32]
	peer   func(net.Conn) (unix.Ucred, bool)
}

func reserve(l *limited, others int) *reservingListener {
	return &reservingListener{limited: l, others: connlimit.New[uint32](others), peer: peerCredentials}
}

func (l *reservingListener) Accept() (net.Conn, error) {
	c, err := l.limited.Accept()
	if err != nil {
		return nil, err
	}
	who, known := l.peer(c)
	if known && isPrivileged(who) {
		return c, nil
	}
	return l.others.Add(c, who.Uid), nil
}

// limitedConn is a connection that occupies a slot until it is closed.
type limitedConn struct {
	net.Conn
	release func()
}

func (p *limitedConn) Close() error {
	defer p.release()
	return p.Conn.Close()
}

// NetConn returns the underlying connection, as [crypto/tls.Conn] does.
func (p *limitedConn) NetConn() net.Conn { return p.Conn }
