package castingvote

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/wait"
)

// This file leaves a pair's casting votes with the host that needs them. A casting vote is the third vote of a group,
// and a host that lacks it cannot go on alone without a takeover, which may mean fencing its peer. There are two cases:
//
//   - A daemon that stops gives its votes to its peer, which is called parting. Outside the mode available, its last
//     report also says what may still run on the host (Rule "part").
//   - If the peer holds all groups, it gets the cluster's log too, so that it needs nothing from its standby.
//
// T is the failure detection timeout.

// partTimeout limits [Casting.Part]. It covers a write on each host, behind those of the switchover.
const partTimeout = 2 * group.CommitTimeout

// Part gives the vote of a group that ends to a peer that is up. The default group ends last, and also gives those of
// the groups that have ended while the peer was silent. The peer's lease needs this host until both have stored
// the move. So the call blocks for as long as that takes on slow disks, unless this host's hangs or the peer falls silent.
func (c *Casting) Part(ctx context.Context) {
	p := c.pairing
	s, isPair := p.current()
	if !isPair {
		return
	}
	// A vote that was given to a silent peer would be lost to both hosts. So the vote stays, but is no longer used: the
	// position that is recorded here must remain the end of the log.
	if p.silentFor(s) > c.group.Detect() {
		c.giving.Store(true)
		c.cut()
		p.ended.Store(c.group.Info.ID, pair.Log{Last: c.Position(), Term: c.group.Raft.CurrentTerm()})
		return
	}
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	done := make(chan struct{})
	p.background.Go(func() { // the disk may hang
		defer close(done)
		c.giveAtEnd(ctx)
	})
	// With a disk that hangs, this host's heartbeats would only delay the takeover.
	for !p.diskHangs() && p.silentFor(p.state.Load()) <= group.BriefTimeout+2*c.group.Detect() {
		select {
		case <-done:
			return
		case <-ctx.Done():
			return
		case <-time.After(c.group.Detect() / 10):
		}
	}
}

// giveAtEnd gives the vote away, and tells the peer. It may block on a hung disk.
func (c *Casting) giveAtEnd(ctx context.Context) {
	p := c.pairing
	// The moves are stored before the exchange, whose report has only what is on the disk. The default group ends last,
	// so only its report can say that the daemon has parted.
	err := c.give(func(pair.Vote, raft.ServerID) bool { return true })
	if err == nil && c.group == p.host.Cluster && !c.reliesOnProbes() {
		err = p.prepareLastReport()
	}
	if err != nil {
		c.group.Log.Warn("the casting vote stays on this host", zap.Error(err))
	}
	s := p.state.Load()
	isNews := !s.Ledger.Agrees(s.theirs)
	if !isNews && !s.parts {
		return
	}
	// A call times out while a slow disk stores the move, and the next one then confirms it.
	err = p.exchange(ctx)
	for err != nil && isNews && !errors.Is(err, errCannotVote) && wait.Sleep(ctx, c.group.Detect()/10) {
		err = p.exchange(ctx)
	}
	if err != nil && isNews {
		c.group.Log.Warn("the other host may not have got the casting vote", zap.Error(err))
	}
}

// prepareLastReport gives away the votes of the groups that have ended, and adds this host's last dirty record to its
// reports (Rule "part").
func (p *Pairing) prepareLastReport() error {
	p.writing.Lock()
	defer p.writing.Unlock()
	s := p.state.Load()
	ledger := s.Ledger
	for _, g := range p.host.Identity.Get().Begun {
		ended, hasEnded := p.ended.Load(g.ID)
		if hasEnded && ledger.Vote(g.ID).Keeper == string(p.host.Cluster.Self) {
			log := ended.(pair.Log)
			ledger = ledger.Give(g.ID, log.Term, log.Last)
		}
	}
	last := p.lastRecord()
	return p.store(s.with(ledger), func(s *pairState) {
		s.parts = true
		s.carried = last
	})
}

// hasPeerParted reports whether the peer's daemon has stopped, and has left all votes and its dirty record with this
// host. A late report of an earlier process does no harm: its ledger agrees only while the peer has had no vote since.
func (p *Pairing) hasPeerParted(s *pairState) bool {
	for _, c := range p.votes() {
		if s.Ledger.Vote(c.group.Info.ID).Keeper != string(c.group.Self) {
			return false
		}
	}
	return s.peerParts && s.Ledger.Agrees(s.theirs)
}

// leaderMover moves the leadership of the default group.
type leaderMover interface {
	// SuccessorNow asks the member that target names whether it would take over.
	SuccessorNow(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error)
	// HandOver blocks until another member leads. A term of 0 means the current one.
	HandOver(ctx context.Context, to cluster.Member, term uint64) error
}

// FollowHolder hands a cluster's log without VIPs over to the host that leads all groups, until ctx is done.
func (p *Pairing) FollowHolder(ctx context.Context, mover leaderMover) {
	n := p.host.Cluster
	hasLedger := func() bool { return p.state.Load().Ledger.Voter != "" }
	for wasDue := false; wait.Poll(ctx, n.Changed.Next, hasLedger); {
		isDue := p.isLogLeftBehind()
		if isDue && wasDue { // the groups' own writes come first
			if err := p.handLogOver(ctx, mover); err != nil {
				n.Log.Debug("the cluster's log has not followed the holder", zap.Error(err))
			}
		}
		wasDue = isDue
	}
}

// handLogOver asks the peer first. The peer can be healthy in all named groups, and yet be paused or unhealthy in the
// default group. Such a peer would refuse the log, which would have no leader for 2 T, or would hand the log straight
// back.
func (p *Pairing) handLogOver(ctx context.Context, mover leaderMover) error {
	peer, err := mover.SuccessorNow(ctx, string(p.peer(p.state.Load().Ledger)), lease.Ready)
	if err != nil {
		return err
	}
	return mover.HandOver(ctx, peer, 0)
}

// isLogLeftBehind reports whether this host leads a cluster's log without VIPs, while a healthy peer in contact leads
// all groups that have some. It never does in the mode available.
func (p *Pairing) isLogLeftBehind() (isLeft bool) {
	n := p.host.Cluster
	if p.clusterVote.hasVIPs() || !n.Leading() {
		return false
	}
	s, isPair := p.current()
	peer := p.peer(s.Ledger)
	if !isPair || p.clusterVote.reliesOnProbes() || n.Now().Sub(n.Protocol.LastAcked(peer)) > n.Detect()/4 {
		return false
	}
	for _, c := range p.votes() {
		if !c.hasVIPs() {
			continue
		}
		holder, _ := c.group.Machine.State().Member(string(peer))
		if c.group.Leader() != peer || !holder.Healthy {
			return false
		}
		isLeft = true
	}
	return isLeft
}
