package lease

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// This file queues the incoming RPCs for Raft, which handles one at a time and writes to the disk meanwhile. A write can
// take minutes, and the sender must be able to tell that from a dead member. So two answers bypass the queue:
//
//   - A heartbeat is acknowledged, which keeps the leader's lease, unless it is of a term before Raft's.
//   - Any other request that has waited for T/4 is refused as busy. The sender then knows that the member is up, keeps
//     its connection, and asks again. T is the failure detection timeout.

// The refusals of a member whose Raft is still handling an earlier request. Their texts must not change, because refusals
// travel as text.
var (
	errBusy = errors.New("busy with an earlier request")
	errHung = errors.New("busy with a write that hangs")
)

// isBusy reports whether a peer has refused a request with [errBusy] or [errHung].
func isBusy(err error) bool { return isHung(err) || (err != nil && err.Error() == errBusy.Error()) }

func isHung(err error) bool { return err != nil && err.Error() == errHung.Error() }

// whyBusy returns this member's refusal.
func (p *Protocol) whyBusy() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.silence.hanging {
		return errHung
	}
	return errBusy
}

// following is what Raft has last done for a leader. Its mutex is never held during I/O.
type following struct {
	mu    sync.Mutex
	acked termContact // the last acknowledgement by Raft itself

	unseen atomic.Pointer[leadership] // the last leader that was acknowledged before Raft had seen it; nil if none was
}

// leadership is a leader with its term.
type leadership struct {
	id   raft.ServerID
	term uint64
}

// UnseenLeader returns the last leader that [Guard.HearNow] has acknowledged while Raft was busy, or zeros. It takes no
// lock.
func (g *Guard) UnseenLeader() (id raft.ServerID, term uint64) {
	if l := g.following.unseen.Load(); l != nil {
		return l.id, l.term
	}
	return "", 0
}

func (f *following) lastAck() termContact {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.acked
}

func (f *following) noteAck(term uint64, at Instant) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.acked = termContact{term: term, at: at}
}

// takeRequests takes the incoming RPCs from the transport, and never waits for Raft. Batched heartbeats arrive through
// [Guard.Hear] instead.
func (g *Guard) takeRequests() {
	for {
		select {
		case call := <-g.wire.Consumer():
			select {
			case g.turns <- call:
			default:
				g.workers.Go(func() { g.awaitTurn(call) })
			}
		case <-g.done:
			return
		}
	}
}

// awaitTurn passes an RPC to [Guard.serve] when serve is free, unless the RPC can be answered sooner.
func (g *Guard) awaitTurn(call raft.RPC) {
	if c, ok := call.Command.(*raft.AppendEntriesRequest); ok && isHeartbeat(c) && g.HearNow(c) {
		call.Respond(&raft.AppendEntriesResponse{RPCHeader: g.header(), Term: c.Term, Success: true}, nil)
		return
	}
	waited := time.NewTicker(g.protocol.RaftDetect() / 4)
	defer waited.Stop()
	for {
		select {
		case g.turns <- call:
			return
		case <-g.done:
			return
		case <-waited.C:
		}
		// A snapshot has to wait, since it follows on the connection and would be taken for the next request.
		if g.serial.held.Load() && call.Reader == nil {
			call.Respond(nil, g.protocol.whyBusy())
			return
		}
	}
}

// serve passes the incoming RPCs to Raft.
func (g *Guard) serve() {
	for {
		select {
		case call := <-g.turns:
			answer(g, call)
		case call := <-g.reminders:
			_, _ = hearing(g, raft.RPC{Command: &call}) // like a duplicate whose response is lost
		case <-g.done:
			return
		}
	}
}
