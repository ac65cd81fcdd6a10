package lease

import (
	"errors"

	"github.com/hashicorp/raft"
)

// This file restricts a member whose disk was restored from a backup (Rule "restore", test/model/restore.pml). Raft assumes
// that no member forgets a vote or an entry. A restored one has, so it could vote twice in a term, or elect a leader
// that lacks committed entries. It therefore neither votes nor holds until it has caught up with a leader.
//
// If no leader can be elected without it, it asks all voters for their logs, and then votes only for the member with
// the best one, which is called its sponsor. Package restore detects the restore, chooses the sponsor, and decides when
// the member has caught up.

var errRestored = errors.New("the data directory was restored and has not caught up")

// SetRestored sets whether this member's disk was restored and has not caught up. Such a member has no
// lease, and votes for nobody but sponsor, which may be empty or the member itself (Rule "restore").
func (p *Protocol) SetRestored(restored bool, sponsor raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.restored = restored
	p.sponsor = sponsor
	if restored {
		p.close(p.now())
	}
}

// sponsors reports whether this restored member supports candidate. Its own log may be too old to list either of them.
func (p *Protocol) sponsors(candidate raft.ServerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.restored && candidate == p.sponsor
}

// SkipTo makes Raft a follower without a leader in term, unless it is in a later one. The caller must have closed the
// gate. Raft has no such call, but enters the term of any heartbeat. A restored member uses it to get above all terms
// in which it may have voted.
func (g *Guard) SkipTo(term uint64) error {
	g.serial.Lock()
	defer g.serial.Unlock()
	_, err := g.pass(raft.RPC{}, &raft.AppendEntriesRequest{ProtocolVersion: raft.ProtocolVersionMax, Term: term})
	return err
}
