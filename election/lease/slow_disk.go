package lease

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file lets elections and commits finish on slow disks. Raft's timeouts follow T, the failure detection timeout,
// but an election needs four writes one after the other. If those take longer, each attempt ends before it can succeed.
// Longer timeouts would slow down the recovery from a split vote, and nobody knows the speed of an idle disk beforehand.
//
// So Raft's election timeout stays short, and is suspended while there is evidence that the election waits for a disk:
// this member is writing its own term and vote, a voter that has just supported it has yet to answer, or a voter answers
// that it is busy. Likewise a request with entries is repeated for as long as the follower shows that it is up.
// Safety depends on none of this.

// diskPatience is how long a request is repeated for a member that is up, but still writing. After that Raft takes over
// again, with a new election or with its back-off.
const diskPatience = 10 * time.Second

// voting is what a member knows about the writes of an election. Its mutex is never held during I/O.
type voting struct {
	mu sync.Mutex
	votingState
	resume func() // ends the last suspension of [Guard.suspendForOwnWrites]; may be nil
}

type votingState struct {
	supporter raft.ServerID // the member whose pre-vote this one has last counted
	termTook  time.Duration // how long the last write of the term has taken
	votedIn   uint64        // the term of the last vote that has reached the disk, for this member or another
	votedAt   Instant       // when that vote reached the disk
	busy      int           // the vote requests that are being repeated for a busy voter
	askedIn   uint64        // the last term in which a voter has answered this member's request
	responses int           // how many voters have answered in askedIn, with or without their vote
}

func (v *voting) state() votingState {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.votingState
}

func (v *voting) update(change func(*votingState)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.votingState)
}

// noteAnswer counts a voter's answer to this member's request in term.
func (v *voting) noteAnswer(term uint64) {
	v.update(func(s *votingState) {
		if term > s.askedIn {
			s.askedIn = term
			s.responses = 0
		}
		if term == s.askedIn {
			s.responses++
		}
	})
}

// setResume keeps the function that ends a suspension of the election timeout, and calls the one that it replaces.
func (v *voting) setResume(resume func()) {
	v.mu.Lock()
	earlier := v.resume
	v.resume = resume
	v.mu.Unlock()
	if earlier != nil {
		earlier()
	}
}

// noteTerm records how long a write of the term that began at an instant has taken. g may be nil.
func (g *Guard) noteTerm(began time.Time) {
	if g != nil {
		g.campaign.voting.update(func(s *votingState) { s.termTook = time.Since(began) })
	}
}

// noteVote records that a vote in term has reached the disk. g may be nil.
func (g *Guard) noteVote(term uint64) {
	if g == nil {
		return
	}
	now := g.protocol.now()
	g.campaign.voting.update(func(s *votingState) {
		s.votedIn = term
		s.votedAt = now
	})
	// The only voter asks nobody for a pre-vote, so nothing has suspended its timeout. If that has expired during the writes,
	// Raft may begin another election at once, which then gets the time for its own.
	if len(Voters(g.raft.Configuration())) == 1 {
		time.AfterFunc(g.protocol.Detect()/5, g.SuspendElectionTimeout())
	}
}

// suspendForOwnWrites suspends the election timeout of a candidate that is about to count a pre-vote. Raft starts the
// timer before it writes its term and its vote, and so must have the long timeout before it gets the pre-vote.
//
// The first vote request ends the suspension, or else T/5, since one pre-vote may not be a majority. Raft notices the end
// only after its writes, and starts the short timeout then.
func (g *Guard) suspendForOwnWrites() {
	resume := g.SuspendElectionTimeout()
	g.protocol.awaitTimers(g.ending)
	g.campaign.voting.setResume(resume)
	time.AfterFunc(g.protocol.Detect()/5, resume)
}

// expectsVoteOf reports whether a host has just asked for this member's candidacy: with its pre-vote, or as the leader
// that hands over. Such a host is up, so the election lasts as long as the request to that host. A witness in a store
// has a timeout of its own.
func (g *Guard) expectsVoteOf(id raft.ServerID, transfer bool) bool {
	expected := g.campaign.voting.state().supporter
	if transfer {
		_, expected = g.protocol.LastHeard()
	}
	return id == expected && !IsStored(id)
}

// awaitOwnVote precedes a vote request in term, and ends the suspension for this candidate's own writes. Raft may ask
// while it still writes its own vote, which saves time on fast disks. On a slow disk, the request waits for that write:
// voters with faster disks would otherwise miss a leader for too long after their votes, and depose the winner.
func (g *Guard) awaitOwnVote(term uint64) {
	v := &g.campaign.voting
	v.setResume(nil)
	detect := g.protocol.Detect()
	for v.state().termTook > detect/5 && v.state().votedIn < term && g.isCandidateIn(term) {
		if sleep(preVoteInterval(detect), g.ending) != nil {
			return
		}
	}
}

// awaitVote sends a vote request, and repeats it while the voter is busy. Another attempt of the same hedged request is
// usually what keeps the voter busy, and the repetition gets the vote as soon as that is written.
func (g *Guard) awaitVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest) (raft.RequestVoteResponse, error) {
	// The timeout is suspended only after the first answer, since only a busy voter has shown that it is up.
	began := g.protocol.now()
	resp, err := g.vote(id, target, args)
	if !g.isWorthWaiting(args.Term, err) {
		return resp, err
	}
	defer g.SuspendElectionTimeout()()
	g.campaign.voting.update(func(s *votingState) { s.busy++ })
	defer g.campaign.voting.update(func(s *votingState) { s.busy-- })
	for g.isWorthWaiting(args.Term, err) && g.mayRepeat(began) {
		resp, err = g.vote(id, target, args)
	}
	return resp, err
}

// isWorthWaiting reports whether this candidate of term should wait for a voter that has answered with err. A voter
// whose disk hangs is waited for only if the members that have answered are too few for another election.
func (g *Guard) isWorthWaiting(term uint64, err error) bool {
	if !isBusy(err) || !g.isCandidateIn(term) {
		return false
	}
	v := g.campaign.voting.state()
	othersSuffice := v.askedIn == term && v.responses >= len(Voters(g.raft.Configuration()))/2
	return !isHung(err) || !othersSuffice
}

// mayRepeat reports whether a request that was first sent at began may be sent again.
func (g *Guard) mayRepeat(began Instant) bool {
	select {
	case <-g.ending:
		return false
	default:
		return g.protocol.now().Sub(began) < diskPatience
	}
}

// awaitStored sends a request with entries through call, and repeats it at once while the follower is only slow. Raft would
// wait for up to T, and for longer after each failure. A repetition finds the entries stored, and writes nothing.
func (g *Guard) awaitStored(id raft.ServerID, term uint64, call func() (raft.AppendEntriesResponse, error)) (raft.AppendEntriesResponse, error) {
	if IsStored(id) {
		return call()
	}
	p := g.protocol
	began := p.now()
	g.storing.Store(id, began)
	defer g.storing.CompareAndDelete(id, began)
	// A timeout alone may mean a dead follower. It counts as slowness only while heartbeats are acknowledged.
	isSlow := func(err error) bool {
		return isBusy(err) || (isTimeout(err) && p.now().Sub(p.LastAcked(id)) < p.Length())
	}
	resp, err := call()
	for isSlow(err) && g.raft.Leading(term) && g.mayRepeat(began) {
		resp, err = call()
	}
	if err == nil && resp.Success {
		g.writes.Store(id, p.now().Sub(began))
	}
	return resp, err
}

// WriteTime returns how long a peer has taken for the last entries that it has stored for this leader, or 0 if there
// were none.
func (g *Guard) WriteTime(id raft.ServerID) time.Duration {
	kept, _ := g.writes.Load(id)
	took, _ := kept.(time.Duration)
	return took
}

// IsStoring reports whether a peer has been sent entries less than some time ago, and has yet to answer.
func (g *Guard) IsStoring(id raft.ServerID, limit time.Duration) bool {
	kept, _ := g.storing.Load(id)
	began, isSent := kept.(Instant)
	return isSent && g.protocol.now().Sub(began) < limit
}
