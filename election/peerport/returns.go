package peerport

import (
	"context"
	"sync"

	"github.com/vipd/vipd/internal/wait"
)

// This file closes the outgoing connections to a peer that has restarted. Each daemon sends a random ID in its
// [welcome] message, so one new connection with another ID shows that all earlier ones to that address are dead.

// returns notices that another process answers at an address. A host that has lost power has closed no connection,
// and each group would otherwise find that out in its next election.
type returns struct {
	mu        sync.Mutex
	processes map[string]process // the last daemon that has answered, by address
	returned  wait.Broadcast     // sent when another one answers in its place
}

// process is one run of a peer's daemon.
type process struct {
	id    string             // from its welcome message
	lives context.Context    // done once another process has answered at the address
	end   context.CancelFunc // ends lives
}

// watch closes conn once the process that has just welcomed it is known to have ended.
func (r *returns) watch(address, id string, conn *trackedConn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, known := r.processes[address]
	if known && p.id != id {
		p.end()
		defer r.returned.Send()
	}
	if !known || p.id != id {
		p.id = id
		p.lives, p.end = context.WithCancel(context.Background())
		r.processes[address] = p
	}
	stop := context.AfterFunc(p.lives, func() { _ = conn.Conn.Close() })
	conn.release = func() { stop() }
}

// NextReturn returns a channel that is closed when a peer's daemon is found to have restarted.
func (p *Port) NextReturn() <-chan struct{} { return p.returns.returned.Next() }
