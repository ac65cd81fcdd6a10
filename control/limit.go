package control

import (
	"net"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/connlimit"
)

// limited is a listener with a limit on open connections. Further connections
// wait in the listen backlog.
type limited struct {
	net.Listener
	places chan struct{}
}

func limit(l net.Listener, connections int) *limited {
	return &limited{Listener: l, places: make(chan struct{}, connections)}
}

func (l *limited) Accept() (net.Conn, error) {
	l.places <- struct{}{}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.places
		return nil, err
	}
	return &place{Conn: c, leave: sync.OnceFunc(func() { <-l.places })}, nil
}

// reserving is a listener that gives unprivileged users only some of the
// connection slots, shared fairly between them. They cannot lock out root, the
// daemon's user, or each other.
type reserving struct {
	*limited
	others *connlimit.Limiter[uint32]
	peer   func(net.Conn) (unix.Ucred, bool)
}

func reserve(l *limited, others int) *reserving {
	return &reserving{limited: l, others: connlimit.New[uint32](others), peer: peer}
}

func (l *reserving) Accept() (net.Conn, error) {
	c, err := l.limited.Accept()
	if err != nil {
		return nil, err
	}
	who, known := l.peer(c)
	if known && mayOrder(who) {
		return c, nil
	}
	return l.others.Add(c, who.Uid), nil
}

// place is a connection that occupies a slot until it is closed.
type place struct {
	net.Conn
	leave func()
}

func (p *place) Close() error {
	defer p.leave()
	return p.Conn.Close()
}

// NetConn returns the underlying connection, as [crypto/tls.Conn] does.
func (p *place) NetConn() net.Conn { return p.Conn }
