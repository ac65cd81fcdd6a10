package lease

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/inspect"
	"github.com/vipd/vipd/internal/event"
)

// inTurn answers the calls of peers one after another. The next call gets its turn only after the
// answer to the last call was judged. So no acknowledgement can overtake a vote, not even the
// acknowledgement of a heartbeat (Rule "serial").
func (g *Guard) inTurn(call raft.RPC) (any, error) {
	g.turn.Lock()
	defer g.turn.Unlock()
	return g.handle(call)
}

// confirms reports whether a heartbeat is answered in place of raft, in its turn (Rule "serial"). The answer binds
// this member like any other (Rule "promise"). Raft, which wakes two goroutines for an answer, gives each third.
func (g *Guard) confirms(c *raft.AppendEntriesRequest) bool {
	g.turn.Lock()
	defer g.turn.Unlock()
	p := g.protocol
	return g.heard.term == c.Term && p.now().Sub(g.heard.at) < p.detect*2/5 && g.raft.Term() == c.Term &&
		!g.raft.Campaigning(c.Term+1) && p.promise(c.Term, p.internID(c.ID)) == nil
}

// handle returns the answer to one call. Each kind of call on which a rule rests has its own
// method.
func (g *Guard) handle(call raft.RPC) (any, error) {
	if err := inspect.Call(call.Command, g.raft.Term()); err != nil {
		return nil, fmt.Errorf("refused: %w", err)
	}
	switch c := call.Command.(type) {
	case *raft.AppendEntriesRequest:
		return g.handleAppend(call, c, g.pass)
	case *raft.RequestVoteRequest:
		return g.handleVote(call, c)
	case *raft.RequestPreVoteRequest:
		return g.handlePreVote(call, c)
	case *raft.TimeoutNowRequest:
		return g.handleTakeOver(call, c)
	default:
		return g.pass(call, call.Command)
	}
}

// handleAppend lets raft answer a leader, and binds this member to that leader before a Success
// leaves (Rule "promise").
func (g *Guard) handleAppend(call raft.RPC, c *raft.AppendEntriesRequest, pass pass) (any, error) {
	leader := g.protocol.internID(c.ID)
	if leader == "" {
		return nil, errors.New("refused: a leader without an id")
	}
	if err := g.protocol.mayFollow(c.Term, leader); err != nil {
		if now := g.raft.Term(); now > c.Term { // the answer shows the leader that its term is over
			return &raft.AppendEntriesResponse{RPCHeader: g.header(), Term: now}, nil
		}
		return nil, fmt.Errorf("refused: %w", err)
	}
	response, err := g.compare(call, c, pass)
	hesitate()
	if a, ok := response.(*raft.AppendEntriesResponse); err == nil && ok && a.Success && a.Term == c.Term {
		if err := g.protocol.promise(c.Term, leader); err != nil {
			return nil, fmt.Errorf("withdrawn: %w", err)
		}
		g.heard.term, g.heard.at = c.Term, g.protocol.now()
	}
	return response, err
}

// handleVote asks the protocol before raft sees the request, and once more before a vote leaves
// (Rule "votes").
func (g *Guard) handleVote(call raft.RPC, c *raft.RequestVoteRequest) (any, error) {
	candidate, ok := g.eligible(c.RPCHeader, c.Term, c.LeadershipTransfer)
	if !ok {
		return &raft.RequestVoteResponse{RPCHeader: g.header(), Term: g.raft.Term()}, nil
	}
	asked := *c
	// This also leaves out raft's own, weaker rule: no vote while a leader is known.
	if leftOut(rulePromise) {
		asked.LeadershipTransfer = true
	}
	response, err := g.pass(call, &asked)
	hesitate()
	if v, is := response.(*raft.RequestVoteResponse); err == nil && is && v.Granted {
		if err := g.protocol.vote(c.Term, candidate, c.LeadershipTransfer); err != nil {
			return nil, fmt.Errorf("withdrawn: %w", err)
		}
		event.Voted.Debug(g.log, zap.String("member", string(candidate)), zap.Uint64("term", c.Term))
	}
	return response, err
}

// eligible returns the member that asks for a vote, and whether the rules allow that vote (Rule
// "votes"). This member's own configuration must list the candidate, with its address, and this
// member. A member that is not listed is new or was removed.
//
// This member may vote although its configuration lists it as a non-voter. A candidate asks only
// voters, so the entry that makes this member a voter exists and has merely not arrived. Without
// this vote, a cluster of one that was adding its second member could never elect again.
func (g *Guard) eligible(h raft.RPCHeader, term uint64, transfer bool) (candidate raft.ServerID, ok bool) {
	candidate = raft.ServerID(h.ID)
	members := g.raft.Configuration().Servers
	known := h.ProtocolVersion == raft.ProtocolVersionMax && candidate != "" &&
		slices.ContainsFunc(members, func(s raft.Server) bool {
			return s.ID == candidate && s.Address == g.wire.DecodePeer(h.Addr)
		}) &&
		slices.ContainsFunc(members, func(s raft.Server) bool { return s.ID == g.protocol.self })
	return candidate, known && g.protocol.mayVote(term, candidate, transfer) == nil
}

// handleTakeOver obeys a leader that has abdicated in the current term (Rule "take-over call").
func (g *Guard) handleTakeOver(call raft.RPC, c *raft.TimeoutNowRequest) (any, error) {
	if len(c.ID) <= inspect.StampSize {
		return nil, errors.New("refused: take-over call without a term")
	}
	term, leader := binary.BigEndian.Uint64(c.ID), c.ID[inspect.StampSize:]
	if leftOut(ruleTakeOver) {
		term = g.raft.Term()
	}
	if term != g.raft.Term() {
		return nil, fmt.Errorf("refused: take-over call of term %d", term)
	}
	if err := g.protocol.obey(term, raft.ServerID(leader)); err != nil {
		return nil, fmt.Errorf("refused: %w", err)
	}
	plain := *c
	plain.ID = leader
	return g.pass(call, &plain)
}

// TimeoutNow tells a peer to take over (Raft dissertation §3.10). The call leaves only after this
// member has abdicated in its current term (Rule "abdication"), and carries that term (Rule
// "take-over call").
func (g *Guard) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	term := g.raft.Term()
	if !g.protocol.HasAbdicated(term) {
		return fmt.Errorf("take-over call in term %d without abdication", term)
	}
	stamped := *args
	stamped.ID = stamp(term, args.ID)
	return g.wire.TimeoutNow(id, target, &stamped, resp)
}

// stamp puts a term in front of the sender's id in a take-over call: the term in which the sender
// abdicated. Raft's own call carries no term, and members would obey it at any time.
func stamp(term uint64, id []byte) []byte {
	return append(binary.BigEndian.AppendUint64(nil, term), id...)
}

// append notes the send time before the call leaves, and counts a Success of the same term towards
// the lease (Rule "send time").
func (g *Guard) append(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest) (resp raft.AppendEntriesResponse, err error) {
	if err := g.protocol.speak(args.Term); err != nil {
		return resp, err
	}
	sent := g.protocol.now()
	err = g.wire.AppendEntries(id, target, args, &resp)
	if err = answered(id, args.Term, resp.RPCHeader, resp.Term, err); err == nil {
		g.judge(id, Heartbeat{args.Term, sent}, Answer{resp.Term, resp.Success})
	}
	return resp, err
}

// judge counts the answer of a member to a call of this leader.
func (g *Guard) judge(id raft.ServerID, h Heartbeat, a Answer) {
	if leftOut(ruleSendTime) {
		h.Sent = g.protocol.now()
	}
	switch {
	case a.Success && a.Term == h.Term:
		g.noteTook(id, g.protocol.Acknowledged(h.Term, id, h.Sent))
	case a.Term > h.Term:
		g.protocol.noteLaterTerm(h.Term)
	}
}

// Speak returns the heartbeat to a member that goes out with the next beat, false if none is due. now
// counts as the send time, so the beat must leave after now was read (Rule "send time").
func (g *Guard) Speak(to raft.ServerID, now Instant) (Heartbeat, bool) {
	if term := g.pacer.due(to, now); term != 0 {
		return Heartbeat{Term: term, Sent: now}, true
	}
	return Heartbeat{}, false
}

// Answered counts what a member has answered to a heartbeat that went out with a beat. h must be what
// Speak has returned, and by the member that the connection has proven. err says that the member
// gave no answer to this heartbeat.
func (g *Guard) Answered(by raft.ServerID, h Heartbeat, a Answer, err error) {
	if err = cmp.Or(err, inspect.Term(a.Term, h.Term)); err == nil {
		g.judge(by, h, a)
	}
	g.pacer.note(by, h, a, err)
}

// vote records the candidacy (Rule "serial") and then asks for a vote. vote asks once more if a
// pooled connection has broken.
func (g *Guard) vote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest) (resp raft.RequestVoteResponse, err error) {
	if err := g.protocol.stand(args.Term, args.LeadershipTransfer); err != nil {
		return resp, fmt.Errorf("no candidacy: %w", err)
	}
	err = g.wire.RequestVote(id, target, args, &resp)
	if isBroken(err) {
		resp = raft.RequestVoteResponse{}
		err = g.wire.RequestVote(id, target, args, &resp)
	}
	return resp, answered(id, args.Term, resp.RPCHeader, resp.Term, err)
}

// answered returns an error if the answer comes from a member other than the member that was asked
// (Rule "identity"). By now another member may live at the address, with a new disk and without
// memory of the old member's promises and votes. own is the term of the call, and term the term of
// the answer.
func answered(asked raft.ServerID, own uint64, by raft.RPCHeader, term uint64, err error) error {
	if err == nil && raft.ServerID(by.ID) != asked {
		return fmt.Errorf("member %s was asked, %q has answered", asked, by.ID)
	}
	return cmp.Or(err, inspect.Term(term, own))
}

// SetHeartbeatHandler does nothing. Raft's shortcut for heartbeats would acknowledge beside raft's
// main loop, out of order with votes (Rule "serial").
func (g *Guard) SetHeartbeatHandler(shortcut func(raft.RPC)) { bypass(g, shortcut) }
