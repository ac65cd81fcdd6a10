package beat

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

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
	leader := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(by), Addr: slices.Clone(address)}
	call := &raft.AppendEntriesRequest{RPCHeader: leader}
	for out := []byte(nil); ; {
		heartbeats, err := in.read(conn)
		if err != nil {
			return
		}
		for out = beginFrame(out); len(heartbeats) > 0; {
			var group []byte
			if group, call.Term, heartbeats, err = nextHeartbeat(heartbeats); err != nil {
				return
			}
			if string(group) == boundName {
				call.Leader = lease.EncodeBound(time.Duration(call.Term)) //nolint:gosec // the guard limits it
			}
			answer, err := b.hear(group, call)
			if err != nil {
				call = &raft.AppendEntriesRequest{RPCHeader: leader, Leader: call.Leader}
			}
			out = appendAnswer(out, answer, err)
		}
		if _, err := conn.Write(endFrame(out)); err != nil {
			return
		}
	}
}

// hear passes a heartbeat to the guard of its group.
func (b *Beat) hear(name []byte, call *raft.AppendEntriesRequest) (lease.Answer, error) {
	b.mu.Lock()
	groups := b.groups
	b.mu.Unlock()
	for _, g := range groups {
		if g.name == string(name) && !g.isMute() {
			return g.guard.Hear(call)
		}
	}
	return lease.Answer{}, errNoAnswer
}
