package peerport

import (
	"net"
	"sync"
)

// Raft's transport and the HTTP server each expect a listener of their own, but a host has only one peer port. This
// file has the listener that the port gives to each of them, and feeds after the handshake.

// queue is a net.Listener fed with connections whose protocol is known.
type queue struct {
	addr  net.Addr      // of the real listener
	conns chan net.Conn // unbuffered, so that no connection is left behind at Close
	done  chan struct{} // closed by Close
	once  sync.Once
}

func newQueue(addr net.Addr) *queue {
	return &queue{addr: addr, conns: make(chan net.Conn), done: make(chan struct{})}
}

// put blocks until conn is accepted. It closes conn if the queue is closed first.
func (q *queue) put(conn net.Conn) {
	select {
	case q.conns <- conn:
	case <-q.done:
		_ = conn.Close()
	}
}

// Accept blocks until the next connection comes or the queue is closed.
func (q *queue) Accept() (net.Conn, error) {
	select {
	case conn := <-q.conns:
		return conn, nil
	case <-q.done:
		return nil, net.ErrClosed
	}
}

// Close ends Accept. Connections that were accepted before stay open.
func (q *queue) Close() error {
	q.once.Do(func() { close(q.done) })
	return nil
}

// Addr returns the address of the shared listener.
func (q *queue) Addr() net.Addr { return q.addr }
