package raftio

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// This file keeps connections to the other members for reuse, since each new one costs a TLS handshake. A connection is
// either idle in its pool, or owned by the one RPC that has taken it. So a slow RPC delays no other, and no RPC can
// read the response to another.

// maxIdle is the number of idle connections kept per member.
const maxIdle = 3

// maxDials limits the concurrent dials to one member. It allows several,
// because the first may be stuck on a lost packet.
const maxDials = 3

// pool holds the connections to one member.
type pool struct {
	idle  chan *rpcConn // connections with no RPC in flight
	dials chan struct{} // semaphore for dials
}

var errNoConnection = errors.New("timed out waiting for a connection")

// getConn returns a connection to a member: an idle one, or else the first that is
// released or dialled. One that arrives too late for the caller stays in the
// pool. If each RPC dialled its own, a busy host would soon do nothing but
// handshakes for RPCs that have already timed out.
func (t *Transport) getConn(target raft.ServerAddress) (*rpcConn, error) {
	p := t.pool(target)
	timer := time.NewTimer(t.timeout())
	defer timer.Stop()
	for ended := make(chan error, 1); ; {
		// An idle connection comes first. The next select would choose at random between that and a dial.
		select {
		case l := <-p.idle:
			return l, nil
		default:
		}
		select {
		case l := <-p.idle:
			return l, nil
		case p.dials <- struct{}{}:
			go t.connect(target, p, ended) // ends when the layer is closed
		case <-timer.C:
			return nil, errNoConnection
		}
		// After a successful dial the loop starts again, because another RPC may have taken the new connection.
		select {
		case l := <-p.idle:
			return l, nil
		case err := <-ended:
			if err != nil {
				return nil, err
			}
		case <-timer.C:
			return nil, errNoConnection
		}
	}
}

// pool returns the pool for an address, which it creates at the first use.
func (t *Transport) pool(target raft.ServerAddress) *pool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pools[target]
	if p == nil {
		p = &pool{idle: make(chan *rpcConn, maxIdle), dials: make(chan struct{}, maxDials)}
		t.pools[target] = p
	}
	return p
}

// connect dials a connection, adds it to the pool and sends the result to
// ended.
func (t *Transport) connect(target raft.ServerAddress, p *pool, ended chan<- error) {
	conn, err := t.layer.Dial(target, t.timeout())
	if err == nil {
		p.put(t.newRPCConn(conn))
	}
	<-p.dials
	ended <- err
}

// put returns a connection to the pool, or closes it if the pool is full.
func (p *pool) put(l *rpcConn) {
	select {
	case p.idle <- l:
	default:
		_ = l.Close()
	}
}

// Warm ensures that a connection to a member is open, so that the next RPC
// needs no handshake. It may block for a handshake.
func (t *Transport) Warm(target raft.ServerAddress) {
	// All idle connections may be dead after the member has restarted. The last round then dials.
	for range maxIdle + 1 {
		l, err := t.getConn(target)
		if err != nil {
			return
		}
		if l.isOpen() {
			t.pool(target).put(l)
			return
		}
		_ = l.Close()
	}
}
