package lease

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/internal/hint"
)

// Ranking determines which of several candidates should win an election.
type Ranking struct {
	Order    func() []raft.ServerID // the voters except the failed leader, best candidate first
	Handicap func() time.Duration   // extra delay before this member campaigns, if it is unhealthy
	Grace    func() time.Duration   // how long the old leader waits to regain its lease; 0 if it does not
	Crowd    *raftio.Crowd          // the other groups of this host; may be nil
}

// campaign staggers the candidates after a leader failure. All followers detect
// the failure at almost the same time, and simultaneous candidates would split
// the vote. It only controls the timing of pre-votes (Raft dissertation §9.6);
// safety does not depend on it.
type campaign struct {
	Ranking
	self   raft.ServerID
	detect func() time.Duration
	now    func() Instant
	heard  func() (Instant, raft.ServerID) // see [Protocol.LastHeard]
	lost   func() (Instant, raft.ServerID) // see [Protocol.Lost]

	voting voting // the election that follows a successful campaign

	mu           Mutex
	grantedTo    raft.ServerID // the last candidate granted a pre-vote
	grantedAt    Instant       // when it was granted
	acceptedAt   Instant       // when this member last accepted a peer's pre-vote
	lastRequest  Instant       // time of the last incoming pre-vote request
	firstRequest Instant       // time of the first such request after a quiet period
	began        Instant       // when this member last began a campaign
	beganWithout raft.ServerID // the leader that it had lost then
	interrupted  Instant       // the last time of contact with a leader that came just after such a campaign
}

func newCampaign(p *Protocol, r Ranking) *campaign {
	return &campaign{Ranking: r, self: p.self, detect: p.Detect, now: p.now, heard: p.LastHeard, lost: p.Lost}
}

// preVoteInterval is the delay before a rejected pre-vote is retried.
func preVoteInterval(detect time.Duration) time.Duration {
	return max(detect/100, 5*time.Millisecond)
}

// delay returns the wait before a campaign's first pre-vote. A better rank
// means a shorter wait.
func (c *campaign) delay() time.Duration {
	rank := max(0, slices.Index(c.Order(), c.self))
	return time.Duration(rank)*max(c.detect()/50, preVoteInterval(c.detect())) + c.Handicap()
}

// begin records that this member campaigns.
func (c *campaign) begin() {
	since, lost := c.lost()
	c.wasInterrupted(since, lost) // judges the last campaign, before its start is overwritten
	c.mu.Lock()
	defer c.mu.Unlock()
	c.began = c.now()
	c.beganWithout = lost
}

// wasInterrupted reports whether the last contact with a leader, at that time, only interrupted this member's campaigns.
// The end of a partition delivers heartbeats that were sent at its beginning.
func (c *campaign) wasInterrupted(at Instant, leader raft.ServerID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.beganWithout == leader && c.began <= at && at.Sub(c.began) <= 2*c.detect() {
		c.interrupted = at
	}
	return at != 0 && c.interrupted == at
}

// noteRequest records an incoming pre-vote request, and returns when the present series of requests began.
func (c *campaign) noteRequest() (first Instant) {
	now := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastRequest == 0 || now.Sub(c.lastRequest) > c.detect()/2 {
		c.firstRequest = now
	}
	c.lastRequest = now
	return c.firstRequest
}

// awaitsBetterCandidate reports whether candidate must wait for the better ones. Each gets T/5, which covers the skew
// in detection between two members, or a round trip. The time counts from the first request, because a better
// candidate's request is just as slow. The best candidate does not claim that time if it is unlikely to win: it is
// unhealthy, or candidate has a longer log and so refuses it.
func (c *campaign) awaitsBetterCandidate(candidate raft.ServerID, longerLog bool, first Instant) bool {
	order := c.Order()
	detect := c.detect()
	rank := slices.Index(order, candidate)
	heard, _ := c.heard()
	if rank <= 0 || heard == 0 {
		return false
	}
	promiseEnd := heard.Add(promiseFor(detect))
	until := min(max(first, promiseEnd), heard.Add(2*detect)).Add(detect / 5)
	if order[0] == c.self && (longerLog || c.Handicap() > 0) {
		until = promiseEnd.Add(max(detect/25, 2*preVoteInterval(detect)))
	}
	return c.now() < until.Add(time.Duration(rank-1)*detect/5)
}

// awaitsOldLeader reports whether candidate must wait for the previous leader. After a quorum loss the members
// reconnect one by one. The previous leader has kept its VIPs and service and should win, so other candidates get no
// pre-vote for 3 T after the first request: its next campaign begins within 2 T, and may need new connections. If
// only the leader failed, the first request arrives soon after T, and nobody waits. The previous leader itself knows
// that it has not failed. It cannot go by the silence, which a late acknowledgement shortens.
func (c *campaign) awaitsOldLeader(candidate raft.ServerID, first Instant) bool {
	since, lost := c.lost()
	silence := first.Sub(since)
	detect := c.detect()
	quorumLost := lost == c.self || silence > detect*3/2 || c.wasInterrupted(since, lost)
	inGrace := c.Grace() > 0 && silence < detect+c.Grace()
	return candidate != lost && quorumLost && inGrace && c.now().Sub(first) < 3*detect
}

// grant records a pre-vote granted to candidate, which should then request votes
// immediately. It returns false if this member or a better candidate may be
// about to request votes.
func (c *campaign) grant(candidate raft.ServerID, longerLog bool) bool {
	// The request is noted even if it is refused, since both waits count from the first request of a series.
	if first := c.noteRequest(); c.awaitsBetterCandidate(candidate, longerLog, first) || c.awaitsOldLeader(candidate, first) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// On slow disks the request has waited for an election that is about to have a winner, whom it would depose.
	if v := c.voting.state(); c.isRecent(c.acceptedAt) || c.isRecent(v.votedAt) || v.busy > 0 {
		return false
	}
	c.grantedTo = candidate
	c.grantedAt = c.now()
	c.Crowd.Support(candidate)
	return true
}

// awaitsBusyBest reports whether the best candidate is still working through the elections of this host's other groups. A
// second candidate would slow it down, and could split the vote. A campaign that began at start waits for at most T.
func (c *campaign) awaitsBusyBest(start Instant) bool {
	if !c.Crowd.IsLarge() || c.now().Sub(start) > c.detect() {
		return false
	}
	order := c.Order()
	return len(order) > 0 && order[0] != c.self && c.Crowd.IsCampaigning(order[0], c.detect()*2/5)
}

// recentlyGranted reports whether this member has just granted a pre-vote. It then delays
// its own pre-votes to let the candidate's RequestVote arrive.
func (c *campaign) recentlyGranted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isRecent(c.grantedAt)
}

// takeFrom reports whether this member may use a pre-vote granted by peer. If
// two members granted each other one, the lower-ranked member yields. preferred
// is the one of the two that the peer ranks higher, or empty if it did not say.
// The rankings differ while only one of them has applied a health report; both
// would then yield, or neither. In that case the lower ID wins.
func (c *campaign) takeFrom(peer, preferred raft.ServerID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isRecent(c.grantedAt) {
		winner := c.better(c.grantedTo)
		if c.grantedTo == peer && preferred != "" && preferred != winner {
			winner = min(c.self, peer)
		}
		if winner != c.self {
			return false
		}
	}
	c.acceptedAt = c.now()
	return true
}

// tookWithin reports whether this member accepted a pre-vote less than d ago.
func (c *campaign) tookWithin(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acceptedAt != 0 && c.now().Sub(c.acceptedAt) < d
}

// better returns whichever of this member and other ranks higher.
func (c *campaign) better(other raft.ServerID) raft.ServerID {
	if order := c.Order(); slices.Index(order, other) < slices.Index(order, c.self) {
		return other
	}
	return c.self
}

// preferencePrefix marks the result of [campaign.better] in the address field
// of a granted pre-vote. Raft does not read that field.
const preferencePrefix = "prefers "

// preferredIn returns the preference in a pre-vote response, if it has one.
func preferredIn(resp *raft.RequestPreVoteResponse) raft.ServerID {
	if id, ok := strings.CutPrefix(string(resp.Addr), preferencePrefix); ok {
		return raft.ServerID(id)
	}
	return ""
}

// isRecent reports whether at is no longer ago than the longest supported round trip.
func (c *campaign) isRecent(at Instant) bool {
	return at != 0 && c.now().Sub(at) <= c.detect()/5
}

// sleep blocks for d, or fails when done is closed.
func sleep(d time.Duration, done <-chan struct{}) error {
	if d <= 0 {
		return nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-done:
		return errClosed
	}
}

// handlePreVote passes a pre-vote request to Raft, unless the lease rules or
// the ranking forbid granting it.
func (g *Guard) handlePreVote(call raft.RPC, c *raft.RequestPreVoteRequest) (any, error) {
	refused := &raft.RequestPreVoteResponse{RPCHeader: g.header(), Term: g.raft.Term()}
	isMissed := g.hasMissed(c.RPCHeader, c.LastLogIndex, c.LastLogTerm)
	candidate, ok := g.eligible(c.RPCHeader, c.Term, false, isMissed)
	if !ok || g.protocol.awaitsRestart(candidate) {
		return refused, nil
	}
	if isMissed || g.protocol.sponsors(candidate) { // Raft would look for it in its configuration
		return &raft.RequestPreVoteResponse{RPCHeader: g.header(), Term: max(c.Term, refused.Term), Granted: c.Term >= refused.Term}, nil
	}
	// Raft is asked before the ranking. [campaign.grant] holds back this member's own campaign, which must not happen
	// for a candidate that Raft refuses.
	response, err := g.pass(call, c)
	if v, is := response.(*raft.RequestPreVoteResponse); err == nil && is && v.Granted {
		// With a slow disk, this member's own vote requests may not have left yet.
		if (g.isCandidateIn(c.Term) && g.campaign.tookWithin(g.protocol.Detect())) || !g.campaign.grant(candidate, c.LastLogIndex > g.raft.LastIndex()) {
			return refused, nil
		}
		v.Addr = []byte(preferencePrefix + g.campaign.better(candidate))
	}
	return response, err
}

// RequestPreVote waits for this member's turn and then sends the request. It
// retries a rejection or a quick error while the campaign lasts: a pre-vote
// changes no state, the peer may not have detected the leader failure yet, and
// Raft itself would retry only after an election timeout.
func (g *Guard) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	p := g.protocol
	start := p.now()
	if since, lost := p.Lost(); lost != p.self {
		g.stages.detected(since, start)
	}
	var failure error
	g.campaign.begin()
	wait := g.campaign.delay()
	if p.resumesLease() {
		wait = 0
	}
	for failures := 0; ; {
		if err := sleep(wait, g.ending); err != nil {
			return err
		}
		// The state is checked after each wait, in which a leader may have appeared.
		if !g.raft.Campaigning(args.Term) || p.now().Sub(start) > max(3*p.RaftDetect(), 2*electionTimeout(p.RaftDetect(), p.raft.Configuration())) {
			return cmp.Or(failure, errors.New("no longer a candidate"))
		}
		wait = preVoteInterval(p.Detect())
		yields := g.campaign.recentlyGranted() || g.campaign.awaitsBusyBest(start) || p.awaitsRestart(p.self)
		if yields || p.mayVote(args.Term, p.self, false) != nil {
			continue
		}
		sent := p.now()
		*resp, failure = g.preVote(id, target, args)
		switch {
		case isBusy(failure): // the peer is up, and has made this request wait already
		case failure != nil && !g.worthRetrying(sent, failure):
			return failure
		case failure != nil:
			wait = retryDelay(p.Detect(), failures)
			failures++
		case resp.Granted && g.campaign.takeFrom(id, preferredIn(resp)):
			g.stages.preVoted(p.now())
			g.campaign.voting.update(func(s *votingState) { s.supporter = id })
			// This precedes the return, since Raft may start its timer and its writes as soon as it has the pre-vote.
			g.suspendForOwnWrites()
			return nil
		case !resp.Granted && resp.Term > args.Term:
			return nil
		case g.campaign.Crowd.IsLarge(): // the longer the campaign and the answers take, the less often it asks
			wait = max(wait, min(p.now().Sub(start)/4, p.Detect()/5), p.now().Sub(sent))
		}
	}
}

// preVote sends one pre-vote request. It is hedged unless it goes to an object
// store, which is always slow.
func (g *Guard) preVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest) (raft.RequestPreVoteResponse, error) {
	call := func() (resp raft.RequestPreVoteResponse, err error) {
		err = g.wire.RequestPreVote(id, target, args, &resp)
		return resp, checkResponse(id, args.Term, resp.RPCHeader, resp.Term, err)
	}
	if IsStored(id) {
		return call()
	}
	return hedgedLate(&g.hedge, call)
}

// RequestVote sends a hedged vote request. For up to T it retries a quick error,
// which would otherwise cost an election timeout. It goes on while another voter
// is busy, whose disk may hang. An object-store witness has its own retries.
func (g *Guard) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) (err error) {
	p := g.protocol
	// This suspension begins before awaitOwnVote ends the one for the own writes, so that no gap lies between them.
	if g.expectsVoteOf(id, args.LeadershipTransfer) {
		defer g.SuspendElectionTimeout()()
	}
	g.awaitOwnVote(args.Term)
	start := p.now()
	// Raft shares args between the requests to all voters, so a copy is changed.
	if p.isRaised(args.Term) {
		ordinary := *args
		ordinary.LeadershipTransfer = false
		args = &ordinary
	}
	g.stages.campaigned(args.Term, args.LeadershipTransfer)
	for failures := 0; ; failures++ {
		sent := p.now()
		*resp, err = hedgedLate(&g.hedge, func() (raft.RequestVoteResponse, error) { return g.awaitVote(id, target, args) })
		if err == nil {
			g.campaign.voting.noteAnswer(args.Term)
		}
		if err == nil && resp.Granted {
			g.stages.voted(args.Term, p.now())
		}
		failedQuickly := g.worthRetrying(sent, err) && p.now().Sub(start) <= p.Detect()
		awaitsOthers := g.campaign.voting.state().busy > 0 && hint.Of(err) == "" && g.mayRepeat(start)
		retriable := err != nil && !IsStored(id) && (failedQuickly || awaitsOthers)
		if !retriable || !g.isCandidateIn(args.Term) {
			return err
		}
		if sleep(retryDelay(p.Detect(), failures), g.ending) != nil || !g.isCandidateIn(args.Term) {
			return err
		}
	}
}

// isCandidateIn reports whether this member is a candidate that has entered term.
func (g *Guard) isCandidateIn(term uint64) bool { return g.raft.Campaigning(term + 1) }

// worthRetrying reports whether to repeat a request that has just failed. A slow
// one has been hedged already, and more would add to a peer's overload. An error
// with a hint is a refusal, as of a removed member: the peer would count the
// retries as failed handshakes, and then turn away this host's leave and join too.
func (g *Guard) worthRetrying(sent Instant, err error) bool {
	return g.protocol.now().Sub(sent) < g.protocol.Detect()/5 && hint.Of(err) == ""
}

// retryDelay returns the wait after a request has failed. The first retries
// come quickly, since each may only discard a stale pooled connection.
func retryDelay(detect time.Duration, earlierFailures int) time.Duration {
	const pooled = 3
	if earlierFailures < pooled {
		return time.Millisecond
	}
	return detect / 5
}
