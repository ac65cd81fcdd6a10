package lease

import (
	"cmp"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
)

// This file connects the guard to package heartbeat, which sends the heartbeats of all groups on a host in one message per
// peer, called a batch. A heartbeat in a batch is an AppendEntries request without entries, and the lease rules treat
// it as one: the follower promises before it acknowledges, and the leader counts its lease from the send time.

// Beat batches heartbeats to other members, see package heartbeat, so that Raft's
// heartbeats do not cost a message and a wakeup each.
type Beat interface {
	// Line returns the ID of the connection that will carry the results of
	// [Guard.Speak] to the member, or 0 if batches do not reach it. IDs are never
	// reused, and [Guard.Lost] is called when a connection ends. Line does not
	// block.
	Line(member raft.ServerID, at raft.ServerAddress) uint64
}

// Heartbeat is an empty AppendEntries request as carried in a batch. The leader keeps it until the response arrives.
type Heartbeat struct {
	Term  uint64        // the term in which the sender leads
	Sent  Instant       // read before sending, since the lease counts from it; not transmitted
	Bound time.Duration // the longest T that the sender may use, which the promise must cover
}

// Answer is the response to a Heartbeat.
type Answer struct {
	Term    uint64 // the responder's term
	Success bool   // the responder has promised; it counts only if Term is that of the heartbeat
}

// Hear handles a batched heartbeat like any other AppendEntries request. The
// connection must have authenticated the leader. Hear blocks if Raft has to
// respond. After an error, Raft may still be reading the request.
func (g *Guard) Hear(call *raft.AppendEntriesRequest) (Answer, error) {
	if g.HearNow(call) {
		return Answer{Term: call.Term, Success: true}, nil
	}
	response, err := hearing(g, raft.RPC{Command: call})
	if a, ok := response.(*raft.AppendEntriesResponse); ok {
		return Answer{Term: a.Term, Success: a.Success}, err
	}
	return Answer{}, cmp.Or(err, errClosed)
}

// remindRaft queues a heartbeat that the guard has answered by itself, for [Guard.serve] to pass to Raft. Raft would
// otherwise miss its leader and campaign. It never blocks, since Raft may be waiting for the disk.
func (g *Guard) remindRaft(call raft.AppendEntriesRequest) {
	select {
	case g.reminders <- call:
	default: // one is waiting already
	}
}

// isHeartbeat reports whether c is a pure heartbeat, with no entries and no log
// position.
func isHeartbeat(c *raft.AppendEntriesRequest) bool {
	return c.PrevLogEntry == 0 && c.LeaderCommitIndex == 0 && len(c.Entries) == 0
}

// internID converts id to a ServerID. It reuses the last leader's string to avoid an allocation per heartbeat.
func (p *Protocol) internID(id []byte) raft.ServerID {
	if _, last := p.LastHeard(); string(last) == string(id) {
		return last
	}
	return raft.ServerID(id)
}

// logSlowAck logs an acknowledgement that took more than T/2, which is two thirds of the lease that it extends.
func (g *Guard) logSlowAck(by raft.ServerID, took time.Duration) {
	if took > g.protocol.Detect()/2 {
		events.LateAcknowledgement.Debug(g.log, zap.String("member", string(by)), zap.Duration("took", took))
	}
}

// Late is called on each tick while a heartbeat to member is unanswered. The
// guard resends it on another connection, because TCP may take 200 ms to
// retransmit a lost segment.
func (g *Guard) Late(member raft.ServerID) { g.pacer.late(member, g.append) }

// Lost is called when heartbeat batches no longer reach member. Raft's own heartbeats to it are then sent again.
func (g *Guard) Lost(member raft.ServerID) { g.pacer.lost(member) }
