package lease

import (
	"cmp"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/event"
)

// Beat takes heartbeats along to other members, see package beat. So raft's own calls for that
// cause neither a message nor a wake-up each.
type Beat interface {
	// Line returns the number of the connection on which the next beats reach the member at an address,
	// with what [Guard.Speak] returns; 0 if they do not reach the member. Each connection has another
	// number. When a connection ends, the guard is told, see [Guard.Lost]. Line does not block.
	Line(member raft.ServerID, at raft.ServerAddress) uint64
}

// Heartbeat is a call of a leader without entries, as a beat carries it.
type Heartbeat struct {
	Term uint64
	Sent Instant // when the heartbeat left this member; not sent along
}

// Answer is the answer to a Heartbeat.
type Answer struct {
	Term    uint64 // of the member that answers
	Success bool
}

// Hear answers a heartbeat that came with a beat, as any call of raft. The connection has proven which
// leader calls. Hear blocks until raft has answered, if raft has to. After an error raft may still read the call.
func (g *Guard) Hear(call *raft.AppendEntriesRequest) (Answer, error) {
	if g.confirms(call) {
		return Answer{Term: call.Term, Success: true}, nil
	}
	response, err := hearing(g, raft.RPC{Command: call})
	if a, ok := response.(*raft.AppendEntriesResponse); ok {
		return Answer{Term: a.Term, Success: a.Success}, err
	}
	return Answer{}, cmp.Or(err, errClosed)
}

// isHeartbeat reports whether a call is one of those that raft makes only to show that it leads.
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

// noteTook logs an acknowledgement that came late.
func (g *Guard) noteTook(by raft.ServerID, took time.Duration) {
	if took > g.protocol.detect/2 {
		event.LateAcknowledgement.Debug(g.log, zap.String("member", string(by)), zap.Duration("took", took))
	}
}

// Late is called at each beat that finds a heartbeat to a member unanswered. The guard then makes
// the call over another connection: TCP may wait for 200 ms before it sends a lost segment again.
func (g *Guard) Late(member raft.ServerID) { g.pacer.late(member, g.append) }

// Lost is called when beats do not reach a member any more.
func (g *Guard) Lost(member raft.ServerID) { g.pacer.lost(member) }
