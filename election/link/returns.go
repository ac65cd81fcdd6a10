package link

import (
	"context"
	"sync"

	"github.com/vipd/vipd/internal/wait"
)

// returns notices that another process answers at an address. A host that has lost power has closed no connection,
// and each group would otherwise find that out in its next election.
type returns struct {
	mu        sync.Mutex
	processes map[string]process // by address
	returned  wait.Broadcast
}

// process is a peer's daemon, see [welcome].
type process struct {
	id    string
	lives context.Context
	end   context.CancelFunc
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
