package lease

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Ranking determines which of several candidates should win an election.
type Ranking struct {
	Order    func() []raft.ServerID // the voters except the failed leader, best candidate first
	Handicap func() time.Duration   // extra delay before this member campaigns, if it is unhealthy
	Grace    func() time.Duration   // how long the old leader waits to regain its lease; 0 if it does not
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

	mu    Mutex
	given raft.ServerID // the last candidate granted a pre-vote
	at    Instant       // when it was granted
	taken Instant       // when this member last accepted a peer's pre-vote
	asked Instant       // time of the last incoming pre-vote request
	met   Instant       // time of the first such request after a quiet period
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

// early reports whether candidate must wait for a better one that may not have
// detected the leader failure yet. If this member is the best candidate, it is
// about to detect the failure and the wait is short. Otherwise it cannot know
// the best candidate's state, and waits for the maximum skew in detection
// between two members.
func (c *campaign) early(candidate raft.ServerID) bool {
	order := c.Order()
	if len(order) == 0 || order[0] == candidate || !slices.Contains(order, candidate) {
		return false
	}
	grace := c.detect() / 5
	if order[0] == c.self {
		grace = max(c.detect()/25, 2*preVoteInterval(c.detect()))
	}
	heard, _ := c.heard()
	return heard != 0 && c.now() < heard.Add(c.detect()+grace)
}

// yields reports whether candidate must wait for the previous leader. After a
// quorum loss the members reconnect one by one. The previous leader has kept
// its VIPs and service and should win, so other candidates get no pre-vote for
// T after the first request. If only the leader failed, the first request
// arrives soon after and nobody waits.
func (c *campaign) yields(candidate raft.ServerID) bool {
	now, grace := c.now(), c.Grace()
	since, lost := c.lost()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.asked) > c.detect()/2 {
		c.met = now
	}
	c.asked = now
	silence := c.met.Sub(since)
	return candidate != lost && silence > 2*c.detect() && silence < c.detect()+grace && now.Sub(c.met) < c.detect()
}

// give records a pre-vote granted to candidate, which should then request votes
// immediately. It returns false if this member or a better candidate may be
// about to request votes.
func (c *campaign) give(candidate raft.ServerID) bool {
	if c.early(candidate) || c.yields(candidate) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fresh(c.taken) {
		return false
	}
	c.given, c.at = candidate, c.now()
	return true
}

// holds reports whether this member has just granted a pre-vote. It then delays
// its own pre-votes to let the candidate's RequestVote arrive.
func (c *campaign) holds() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fresh(c.at)
}

// take reports whether this member may use a pre-vote granted by a peer. If two
// members granted each other one, the lower-ranked member yields.
func (c *campaign) take() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	order := c.Order()
	if c.fresh(c.at) && slices.Index(order, c.given) < slices.Index(order, c.self) {
		return false
	}
	c.taken = c.now()
	return true
}

func (c *campaign) fresh(at Instant) bool {
	return at != 0 && c.now().Sub(at) <= min(c.detect()/5, 100*time.Millisecond)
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
	candidate, ok := g.eligible(c.RPCHeader, c.Term, false)
	if !ok {
		return refused, nil
	}
	response, err := g.pass(call, c)
	if v, is := response.(*raft.RequestPreVoteResponse); err == nil && is && v.Granted {
		if !g.campaign.give(candidate) {
			return refused, nil
		}
	}
	return response, err
}

// RequestPreVote waits for this member's turn and then sends the request. It
// retries a rejection while the campaign lasts: a pre-vote changes no state,
// and the peer may not have detected the leader failure yet.
func (g *Guard) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	p := g.protocol
	start := p.now()
	wait := g.campaign.delay()
	for {
		if err := sleep(wait, g.done); err != nil {
			return err
		}
		if !g.raft.Campaigning(args.Term) || p.now().Sub(start) > max(3*p.Detect(), 2*electionTimeout(p.Detect(), p.raft.Configuration())) {
			return errors.New("no longer a candidate")
		}
		wait = preVoteInterval(p.Detect())
		if g.campaign.holds() || p.mayVote(args.Term, p.self, false) != nil {
			continue
		}
		*resp = raft.RequestPreVoteResponse{}
		err := g.wire.RequestPreVote(id, target, args, resp)
		err = answered(id, args.Term, resp.RPCHeader, resp.Term, err)
		if err == nil && resp.Granted && !g.campaign.take() {
			continue // this member has yielded to a better candidate in the meantime
		}
		if err == nil && (resp.Granted || resp.Term > args.Term) {
			return nil
		}
		if err != nil && !isBroken(err) {
			return err
		}
	}
}
