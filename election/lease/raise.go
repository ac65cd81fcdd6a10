package lease

import "github.com/hashicorp/raft"

// A leader can move to a much later term without closing its gate. To the protocol that is a restart in place (Rule
// "restart"): the lease runs on without extensions, and the new term inherits the rest after an ordinary election.

// RaiseTerm makes this member campaign at once, in a term above both floor and its own.
func (g *Guard) RaiseTerm(floor uint64) error {
	g.serial.Lock()
	defer g.serial.Unlock()
	floor = max(floor, g.raft.Term())
	g.protocol.carryInto(floor + 1)
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	if _, err := g.pass(raft.RPC{}, &raft.AppendEntriesRequest{RPCHeader: header, Term: floor}); err != nil {
		return err
	}
	// Otherwise Raft would wait for T. [Guard.RequestVote] removes its claim of a transfer.
	_, err := g.pass(raft.RPC{}, &raft.TimeoutNowRequest{RPCHeader: header})
	return err
}

func (p *Protocol) carryInto(term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.restart.inherited = p.held.term
	p.restart.raised = term
}

// isRaised reports whether this member campaigns in term because of [Guard.RaiseTerm].
func (p *Protocol) isRaised(term uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return term == p.restart.raised
}

// RaisedFrom returns the term whose lease that of term has continued without a gap after [Guard.RaiseTerm], or else 0.
func (p *Protocol) RaisedFrom(term uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term != p.restart.raised || term != p.restart.continuedBy {
		return 0
	}
	return p.restart.inherited
}
