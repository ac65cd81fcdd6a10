package heartbeat

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// This file is the follower's side of batched heartbeats. A batch has one heartbeat for each group that the sender
// leads. Each is turned back into an AppendEntries request and passed to that group's [Guard], which makes the promise
// that an acknowledgement stands for. This file reports a success only if a guard has.
//
// The sender's ID comes from the connection's certificate and not from the batch, so no member can speak for another.

// Serve answers a member's heartbeat batches until the connection ends or the
// Beat is closed, and then closes conn. by is the member's authenticated ID.
func (b *Beat) Serve(conn net.Conn, by string) {
	defer context.AfterFunc(b.ctx, func() { _ = conn.Close() })()
	defer func() { _ = conn.Close() }()
	var in frame
	address, err := in.read(conn)
	if err != nil {
		return
	}
	r := responder{beat: b, waiting: make(map[string]chan struct{})}
	r.call.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(by), Addr: slices.Clone(address)}
	defer r.finish()
	for {
		heartbeats, err := in.read(conn)
		if err != nil || r.respond(heartbeats) != nil {
			return
		}
		if _, err := conn.Write(endFrame(r.out)); err != nil {
			return
		}
	}
}

// promptGuard is a [Guard] that can acknowledge most heartbeats without blocking, as [lease.Guard.HearNow] does.
type promptGuard interface {
	HearNow(call *raft.AppendEntriesRequest) bool
}

// responder answers the batches on one connection. A group that is busy with an election or a write must not cost
// the others their leases. So each such group answers on its own goroutine, and the batch does not wait long for it.
type responder struct {
	beat *Beat
	// call is the request for the present heartbeat. Its header and the sender's bound stay for later ones, and only
	// the term changes.
	call   raft.AppendEntriesRequest
	out    []byte        // the response to the present batch
	groups int           // how many groups have got a heartbeat of that batch
	slow   []*slowAnswer // the heartbeats of that batch that were passed to Hear
	// waiting has a channel for each group that is closed when its last Hear has returned. A group whose disk hangs so
	// costs one goroutine, and not one for each batch.
	waiting map[string]chan struct{}
}

// slowAnswer is the result of a call of Hear.
type slowAnswer struct {
	at     int           // its offset in the response
	done   chan struct{} // closed when answer and err are set
	answer lease.Answer
	err    error
}

// respond builds the response to a batch in r.out. Each heartbeat gets exactly one answer, in the same order, because
// the leader matches them by position.
func (r *responder) respond(heartbeats []byte) (err error) {
	r.beat.mu.Lock()
	groups := r.beat.groups
	r.beat.mu.Unlock()
	r.out = beginFrame(r.out)
	r.groups = 0
	r.slow = r.slow[:0]
	for len(heartbeats) > 0 {
		var name []byte
		if name, r.call.Term, heartbeats, err = nextHeartbeat(heartbeats); err != nil {
			return err
		}
		// This is no heartbeat: it has the sender's bound, the longest timeout that it may use, in place of a term.
		if string(name) == boundName {
			r.call.Leader = lease.EncodeBound(time.Duration(r.call.Term)) //nolint:gosec // the guard limits it
		}
		if i := slices.IndexFunc(groups, func(g group) bool { return g.name == string(name) }); i >= 0 && !groups[i].isMute() && r.hear(groups[i]) {
			r.out = appendAnswer(r.out, lease.Answer{Term: r.call.Term, Success: true}, nil)
		} else {
			r.out = appendAnswer(r.out, lease.Answer{}, errNoAnswer)
		}
	}
	r.awaitSlow()
	return nil
}

// hear reports whether a group has acknowledged the present heartbeat at once. Otherwise it passes the heartbeat
// on, unless the group is still busy with an earlier one.
func (r *responder) hear(g group) bool {
	r.groups++
	if prompt, ok := g.guard.(promptGuard); ok && prompt.HearNow(&r.call) {
		return true
	}
	if last := r.waiting[g.name]; last != nil && !wait.IsClosed(last) {
		return false
	}
	s := &slowAnswer{at: len(r.out), done: make(chan struct{})}
	// Hear gets a copy, since Raft may still read it after the next heartbeat has changed r.call.
	call := r.call
	r.slow = append(r.slow, s)
	r.waiting[g.name] = s.done
	go func() {
		defer close(s.done)
		s.answer, s.err = g.guard.Hear(&call)
	}()
	return false
}

// awaitSlow fills in the answers that come within half an interval. The others stay unanswered, and the leader repeats
// those heartbeats as RPCs. A single group keeps no other waiting, so it gets as long as it needs.
func (r *responder) awaitSlow() {
	if len(r.slow) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(r.beat.ctx)
	defer cancel()
	if r.groups > 1 {
		defer time.AfterFunc(r.beat.interval()/2, cancel).Stop()
	}
	for _, s := range r.slow {
		select {
		case <-s.done:
		case <-ctx.Done():
		}
		if wait.IsClosed(s.done) {
			appendAnswer(r.out[:s.at], s.answer, s.err) // in place
		}
	}
}

// finish waits until no guard is being called.
func (r *responder) finish() {
	for _, done := range r.waiting {
		<-done
	}
}
