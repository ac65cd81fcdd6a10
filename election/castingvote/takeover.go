package castingvote

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
)

// This file lets one host of a pair take all casting votes without its peer. A casting vote is the third vote of a
// group, and gives the host that keeps it a quorum alone. A host takes over in three cases:
//
//   - The peer is silent, and the daemon has what the pair's mode demands: an operator's confirmation, a fence, or
//     unanswered probes for the VIPs (Rule "take over").
//   - Calls pass in one direction only. The votes then count only once the peer has recorded the takeover
//     (Rule "consent").
//   - The peer has taken over, but this host has served the clients better. It outbids the peer with a higher takeover,
//     and keeps its lease (Rule "outbid").
//
// The daemon decides on the first two, and this file only checks that its facts are still current. A takeover is stored
// in the ledger before any vote is used. It has a term above all that this host knows, and of two takeovers the higher
// one wins. The file also has the calls that stop the use of the votes.

var (
	// ErrPeerAnswers refuses a takeover because the peer is not silent.
	ErrPeerAnswers = hint.New("the other host has been in contact since", "see `vipd status`")
	errBehind      = hint.New("this host has not caught up with the other since its log was discarded",
		"start vipd on the other host; if that is lost for good, see `vipd recover --help`")
	errRewinding = hint.New("this host is removing the entries from its log that the other host lacked", "try again in a moment")
	errDiskHangs = hint.New("a write to its data directory hangs or fails", "check this host's disk; `vipd status` has the error")
)

// checkAble returns why this host could not take over, whatever its peer does.
func (p *Pairing) checkAble(s *pairState) error {
	switch {
	case s.Discard:
		return errRewinding
	case p.hasDiscarded():
		return errBehind
	case p.diskHangs():
		return errDiskHangs
	}
	return nil
}

// hasDiscarded reports whether the cluster's log has been discarded and has not caught up, or a log is about to be. A log
// that is merely old, because it comes from a backup, is still the best one that is left when the peer is gone.
func (p *Pairing) hasDiscarded() bool {
	r := p.host.Restore()
	return r.Discards() || (r.All && r.Yielded)
}

// TakeOver takes all votes (Rules "take over" and "consent"). contact is the time of the last contact with the peer
// when the daemon began to seek its proof, from [pair.Status.Contact]. reason is for the history. In the mode
// available, the votes start no lease in the groups that except names, because the peer still serves those.
func (p *Pairing) TakeOver(contact int64, reason string, except ...string) error {
	// The lock precedes the checks, so that no exchange changes the ledger between the checks and the write.
	p.writing.Lock()
	defer p.writing.Unlock()
	n := p.host.Cluster
	s, isPair := p.current()
	if !isPair || p.host.IsRemoved() {
		return errors.New("this host is not in a pair")
	}
	// Any later contact voids the proof: the peer may have started again since it was found to be off.
	heard := int64(p.lastContact(s)) > contact || p.silentFor(s) < pair.ModeOf(s.Ledger.Voter).SilenceLimit(n.Detect())
	needsConsent := heard && !group.LeftOut(ruleTakeOver)
	if needsConsent && !p.isOneWay(s) {
		return ErrPeerAnswers
	}
	if err := p.checkAble(s); err != nil {
		return err
	}
	// A group without VIPs has nothing that two hosts could both serve.
	wanted := slices.DeleteFunc(p.votes(), func(c *Casting) bool { return c.hasVIPs() && slices.Contains(except, c.group.Info.Name) })
	if !heard && p.isElecting(s, wanted) {
		for _, c := range wanted {
			c.allowLease()
		}
		p.announce()
		return nil
	}
	// A takeover that needs consent is stored, but not used until the next meeting. Only a holder in the mode available
	// goes on, since that mode puts service first.
	keepsServing := pair.ModeOf(s.Ledger.Voter) == pair.Available && len(p.heldGroups()) > 0
	active := !needsConsent || keepsServing
	if !active {
		p.deactivate()
	}
	// The takeover is on the disk before any vote is used. After a crash, this host would otherwise have entries that
	// it has committed alone, and no record of where its logs have forked.
	err := p.takeVotes(s.Ledger, func(s *pairState) {
		s.active = active
		s.reason = reason
	})
	if err != nil {
		return err
	}
	p.port.DropAll() // new connections compare the takeovers
	// A restored host may hold only now that the takeover is stored, which makes the peer give up the entries that this
	// host lacks.
	wasRestored := p.marks.KeepRestoredLogs()
	for _, c := range p.votes() {
		if wasRestored {
			c.reporter.Wake()
		}
	}
	for _, c := range wanted {
		c.allowLease()
	}
	// The campaign follows the permission for a lease, since a lapsed vote does not elect a host that could hold.
	p.campaign()
	p.due.Send()
	_, m, _ := n.Find(string(p.peer(s.Ledger)))
	events.PairTookOver.Warn(n.Log, zap.String("member", m.Name), zap.String("reason", reason))
	return nil
}

// takeoverWrites is how many writes may lie between a stored takeover and the lease: the term that it skips to, the next
// term and the vote, and plenty of others that come in between.
const takeoverWrites = 10

// isElecting reports whether the elections after this host's last takeover may still be waiting for the disk in the wanted
// groups. On a slow disk they outlast the 2 T for which unanswered probes allow a lease (Rule "lapse"). New probes then
// only renew that permission: another takeover would start the elections again, and so would the next.
func (p *Pairing) isElecting(s *pairState, wanted []*Casting) bool {
	isCurrent := s.active && s.tookOver != 0 && s.tookOver == s.decided && p.lastContact(s) < s.tookOver
	write := p.host.Cluster.Data.Speed().Slowest
	for _, c := range wanted {
		isUsed := c.group.Protocol.ExtendedSince(s.tookOver) && !c.holds() // the peer may have held since, in a later term
		if isUsed || c.allowed.Load() == 0 || !c.IsKept() {
			return false
		}
		write = max(write, c.group.Data.Speed().Slowest)
	}
	return isCurrent && p.host.Cluster.Now().Sub(s.tookOver) < takeoverWrites*write
}

// takeVotes stores a takeover above that of a ledger, and applies change with it. The takeover records where each log
// stands, so that the peer can tell which of its entries this host lacks. The caller must hold p.writing.
func (p *Pairing) takeVotes(above pair.Ledger, change func(*pairState)) error {
	n := p.host.Cluster
	logs := make(map[string]pair.Log)
	for _, c := range p.votes() {
		logs[c.group.Info.ID] = pair.Log{Last: c.Position(), Term: c.group.Raft.CurrentTerm(), Leading: c.keepsTerm()}
	}
	next := p.state.Load().with(above.TakeOver(string(n.Self), logs, p.timeOfDay()))
	return p.store(next, func(s *pairState) {
		s.tookOver = n.Now()
		s.decided = s.tookOver
		change(s)
	})
}

// campaign makes each group elect this host at once, instead of after Raft's timeout. A group that this host has led
// moves straight to the term of its vote, and keeps a running lease.
func (p *Pairing) campaign() {
	var campaigns sync.WaitGroup
	defer campaigns.Wait()
	for _, c := range p.votes() {
		vote, kept := c.kept()
		_, last := c.group.Protocol.Lost()
		hasLed := c.group.Leading() || last == c.group.Self // Raft would wait for T after the vote has deposed it
		if kept && hasLed && c.group.Raft.CurrentTerm() < vote.Term {
			campaigns.Go(func() { c.RaiseTerm(vote.Term) })
		} else {
			c.group.Protocol.StandAlone(c.group.Raft, c.group.Log)
		}
	}
}

// outbid takes the votes back from a peer that has taken over (Rule "outbid"). The caller must hold p.writing. The new
// takeover is above the peer's, and above all terms that the peer has reached since.
func (p *Pairing) outbid(theirs pairReport) error {
	above := p.state.Load().Ledger
	above.Takeover = theirs.Ledger.Takeover
	for _, log := range theirs.Marks.Logs {
		above.Takeover.Term = max(above.Takeover.Term, log.Term)
	}
	_, m, _ := p.host.Cluster.Find(string(p.peer(above)))
	err := p.takeVotes(above, func(s *pairState) {
		s.outbid = theirs.Ledger.Takeover.Term
		s.reason = m.Name + " had taken over, but had not served the clients as this host had"
	})
	if err != nil {
		return err
	}
	p.host.Cluster.Log.Warn("the other host has taken over meanwhile; this host has served, and stays the holder", zap.String("member", m.Name))
	p.passTerms(theirs)
	p.campaign()
	p.due.Send()
	return nil
}

// passTerms moves the winner's groups above all terms that the loser has reached alone. Hooks get the term as a fencing
// token in VIPD_TERM, so it must not fall. A group that this host does not lead skips them in its next election.
func (p *Pairing) passTerms(loser pairReport) {
	l := p.state.Load().Ledger
	var campaigns sync.WaitGroup
	defer campaigns.Wait()
	for _, c := range p.votes() {
		reached := loser.Marks.Logs[c.group.Info.ID].Term
		if loser.Ledger.Takeover != l.Takeover {
			reached = max(reached, loser.Ledger.Vote(c.group.Info.ID).Term) // it may be campaigning
		}
		if reached <= c.group.Raft.CurrentTerm() {
			continue
		}
		if _, kept := c.kept(); kept && c.group.Leading() {
			campaigns.Go(func() { c.RaiseTerm(max(reached, l.Takeover.Term)) })
		} else {
			c.peerTerm.Store(reached)
		}
	}
}

// deactivate stops using the votes until the next meeting or takeover.
func (p *Pairing) deactivate() { p.stopVoting(false) }

// stopVoting stops using the votes, and cuts the leases that rest on them. In the other order, a heartbeat in between
// could extend a lease again. Nothing is written, so the call works while the disk hangs.
func (p *Pairing) stopVoting(mayResume bool) {
	p.update(func(s *pairState) {
		s.suspended = mayResume && (s.active || s.suspended)
		if s.active {
			// A report from before this moment must not make the host active again.
			s.nonce = datadir.NewID()
		}
		s.active = false
	})
	for _, c := range p.votes() {
		c.cut()
	}
}

// Suspend ends all leases, also those that rest on the peer, and stops using the votes until the next meeting,
// takeover or [Pairing.Resume].
func (p *Pairing) Suspend() {
	p.stopVoting(true)
	for _, c := range p.votes() {
		if c.group.Leader() == c.group.Self {
			c.group.Protocol.StepAside(c.group.Raft.CurrentTerm())
		}
	}
}

// Resume undoes [Pairing.Suspend] (Rule "resume"). This process has run throughout, so its peer has had no true ground
// for a takeover outside the mode available. In that mode the votes have lapsed, and start no lease.
func (p *Pairing) Resume() {
	p.update(func(s *pairState) { s.active = s.active || s.suspended })
	p.announce()
}

// Release ends the part of a group's lease that rests on its vote, in the mode available. The next lease needs a
// takeover or the peer.
func (p *Pairing) Release(group, reason string) {
	for _, c := range p.votes() {
		if c.group.Info.Name == group {
			c.release(reason)
		}
	}
}

// TakeoverReason returns why this host took over, if term is the first that a group has held since its last holder.
func (p *Pairing) TakeoverReason(last, term uint64) string {
	if s := p.state.Load(); s.Ledger.Takeover.By == string(p.host.Cluster.Self) && last < s.Ledger.Takeover.Term && term > s.Ledger.Takeover.Term {
		return s.reason
	}
	return ""
}

// CheckHasVotesOf fails if a member is the silent host of a pair, and a group cannot remove it without its vote.
func (p *Pairing) CheckHasVotesOf(id raft.ServerID) error {
	s := p.Status()
	if s.Peer.ID != string(id) || s.Silent < p.host.Cluster.Detect() {
		return nil
	}
	if r := p.host.Restore(); r.Discards() || r.Yielded {
		return errBehind
	}
	lacks := p.lackedDormant(p.state.Load())
	for _, c := range p.votes() {
		if _, kept := c.kept(); c.lacks() && (!kept || c.group.Restored()) { // a lapsed vote starts no lease, but commits
			lacks = append(lacks, c.group.Info.Name)
		}
	}
	if len(lacks) == 0 {
		return nil
	}
	peer := s.Peer.Name
	group := cmp.Or(lacks[0], "default")
	return hint.New(fmt.Sprintf("%s is silent, and has the casting vote of group %s", peer, group),
		fmt.Sprintf("make sure that %s is off, run `vipd confirm-stopped %[1]s` on %s, and try again", peer, p.host.Cluster.Name))
}

// CanUseOwnVotes reports whether this host can use the votes of all groups that it leads.
func (p *Pairing) CanUseOwnVotes() bool {
	return !slices.ContainsFunc(p.votes(), func(c *Casting) bool {
		_, kept := c.kept()
		return c.group.Leading() && !kept
	})
}
