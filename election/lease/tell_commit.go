package lease

import "github.com/hashicorp/raft"

// TellCommit sends a peer the commit index now. Raft sends it with the next entry, or else after its commit timeout,
// which is up to a second. The request is the one that Raft will send then, and passes the same rules.
//
// commit must be an index that this member knows to be committed. TellCommit does nothing for a peer that lacks entries, and
// otherwise blocks until the peer has answered or the request has timed out.
func (g *Guard) TellCommit(id raft.ServerID, target raft.ServerAddress, term, commit uint64) {
	last, lastTerm := g.raft.LastEntry()
	// The leadership is checked after the read, so that the entry is from the log of that term's leader.
	if !g.raft.Leading(term) || g.Matched(id) < last {
		return
	}
	request := raft.AppendEntriesRequest{RPCHeader: g.header(), Term: term, PrevLogEntry: last, PrevLogTerm: lastTerm, LeaderCommitIndex: commit}
	_, _ = g.append(id, target, &request) // Raft's own request follows
}
