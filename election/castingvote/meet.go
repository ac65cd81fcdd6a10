package castingvote

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// This file exchanges ledgers between the two hosts of a pair. A ledger says which host keeps each group's casting
// vote, the third vote that gives its keeper a quorum alone, and which takeover of all votes was the last.
//
// An exchange is one call, in which each host sends a report. The hosts make one after a start, after a change, and
// while Raft is quiet. What a host does with the peer's ledger depends on their takeovers:
//
//   - With the same takeover, it merges the moves of single votes, and the hosts have met. A host that has started uses
//     no vote before a meeting or a takeover of its own (Rule "meet").
//   - If the peer's takeover is lower, it keeps its ledger, and the peer yields.
//   - If the peer's is higher, it yields, or takes over again because it has served the clients (Rule "outbid").
//
// Reports can be late or repeated. A meeting therefore needs proof that the report is recent: it answers this host's
// own call, or repeats this host's random nonce. T is the failure detection timeout.

// apiPair is the exchange. A host that has discarded its log knows no members, so a certificate is enough to call it.
//
//nolint:gochecknoglobals // never changed
var apiPair = rpc.Endpoint[pairCall, pairReport]{Path: "/pair", Callers: rpc.Certified, Timeout: rpc.RetryTimeout, SurvivesElection: true}

// pairCall names its recipient, because another member may have taken over the address.
type pairCall struct {
	To     raft.ServerID `json:"to"`
	Report pairReport    `json:"report"`
}

// pairReport is what a host tells its peer. Hosts of different releases exchange it.
type pairReport struct {
	// Ledger is the sender's, as on its disk.
	Ledger pair.Ledger `json:"ledger"`
	// Marks let a host that was restored from a backup learn that before it uses a vote. They also have the terms of
	// the sender's logs.
	Marks restore.MarkReport `json:"marks"`
	// Tenures has the sender's last time as the holder, by the ID of the group. It is sent only until the peer has
	// adopted the sender's takeover, so that the loser can tell for how long both have held.
	Tenures map[string]downtime.Past `json:"tenures,omitempty"`
	// Unable has the IDs of the groups whose logs the sender could not give to its peer: it is not running them, as
	// when they are dormant, or has not caught up itself. A peer that yields keeps its own.
	Unable []string `json:"unable,omitempty"`
	// Whole says that the sender has no reason to fence its peer, see [Pairing.isWhole].
	Whole bool `json:"whole,omitempty"`
	// Mute says that the sender's disk hangs and that it uses no vote, so the peer may count it as silent. The report
	// has nothing else.
	Mute bool `json:"mute,omitempty"`
	// Nonce is the sender's, and Echo the last Nonce that it has got from its peer.
	Nonce string `json:"nonce,omitempty"`
	Echo  string `json:"echo,omitempty"`
	// Standing describes the sender's service, to decide which of two holders stays.
	Standing pair.Standing `json:"standing"`
	// Carried says what may run on the sender, if the peer's log may lack that (Rule "carry").
	Carried dirty.Record `json:"carried,omitzero"`
	// Parts says that the sender's daemon is stopping, and that Carried is its last record.
	Parts bool `json:"parts,omitempty"`
}

// Run keeps the ledgers of the two hosts alike until ctx is done. It may block on a hung disk.
func (p *Pairing) Run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	n := p.host.Cluster
	// urgent asks for an exchange at once, and next is the earliest time for any other.
	urgent := false
	wasPair := false
	next := n.Now()
	for {
		changed := n.Changed.Next()
		if _, isPair := p.current(); !isPair { // otherwise the calls go on during a write
			p.writing.Lock()
			if err := p.begin(pair.Ledger{}); err != nil {
				n.Log.Debug("this host cannot use the votes of the pair", zap.Error(err))
			}
			p.writing.Unlock()
		}
		s, isPair := p.current()
		if isPair && !wasPair {
			p.announce() // the other loops of a pair wait for that
		}
		wasPair = isPair
		if isPair && p.host.IsRemoved() {
			if err := storeRemoval(n.Data); err != nil { // the next pass tries again
				n.Log.Debug("cannot record the removal of this host", zap.Error(err))
			}
		}
		pause := time.Hour
		if p.isExpected() {
			pause = wait.Coalesced(time.Second)
		}
		if isPair {
			changed = nil
			// quiet is the time left until the peer has been silent for T/2. Before that, Raft's heartbeats show that
			// it is up, and an exchange is needed only for news.
			quiet := n.Detect()/2 - p.silentFor(s)
			pause = quiet
			switch {
			case quiet > 0 && p.isSettled(s) && !urgent && !p.seemsSilent(s):
			case urgent || n.Now() >= next:
				// A lost SYN must not delay the next call, but more handshakes would only starve a slow peer.
				if !urgent && p.seemsSilent(s) {
					calls.Go(func() { p.showRunning(ctx) })
				} else if urgent || p.talking.Load() == 0 {
					calls.Go(func() { p.countedExchange(ctx) })
				}
				pause = p.callInterval(s)
				next = n.Now().Add(pause)
			default:
				pause = next.Sub(n.Now())
			}
		}
		select {
		case <-changed:
		case <-time.After(pause):
			urgent = false
		case <-p.due:
			urgent = true
		case <-ctx.Done():
			return
		}
	}
}

// isExpected reports whether the voters may become a pair, which Raft does not signal. The entry that names a casting vote
// is committed before the one that adds it, and so is applied, with a signal, on each host that gets the latter.
func (p *Pairing) isExpected() bool {
	return pair.IsVoter(p.host.Cluster.Machine.State().Witness.ID) || p.clusterVote.isConfigured()
}

// countedExchange makes an exchange, and counts it in p.talking while it has a connection.
func (p *Pairing) countedExchange(ctx context.Context) {
	var once sync.Once
	count := func() { once.Do(func() { p.talking.Add(1) }) }
	reached := func() {
		count()
		p.update(func(s *pairState) { s.calling = 0 })
	}
	p.noteCall()
	_ = p.exchange(rpc.WhenConnected(ctx, reached)) // [Pairing.Run] repeats it
	count()
	p.talking.Add(-1)
}

// noteCall records since when this host has been calling a peer that it hears. Calls to a silent peer say nothing about
// the way to it.
func (p *Pairing) noteCall() {
	n := p.host.Cluster
	now := n.Now()
	counts := p.silentFor(p.state.Load()) < n.Detect() && !p.isMute()
	p.update(func(s *pairState) {
		if !counts {
			s.calling = 0
		} else if s.calling == 0 {
			s.calling = now
		}
	})
}

// isSettled reports whether an exchange would tell neither host anything.
func (p *Pairing) isSettled(s *pairState) bool {
	n := p.host.Cluster
	mayFence := pair.ModeOf(s.Ledger.Voter) == pair.Fence && p.keepsNone(s)
	awaitsWholePeer := mayFence && !p.isPeerWhole(s)
	sameLedger := s.Ledger.Agrees(s.theirs) && p.isLeadAgreed(s)
	agreed := s.active && sameLedger && s.told.Equal(s.sight) && s.isRankKnown()
	bothWays := s.calling == 0 && !s.standing.Unanswered && !s.mute
	hasQuietGroup := slices.ContainsFunc(p.votes(), func(c *Casting) bool {
		return c.hasVIPs() && n.Now().Sub(max(p.lastContactIn(c, s), s.heard)) > n.Detect()
	})
	return agreed && bothWays && !hasQuietGroup && !awaitsWholePeer
}

// callInterval returns the time between calls. The interval is T/4 where two holders may be waiting to meet, and at
// least a second outside the mode available for a peer that has long been silent.
func (p *Pairing) callInterval(s *pairState) time.Duration {
	detect := p.host.Cluster.Detect()
	if pair.ModeOf(s.Ledger.Voter) != pair.Available && p.silentFor(s) > 4*detect {
		return max(detect/4, time.Second)
	}
	return detect / 4
}

var errCannotVote = errors.New("a host cannot vote while its disk hangs")

// exchange sends this host's report to the peer, and acts on the peer's.
func (p *Pairing) exchange(ctx context.Context) error {
	if p.isMute() {
		return errCannotVote
	}
	n := p.host.Cluster
	// The state and the time are read before the call. The answer proves only that the peer has heard the nonce and the
	// sight of this moment.
	before := p.state.Load()
	peer, _, _ := n.Find(string(p.peer(p.state.Load().Ledger)))
	sent := n.Now()
	call := func() pairCall { return pairCall{peer.ID, p.report(peer.ID)} } // its tenures count back from now
	theirs, err := apiPair.CallFresh(ctx, p.clusterVote.peers, string(peer.Address), call)
	if err != nil {
		return err
	}
	if theirs.Mute {
		p.noteMute(sent)
		return errCannotVote
	}
	p.update(func(s *pairState) {
		s.told = before.sight
		s.calling = 0
	})
	p.noteRunning(peer.ID)
	p.writing.Lock()
	defer p.writing.Unlock()
	// The peer's ledger is applied before the meeting, so that this host becomes active only with the peer's moves and
	// takeover on its disk.
	if err := p.learn(peer.ID, theirs); err != nil {
		return err
	}
	if p.state.Load().nonce != before.nonce || p.state.Load().echo != before.echo { // one of the two may need another call to meet
		p.due.Send()
	}
	// The answer was made after this call was sent, so it stands for an echo of the nonce of that moment.
	if p.meet(theirs.Ledger, before.nonce) {
		p.update(func(s *pairState) {
			s.whole = 0
			if theirs.Whole {
				s.whole = sent
			}
		})
	}
	return nil
}

// noteMute stops counting a peer's acknowledgements as contact, unless it has been heard since the call was sent.
func (p *Pairing) noteMute(sent lease.Instant) {
	last := p.lastContact(p.state.Load())
	p.update(func(s *pairState) {
		if !s.mute && s.heard < sent {
			s.mute = true
			s.consents = false
			s.heard = last
		}
	})
}

// meet makes this host active if the peer has reported the same takeover after it has heard this host's present nonce
// (Rule "meet"). heard is the nonce that the peer had by then. An earlier report proves nothing, since the peer may
// have taken over after it. The caller must hold p.writing.
func (p *Pairing) meet(theirs pair.Ledger, heard string) (met bool) {
	before := p.state.Load()
	if !before.Ledger.SamePair(theirs) || before.Ledger.Takeover != theirs.Takeover || before.Discard {
		return false
	}
	p.update(func(s *pairState) {
		met = s.nonce == heard
		s.active = s.active || met
	})
	p.announce()
	// This host's own takeover was waiting for the peer to record it, and can be used now (Rule "consent").
	awaitedConsent := !before.active && before.tookOver != 0 && before.tookOver == before.decided
	if met && awaitedConsent {
		p.campaign()
	}
	return met
}

// answer serves [Pairing.exchange], also on a host that has discarded its log and so knows no members.
func (p *Pairing) answer(ctx context.Context, call pairCall) (pairReport, error) {
	from := raft.ServerID(rpc.CallerOf(ctx).ID)
	if call.To != p.host.Cluster.Self {
		return pairReport{}, rpc.ErrUnexpectedPeer
	}
	// This precedes the lock, which a hung write may hold.
	if p.isMute() {
		return pairReport{Mute: true}, nil
	}
	p.noteRunning(from)
	p.writing.Lock()
	defer p.writing.Unlock()
	before := p.state.Load()
	// The ledger of a new pair must exist before the report is learned, and the report be stored before the meeting.
	if err := errors.Join(p.begin(call.Report.Ledger), p.learn(from, call.Report)); err != nil {
		p.host.Cluster.Log.Debug("cannot take the votes that the other host reports", zap.Error(err))
	} else if from == p.peer(before.Ledger) {
		p.meet(call.Report.Ledger, call.Report.Echo)
	}
	if s := p.state.Load(); !s.active && (before.theirs.Voter == "" || before.Ledger.Takeover != s.Ledger.Takeover) {
		p.due.Send()
	}
	// The report is made last, so that the caller learns in the same call that this host has yielded or has outbid it.
	return p.report(from), nil
}

// report returns this host's report for its peer.
func (p *Pairing) report(to raft.ServerID) pairReport {
	s := p.state.Load()
	r := pairReport{Ledger: s.Ledger, Marks: p.marks.FullReport(to), Nonce: s.nonce, Echo: s.echo, Standing: p.standing(s)}
	r.Carried = s.carried
	r.Parts = s.parts
	r.Unable = p.unavailableLogs()
	r.Whole = p.isWhole(to)
	if r.Ledger.Forks != nil {
		r.Tenures = make(map[string]downtime.Past)
		for _, c := range p.votes() {
			r.Tenures[c.group.Info.ID] = c.tenures.LastTenure()
		}
	}
	return r
}

// learn records the peer's report, and then merges, outbids or yields. The report counts as a contact even if that
// fails, and so voids a takeover that the daemon is preparing. The caller must hold p.writing.
func (p *Pairing) learn(from raft.ServerID, theirs pairReport) error {
	s := p.state.Load()
	if s.Ledger.Voter == "" || from != p.peer(s.Ledger) {
		return nil
	}
	// The marks come first. A host that was restored from a backup must know so before it acts on a vote.
	p.marks.Learn(from, theirs.Marks)
	p.update(func(s *pairState) {
		s.heard = p.host.Cluster.Now()
		s.theirs = theirs.Ledger
		s.standing = theirs.Standing
		s.echo = theirs.Nonce
		s.consents = true
		s.mute = false
		s.peerParts = theirs.Parts
		if theirs.Carried.ID == string(from) && theirs.Carried.Number > s.peerCarried.Number {
			s.peerCarried = theirs.Carried
		}
	})
	if theirs.Standing.Rank != s.standing.Rank { // the report may be a late one
		p.due.Send()
	}
	// A restored peer may be in a pair that has ended. A log that was discarded cannot tell, and only gets its entries
	// back from a peer that has met this host.
	_, isPair := p.current()
	if (!isPair && !p.hasDiscarded()) || !s.Ledger.SamePair(theirs.Ledger) {
		return nil
	}
	defer p.updateLead() // its write must not delay the closing of a gate
	switch {
	case !s.Ledger.LosesTo(theirs.Ledger):
		return p.merge(theirs)
	case group.LeftOut(ruleYield):
		return nil
	case s.active && !p.diskHangs() && s.Ledger.Outbids(p.standing(s), theirs.Standing) && !group.LeftOut(ruleOutbid):
		if p.outbid(theirs) == nil { // with a full disk, the gates must still close
			return nil
		}
	}
	return p.yield(theirs)
}

// merge takes what is new in a ledger that does not win against this host's. The caller must hold p.writing.
func (p *Pairing) merge(theirs pairReport) error {
	s := p.state.Load()
	// The peer had not adopted this host's takeover yet, and may have reached higher terms alone.
	if s.Ledger.Forks != nil {
		p.passTerms(theirs)
	}
	merged := s.Ledger.Merge(theirs.Ledger)
	if merged.Agrees(s.Ledger) && len(merged.Forks) == len(s.Ledger.Forks) {
		return nil
	}
	return p.store(s.with(merged), func(*pairState) {})
}

// Greeting returns what this host says about its pair when a peer connects; the zero value outside a pair.
func (p *Pairing) Greeting() restore.PairGreeting {
	if s, isPair := p.current(); isPair {
		return restore.PairGreeting{Voter: s.Ledger.Voter, Takeover: s.Ledger.Takeover, Discard: s.Discard}
	}
	return restore.PairGreeting{}
}

var errNotYielded = errors.New("one of the two hosts has taken over, and the other has not recorded that yet")

// CheckGreeting refuses a connection for Raft while the two hosts have different takeovers, or one has yet to repair
// its logs (Rule "yield"). Each may have committed entries alone, and Raft, which assumes that committed entries never
// conflict, would mix the two logs.
func (p *Pairing) CheckGreeting(theirs restore.PairGreeting) error {
	if own := p.Greeting(); own.Voter == theirs.Voter && (own != theirs || own.Discard) && !group.LeftOut(ruleYield) {
		return errNotYielded
	}
	return nil
}
