package lease

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// This file moves a leader to a later term without closing its gate. A holder needs that in three cases:
//
//   - The peer of a pair has reached higher terms alone. Hooks use the term as a fencing token, so it must not fall.
//   - A member has crashed during a reservation (reservation.go), and has started above the holder's term.
//   - A member without a vote is in any later term. No election asks it, so it would depose one leader after another.
//
// Raft changes its term only through an election, and a new term normally starts without a lease. So the protocol
// treats this like `vipd restart` (Rule "restart"): the old lease runs on without extensions, and the new term inherits
// the rest after an ordinary election.

// RaiseTerm makes this member campaign at once, in a term above both floor and its own. It does not wait for the
// election.
func (g *Guard) RaiseTerm(floor uint64) error {
	g.serial.Lock()
	defer g.serial.Unlock()
	floor = max(floor, g.raft.Term())
	// This comes first, so that the lease is marked as inherited before Raft leaves its term.
	g.protocol.carryInto(floor + 1)
	// Raft has no call to set its term, but enters that of any heartbeat, here one without a sender. Both requests
	// bypass the lease rules, since no response leaves this host.
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	if _, err := g.pass(raft.RPC{}, &raft.AppendEntriesRequest{RPCHeader: header, Term: floor}); err != nil {
		return err
	}
	// Otherwise Raft would wait for its election timeout. It takes the campaign for a leadership transfer, which would
	// void the voters' promises although nobody has abdicated. [Guard.RequestVote] therefore removes that flag.
	_, err := g.pass(raft.RPC{}, &raft.TimeoutNowRequest{RPCHeader: header})
	return err
}

// carryInto stops extending the present lease, and lets term continue it.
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

var errPeerAhead = errors.New("this member is in a later term, which the holder is about to pass")

// holdsAgainst reports whether this member, the leader of term, should hold on although a peer has answered from a
// later one. Raft would step down, and clients would wait for an election. Withholding the answer is safe, since a
// network may lose it too. The lease ends by itself if the peer's term has a leader, and Raft then gets the answer.
func (g *Guard) holdsAgainst(peer raft.ServerID, term, answered uint64) bool {
	if answered <= term {
		return false
	}
	if answered > term+2 && slices.Contains(Voters(g.raft.Configuration()), peer) { // a reservation stores term+2
		return false
	}
	if held, until := g.protocol.Current(); held != term || until == 0 {
		return false
	}
	select {
	case g.ahead <- answered:
	default: // the peer is asked again soon
	}
	return true
}

// PeerAhead receives the term of a peer that cannot follow this holder until [Guard.RaiseTerm] has passed that term. It
// supports one reader, which may get a term that has been passed since.
func (g *Guard) PeerAhead() <-chan uint64 { return g.ahead }
