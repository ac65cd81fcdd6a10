package castingvote

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/dirtylog"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// What a host of a pair knows of its peer, and what it tells the peer and the daemon. Nothing here blocks.

// lastContact returns the time of the last sign of the peer, in any group, or else of the start.
func (p *Pairing) lastContact(s *pairState) lease.Instant {
	last := max(p.started, s.heard, s.seen)
	for _, c := range p.votes() {
		last = max(last, p.lastContactIn(c, s))
	}
	return last
}

func (p *Pairing) lastContactIn(c *Casting, s *pairState) lease.Instant {
	heard, _ := c.group.Protocol.LastHeard()
	if s.mute { // acknowledging a heartbeat needs no disk
		return heard
	}
	return max(heard, c.group.Protocol.LastAcked(p.peer(s.Ledger)))
}

func (p *Pairing) silentFor(s *pairState) time.Duration {
	last := p.lastContact(s)
	return p.host.Cluster.Now().Sub(last)
}

// isUnanswered reports whether this host's calls have failed for T although it has heard of its peer.
func (p *Pairing) isUnanswered(s *pairState) bool {
	return s.calling != 0 && p.lastContact(s).Sub(s.calling) > p.host.Cluster.Detect()
}

// isOneWay is [pair.Status.OneWay]. After a takeover, its winner first gets the time to serve.
func (p *Pairing) isOneWay(s *pairState) bool {
	n := p.host.Cluster
	current := s.consents && n.Now().Sub(s.heard) < n.Detect()
	justDecided := s.decided != 0 && n.Now().Sub(s.decided) < 2*n.Detect()
	return current && !justDecided && (s.standing.Unanswered || p.isUnanswered(s))
}

func (p *Pairing) diskHangs() bool {
	return slices.ContainsFunc(p.votes(), func(c *Casting) bool { return c.group.Data.Condition().Hangs })
}

// heldGroups is [pair.Standing.Holds].
func (p *Pairing) heldGroups() (names []string) {
	for _, c := range p.votes() {
		if c.hasVIPs() && c.holds() {
			names = append(names, c.group.Info.Name)
		}
	}
	return names
}

// isMute reports whether this host takes part in no exchange, so that its peer can take over (Rule "contact"): with a
// hung disk and no usable casting vote, this host can neither vote nor hold.
func (p *Pairing) isMute() bool {
	s := p.state.Load()
	return p.diskHangs() && len(p.heldGroups()) == 0 && (!s.active || p.keepsNone(s))
}

// standing returns what this host tells its peer about its service.
func (p *Pairing) standing(s *pairState) pair.Standing {
	own := pair.Standing{Holds: p.heldGroups(), Outbid: s.outbid, Unanswered: p.isUnanswered(s), PeerRank: s.standing.Rank, Sight: s.sight}
	if !s.sight.LastAnswer.IsZero() {
		own.MissedFor = time.Since(s.sight.LastAnswer)
	}
	for _, c := range p.votes() {
		if me := c.reporter.Reported(); c.hasVIPs() && me.Able && me.Healthy {
			own.Healthy = append(own.Healthy, c.group.Info.Name)
		}
		if t := c.tenures.LastTenure(); t.Lasts() && slices.Contains(own.Holds, c.group.Info.Name) {
			own.Tenure = max(own.Tenure, t.Began)
		}
	}
	return own
}

// Tell implements [pair.Votes].
func (p *Pairing) Tell(sight pair.Sight) {
	if !p.state.Load().sight.Equal(sight) {
		p.update(func(s *pairState) { s.sight = sight })
		p.due.Send()
	}
}

// keepsNone reports whether the ledger has all votes with the peer.
func (p *Pairing) keepsNone(s *pairState) bool {
	return !slices.ContainsFunc(p.votes(), func(c *Casting) bool { return s.Ledger.Vote(c.group.Info.ID).Keeper == string(c.group.Self) })
}

// isWhole reports whether this host would have no reason to fence its peer in a split: this host can use all votes, is
// not about to give one away, and has no evidence that a service may run on the peer. The peer cannot rule out such
// evidence by itself, since its copies of the logs may lag, and are not applied after a start.
func (p *Pairing) isWhole(peer raft.ServerID) bool {
	isPeer := func(h cluster.Holder) bool { return h.ID == string(peer) }
	for _, c := range p.votes() {
		if c.lacks() || c.group.Leader() == peer || !c.replicator.HasState() {
			return false
		}
		if slices.ContainsFunc(dirtylog.Unreleased(c.group.Machine.State()), isPeer) {
			return false
		}
	}
	return !slices.ContainsFunc(p.records.Records(), func(r dirty.Record) bool { return r.ID == string(peer) && len(r.Runs) > 0 })
}

// isPeerWhole is [pair.Status.PeerIsWhole]. The own ledger does not show that the peer lacks no vote, since a move may be
// on its way. So the peer must have said so, after this host last led.
func (p *Pairing) isPeerWhole(s *pairState) bool {
	peer := p.peer(s.Ledger)
	return s.whole != 0 && s.Ledger.Agrees(s.theirs) && p.keepsNone(s) &&
		!slices.ContainsFunc(p.votes(), func(c *Casting) bool { return c.group.Protocol.LastAcked(peer) > s.whole })
}

// isRankKnown reports whether the peer has this host's rank, or does not go by ranks.
func (s *pairState) isRankKnown() bool {
	return s.standing.Rank.IsZero() || s.standing.PeerRank == s.sight.Rank
}

// Mode returns the mode of the pair, or "" in any other cluster.
func (p *Pairing) Mode() pair.Mode {
	if s, isPair := p.current(); isPair {
		return pair.ModeOf(s.Ledger.Voter)
	}
	return ""
}

// Silence implements [pair.Votes].
func (p *Pairing) Silence() (time.Duration, bool) {
	if s, isPair := p.current(); isPair && !p.host.IsRemoved() {
		return p.silentFor(s), true
	}
	return 0, false
}

// Status implements [pair.Votes].
func (p *Pairing) Status() pair.Status {
	s, isPair := p.current()
	if !isPair || p.host.IsRemoved() {
		return pair.Status{Yielded: p.host.Restore().Yielded}
	}
	n := p.host.Cluster
	peer := p.peer(s.Ledger)
	_, m, _ := n.Find(string(peer))
	last := p.lastContact(s)
	status := pair.Status{
		Mode:      pair.ModeOf(s.Ledger.Voter),
		Peer:      pair.Member{ID: m.ID, Name: m.Name, Address: m.Address},
		Silent:    n.Now().Sub(last),
		Contact:   int64(last),
		OneWay:    p.isOneWay(s),
		Theirs:    s.standing,
		Lower:     n.Self < peer,
		Active:    s.active,
		Suspended: s.suspended && !s.active,
		Yielded:   p.host.Restore().Yielded,
		DiskHangs: p.diskHangs(),
		Unable:    p.checkAble(s),
		Behind:    n.Restored(),

		PeerIsWhole: p.isPeerWhole(s),
		Parted:      p.hasPeerParted(s),
		Rank:        s.sight.Rank,
		RankIsKnown: s.heard != 0 && s.isRankKnown(),
	}
	if s.standing.MissedFor > 0 {
		status.LastAnswer = time.Now().Add(-s.standing.MissedFor - n.Now().Sub(s.heard))
	}
	needsLog := p.clusterVote.lacks() && !p.clusterVote.hasVIPs()
	for _, c := range p.votes() {
		status.Restarts = status.Restarts || c.group.Protocol.AwaitsLeader()
		status.PeerMACs = append(status.PeerMACs, c.macsOf(peer)...)
		own := p.groupStatus(c, s, needsLog)
		if own.Lacks {
			status.Lacks = append(status.Lacks, own.Name)
		}
		if c.hasVIPs() {
			status.Groups = append(status.Groups, own)
		}
	}
	status.Lacks = append(status.Lacks, p.lackedDormant(s)...)
	return status
}

func (p *Pairing) groupStatus(c *Casting, s *pairState, needsLog bool) pair.Seat {
	lacks := c.lacks()
	me := c.reporter.AfterTakeover()
	fork := s.Ledger.Forks[c.group.Info.ID]
	return pair.Seat{
		Name:       c.group.Info.Name,
		Holds:      c.holds(),
		Keeps:      s.Ledger.Vote(c.group.Info.ID).Keeper == string(c.group.Self),
		Lacks:      lacks,
		Gains:      me.Able && (lacks || needsLog),
		PeerLeads:  c.group.Leader() == p.peer(s.Ledger),
		Healthy:    me.Healthy,
		Frozen:     c.group.Machine.State().Frozen != nil,
		Priority:   me.EffectivePriority(),
		Preempts:   me.Preempt && me.CanServe(),
		Weakened:   slices.ContainsFunc(me.Checks, func(c cluster.Check) bool { return c.Weight != 0 && !c.Healthy }),
		Challenger: fork.Term > fork.Log.Term,
	}
}

// lackedDormant names the dormant groups whose vote is with the peer. A change of members wakes them.
func (p *Pairing) lackedDormant(s *pairState) (names []string) {
	n := p.host.Cluster
	st := n.Machine.State()
	for _, g := range st.Groups {
		if st.Rests(g.ID) && s.Ledger.Vote(g.ID).Keeper != string(n.Self) {
			names = append(names, g.Name)
		}
	}
	return names
}
