package rpc

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// This file keeps a member's connections for a moment after their calls. Calls come in bursts: each election sets off
// dozens. A handshake for each would take more CPU time than all other work, and delay the new holder's heartbeats.

// idleTime is how long a connection waits for another call. It covers the calls that a host repeats every second. It is
// short because a peer that has crashed closes no connection, so the next call on it ends only with that call's timeout.
// The server waits longer, and so never closes a connection just as a request is on its way.
const idleTime = 1500 * time.Millisecond

// link says which calls may share a connection. The server goes by the certificate that it saw in the handshake.
type link struct {
	address string
	own     *trust.Credentials
}

// idleConn is a connection without a call.
type idleConn struct {
	link link
	conn *http.ClientConn
}

// idleConns holds the idle connections of one group. Its zero value is empty.
type idleConns struct {
	mu    sync.Mutex
	conns []*idleConn // the latest last
}

// put keeps conn for idleTime, and closes it unless it has been taken by then.
func (p *idleConns) put(l link, conn *http.ClientConn) {
	kept := &idleConn{link: l, conn: conn}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, kept)
	time.AfterFunc(idleTime, func() {
		if p.remove(func(c *idleConn) bool { return c == kept }) != nil {
			_ = conn.Close()
		}
	})
}

// take returns a connection that is open and ready for a request, or nil.
func (p *idleConns) take(l link) *http.ClientConn {
	return p.remove(func(c *idleConn) bool { return c.link == l && c.conn.Available() > 0 })
}

// remove returns the latest connection that matches, or nil. Surplus ones thus expire.
func (p *idleConns) remove(matches func(*idleConn) bool) *http.ClientConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, c := range slices.Backward(p.conns) {
		if matches(c) {
			p.conns = slices.Delete(p.conns, i, i+1)
			return c.conn
		}
	}
	return nil
}
