package castingvote

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"
)

// This file keeps a host of a pair in contact while it stores its ledger (Rule "contact"). Such a host reads no report,
// so the exchanges of both hosts wait for its disk. If that counted as silence, then on slow disks each host would void
// the other's takeover with one of its own, and neither would finish its election.

// seemsSilent reports whether this host is writing, and Raft's heartbeats do not show the peer that it runs.
func (p *Pairing) seemsSilent(s *pairState) bool {
	n := p.host.Cluster
	hasHeartbeats := func(c *Casting) bool { return n.Now().Sub(p.lastContactIn(c, s)) < n.Detect()/2 }
	return p.writing.IsHeld() && !p.isMute() && !slices.ContainsFunc(p.votes(), hasHeartbeats)
}

// showRunning calls the peer, and ignores its report. The first exchange after the write gets another.
func (p *Pairing) showRunning(ctx context.Context) {
	peer, _, _ := p.host.Cluster.Find(string(p.peer(p.Ledger())))
	call := func() pairCall { return pairCall{peer.ID, p.report(peer.ID)} }
	if theirs, err := apiPair.CallFresh(ctx, p.clusterVote.peers, string(peer.Address), call); err == nil && !theirs.Mute {
		p.noteRunning(peer.ID)
	}
}

// noteRunning records a contact with the peer before its report is read, which may have to wait for a write.
func (p *Pairing) noteRunning(from raft.ServerID) {
	p.update(func(s *pairState) {
		if s.Ledger.Voter != "" && from == p.peer(s.Ledger) {
			s.seen = p.host.Cluster.Now()
		}
	})
}
