package lease

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/internal/events"
)

// This file puts the lease rules between Raft and the network. It passes each RPC to the [Protocol] at the moments that
// matter: before Raft sees a request, before Raft's response leaves, and before and after each request of this member.
//
// An acknowledgement is a successful response to the leader. It includes a promise to vote for no other member for
// 0.95 T, where T is the failure detection timeout, and the leader's lease rests on a majority of such promises. Raft
// knows nothing of promises, and a goroutine can stall between Raft's decision and the response. So the guard checks
// again afterwards, and replaces a response that has become forbidden with an error. To the sender, the error is a lost
// message.
//
// Requests and votes also carry their sender's bound, the longest T that it may use, in fields that Raft does not read.
// Rule names refer to docs/design.md. leftOut, stallPoint and bypass do nothing in production; mutation tests use them
// to disable a rule or to stall a goroutine.

// handleSerially passes incoming RPCs to Raft one at a time: the next one starts only after the previous response has
// been checked against the rules (Rule "serial").
func (g *Guard) handleSerially(call raft.RPC) (any, error) {
	g.serial.Lock()
	defer g.serial.Unlock()
	return g.handle(call)
}

// HearNow acknowledges a heartbeat without waiting for Raft, for another RPC or for the disk, and reports whether it did.
// Otherwise the caller must use [Guard.Hear]. Raft gets every third heartbeat afterwards, so that it does not campaign.
//
// The acknowledgement makes a promise like any other (Rule "promise"). It cannot overtake a vote, although Raft may be
// granting one: promises and votes are checked under the protocol's lock, and each rules the other out (Rule "serial").
func (g *Guard) HearNow(c *raft.AppendEntriesRequest) bool {
	p := g.protocol
	// The protocol has forgotten the votes from before the start, so the heartbeat must not be of a term before Raft's.
	term := g.raft.Term()
	if term == 0 || c.Term < term || raftio.CheckTerm(c.Term, term) != nil {
		return false
	}
	// A new leader is for Raft to see, and so is any leader if Raft has begun to campaign. But a Raft that is busy may be
	// waiting for a disk that cannot store the leader's term. The promise needs no disk.
	acked := g.following.lastAck()
	age := p.now().Sub(acked.at)
	isFollowing := acked.term == c.Term && age < p.Length() && !g.raft.Campaigning(c.Term+1)
	if !isFollowing && !g.serial.held.Load() {
		return false
	}
	// The promise is recorded before the caller sends the acknowledgement, on which the leader's lease will rest.
	leader := p.internID(c.ID)
	if p.promiseCovering(c.Term, leader, decodeBound(c.Leader)) != nil {
		return false
	}
	if !isFollowing {
		g.following.unseen.Store(&leadership{leader, c.Term})
	}
	// Heartbeats are 0.15 T apart, so this is the third since Raft has seen one.
	if !isFollowing || age >= p.Detect()*2/5 {
		g.remindRaft(*c)
	}
	return true
}

// handle dispatches one RPC. Each RPC type that a rule depends on has its own
// method.
func (g *Guard) handle(call raft.RPC) (any, error) {
	// Raft trusts its peers, and would panic on some malformed requests.
	if err := raftio.CheckCall(call.Command, g.raft.Term()); err != nil {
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
		return g.handleTimeoutNow(call, c)
	case *raft.InstallSnapshotRequest:
		return g.handleSnapshot(call, c)
	default:
		return g.pass(call, call.Command)
	}
}

// handleAppend passes AppendEntries to Raft, and records a promise to the
// leader before a successful response is sent (Rule "promise").
func (g *Guard) handleAppend(call raft.RPC, c *raft.AppendEntriesRequest, pass pass) (any, error) {
	leader := g.protocol.internID(c.ID)
	if leader == "" {
		return nil, errors.New("refused: a leader without an id")
	}
	// The first check keeps Raft from following a leader that this member must not acknowledge. The promise below
	// repeats the check, because the member may vote or campaign while Raft works.
	if err := g.protocol.mayFollow(c.Term, leader); err != nil {
		if now := g.raft.Term(); now > c.Term { // tell the stale leader about the newer term
			return &raft.AppendEntriesResponse{RPCHeader: g.header(), Term: now}, nil
		}
		return nil, fmt.Errorf("refused: %w", err)
	}
	// The leader's bound is recorded first, since the promise below must cover it.
	g.protocol.learnBound(c.Leader)
	response, err := g.appendAfterSnapshot(call, c, pass)
	stallPoint()
	if a, ok := response.(*raft.AppendEntriesResponse); err == nil && ok && a.Success && a.Term == c.Term {
		// The promise follows Raft's answer, so that only a leader whom Raft accepts gets one. The promise precedes the
		// response, so that the leader never counts a promise that was not made.
		if err := g.protocol.promise(c.Term, leader); err != nil {
			return nil, fmt.Errorf("withdrawn: %w", err)
		}
		g.following.noteAck(c.Term, g.protocol.now())
	}
	return response, err
}

// handleVote consults the protocol twice: before Raft sees the request, and
// before a granted vote is sent (Rule "votes").
func (g *Guard) handleVote(call raft.RPC, c *raft.RequestVoteRequest) (any, error) {
	// The candidate's bound comes first, because it may extend the quarantine that the next line checks.
	g.protocol.learnBound(c.Candidate)
	isMissed := g.hasMissed(c.RPCHeader, c.LastLogIndex, c.LastLogTerm)
	candidate, ok := g.eligible(c.RPCHeader, c.Term, c.LeadershipTransfer, isMissed)
	if !ok {
		return &raft.RequestVoteResponse{RPCHeader: g.header(), Term: g.raft.Term()}, nil
	}
	asked := *c
	// The mutant also disables Raft's own, weaker rule: no vote while a leader is
	// known.
	if leftOut(rulePromise) {
		asked.LeadershipTransfer = true
	}
	if isMissed || g.protocol.sponsors(candidate) {
		asked.ID = nil // or Raft looks for it in its configuration
	}
	// Raft stores a vote under the candidate's address, and repeats it to that address without comparing the logs. The
	// member that this candidate has replaced may have the same address.
	if isMissed {
		asked.Addr = c.ID
	}
	// Until Raft has entered the candidate's term, a late acknowledgement can still renew this member's own lease. That
	// is why the protocol is asked again below.
	response, err := g.pass(call, &asked)
	stallPoint()
	if v, is := response.(*raft.RequestVoteResponse); err == nil && is && v.Granted {
		if err := g.protocol.vote(c.Term, candidate, c.LeadershipTransfer); err != nil {
			return nil, fmt.Errorf("withdrawn: %w", err)
		}
		g.campaign.Crowd.Support(candidate)
		v.Peers = EncodeBound(g.protocol.Bound())
		events.Voted.Debug(g.log, zap.String("member", string(candidate)), zap.Uint64("term", c.Term))
	}
	return response, err
}

// eligible returns the candidate and whether the rules allow voting for it
// (Rule "votes"). The local configuration must list this member, and the candidate with
// its address, unless isMissed, which is the result of [Guard.hasMissed].
// A restored member goes by its sponsor's configuration instead (Rule "restore").
//
// This member may vote even if its configuration lists it as a non-voter.
// Candidates only ask voters, so the entry that promotes it exists and has just
// not arrived. Without this vote, a single-member cluster that was adding its
// second member could never elect a leader again.
func (g *Guard) eligible(h raft.RPCHeader, term uint64, transfer, isMissed bool) (candidate raft.ServerID, ok bool) {
	candidate = raft.ServerID(h.ID)
	members := g.raft.Configuration().Servers
	isCandidate := func(s raft.Server) bool { return s.ID == candidate && s.Address == g.wire.DecodePeer(h.Addr) }
	isSelf := func(s raft.Server) bool { return s.ID == g.protocol.self }
	listed := (isMissed || slices.ContainsFunc(members, isCandidate)) && slices.ContainsFunc(members, isSelf)
	known := h.ProtocolVersion == raft.ProtocolVersionMax && candidate != "" && (listed || g.protocol.sponsors(candidate))
	return candidate, known && g.protocol.mayVote(term, candidate, transfer) == nil
}

// hasMissed reports whether a candidate, whose log ends with index and term, has become a voter by entries that this member
// lacks. The candidate's own configuration counts then (Raft dissertation §4.1). It refuses its vote to this member for
// the older log, so without this member's vote neither could be elected.
func (g *Guard) hasMissed(h raft.RPCHeader, index, term uint64) bool {
	voter := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(h.ID), Address: g.wire.DecodePeer(h.Addr)}
	if slices.Contains(g.raft.Configuration().Servers, voter) {
		return false
	}
	ownIndex, ownTerm := g.raft.LastEntry()
	return term > ownTerm || (term == ownTerm && index > ownIndex)
}

// handleTimeoutNow accepts TimeoutNow only from a leader that has abdicated in
// the current term (Rule "take-over call").
func (g *Guard) handleTimeoutNow(call raft.RPC, c *raft.TimeoutNowRequest) (any, error) {
	if len(c.ID) <= raftio.StampSize {
		return nil, errors.New("refused: take-over call without a term")
	}
	term := binary.BigEndian.Uint64(c.ID)
	leader := c.ID[raftio.StampSize:]
	if leftOut(ruleTakeOver) {
		term = g.raft.Term()
	}
	if term != g.raft.Term() {
		return nil, fmt.Errorf("refused: take-over call of term %d", term)
	}
	// The protocol accepts the request before Raft sees it. Raft campaigns at once, and the promise to the leader would
	// still forbid that candidacy.
	if err := g.protocol.acceptTimeoutNow(term, raft.ServerID(leader)); err != nil {
		return nil, fmt.Errorf("refused: %w", err)
	}
	// Raft gets the request without the term that [stamp] has added.
	plain := *c
	plain.ID = leader
	return g.pass(call, &plain)
}

// TimeoutNow transfers leadership to a peer (Raft dissertation §3.10). The
// request is sent only after this member has abdicated in its current term
// (Rule "abdication"), and carries that term (Rule "take-over call").
func (g *Guard) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	term := g.raft.Term()
	if !g.protocol.HasAbdicated(term) {
		return fmt.Errorf("take-over call in term %d without abdication", term)
	}
	stamped := *args
	stamped.ID = stamp(term, args.ID)
	return g.wire.TimeoutNow(id, target, &stamped, resp)
}

// CallSuccessor is [Guard.TimeoutNow] for a leader whose Raft waits for its disk, and so would never send the request.
func (g *Guard) CallSuccessor(id raft.ServerID, target raft.ServerAddress) error {
	return g.TimeoutNow(id, target, &raft.TimeoutNowRequest{RPCHeader: g.header()}, new(raft.TimeoutNowResponse))
}

// stamp prefixes the sender's ID in a TimeoutNow request with the term in which
// the sender abdicated. Raft's own request has no term, so members would obey a
// stale one.
func stamp(term uint64, id []byte) []byte {
	return append(binary.BigEndian.AppendUint64(nil, term), id...)
}

// append sends AppendEntries, and counts a successful response in the same term towards the lease (Rule "send time").
func (g *Guard) append(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest) (resp raft.AppendEntriesResponse, err error) {
	if err := g.protocol.maySend(args.Term); err != nil {
		return resp, err
	}
	own := *args
	own.Leader = EncodeBound(g.protocol.Bound())
	// The clock is read before the request leaves. The peer's promise begins later, and so outlasts the lease, however
	// long the request or the response is delayed.
	sent := g.protocol.now()
	err = g.wire.AppendEntries(id, target, &own, &resp)
	if err = checkResponse(id, args.Term, resp.RPCHeader, resp.Term, err); err == nil {
		g.recordResponse(id, Heartbeat{Term: args.Term, Sent: sent}, Answer{resp.Term, resp.Success})
	}
	return resp, err
}

// recordResponse passes a peer's AppendEntries response to the protocol. Only a success in the term of the request is
// an acknowledgement; a rejection comes without a promise.
func (g *Guard) recordResponse(id raft.ServerID, h Heartbeat, a Answer) {
	if leftOut(ruleSendTime) {
		h.Sent = g.protocol.now()
	}
	switch {
	case a.Success && a.Term == h.Term:
		g.logSlowAck(id, g.protocol.Acknowledged(h.Term, id, h.Sent))
	case a.Term > h.Term:
		g.protocol.noteLaterTerm(h.Term)
	}
}

// Speak returns the heartbeat for a member to include in the next batch, or
// false if none is due. now is taken as the send time, so the batch must be
// sent after now was read (Rule "send time").
func (g *Guard) Speak(to raft.ServerID, now Instant) (Heartbeat, bool) {
	if term := g.pacer.due(to, now); term != 0 {
		return Heartbeat{Term: term, Sent: now, Bound: g.protocol.Bound()}, true
	}
	return Heartbeat{}, false
}

// Answered records a member's response to a batched heartbeat. h must come from
// Speak, and by must be the connection's authenticated peer. A non-nil err
// means that there was no response to this heartbeat.
func (g *Guard) Answered(by raft.ServerID, h Heartbeat, a Answer, err error) {
	if err = cmp.Or(err, raftio.CheckTerm(a.Term, h.Term)); err == nil {
		g.recordResponse(by, h, a)
	}
	g.pacer.recordResponse(by, h, a, err)
}

// vote records the candidacy (Rule "serial") and then sends RequestVote. It
// retries once if a pooled connection was broken.
func (g *Guard) vote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest) (resp raft.RequestVoteResponse, err error) {
	// The candidacy is this member's own vote. It is recorded before the request leaves, so that no leader of an
	// earlier term is acknowledged once this election can be won.
	if err := g.protocol.recordCandidacy(args.Term, args.LeadershipTransfer); err != nil {
		return resp, fmt.Errorf("no candidacy: %w", err)
	}
	own := *args
	own.Candidate = EncodeBound(g.protocol.Bound())
	err = g.wire.RequestVote(id, target, &own, &resp)
	if isBroken(err) {
		resp = raft.RequestVoteResponse{}
		err = g.wire.RequestVote(id, target, &own, &resp)
	}
	// The vote carries the voter's bound, which can show that this member's quarantine was too short.
	if err = checkResponse(id, args.Term, resp.RPCHeader, resp.Term, err); err == nil && resp.Granted {
		err = g.protocol.mayCount(resp.Peers, args.LeadershipTransfer)
	}
	return resp, err
}

// checkResponse validates a response, which must come from the member that was asked (Rule "identity"): the address may
// since have passed to another member, with a new disk and no record of the old one's promises and votes. own is the
// request's term, and term the response's.
func checkResponse(asked raft.ServerID, own uint64, by raft.RPCHeader, term uint64, err error) error {
	if err == nil && raft.ServerID(by.ID) != asked {
		return fmt.Errorf("member %s was asked, %q has answered", asked, by.ID)
	}
	return cmp.Or(err, raftio.CheckTerm(term, own))
}

// SetHeartbeatHandler does nothing. Raft's heartbeat fast path would
// acknowledge outside its main loop, unordered with respect to votes (Rule
// "serial").
func (g *Guard) SetHeartbeatHandler(shortcut func(raft.RPC)) { bypass(g, shortcut) }
