package election

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/internal/rejoin"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/report/event"
)

// The rules of a pair, see docs/design.md, model/pair.pml and mutants.go.
const (
	ruleGive     = "pair: give"
	ruleReceive  = "pair: receive"
	ruleMeet     = "pair: meet"
	ruleTakeOver = "pair: take over"
	ruleYield    = "pair: yield"
	ruleMembers  = "pair: members"
	ruleLapse    = "pair: lapse"
	ruleOneLease = "pair: one lease"
	ruleRelease  = "pair: release"
)

// pairing keeps this host's ledger, and implements [pair.Votes]. pairing_meet.go exchanges the ledger with the peer, and
// each group's [casting] votes by it. Its methods run on every host.
type pairing struct {
	host    *localHost
	started lease.Instant
	due     chan struct{} // asks [pairing.run] for an exchange
	talking atomic.Int32  // the calls of [pairing.run] that have reached the peer, and wait for it

	writing lease.Mutex // held from a decision until it is stored
	mu      sync.Mutex  // orders the replacements of state
	state   atomic.Pointer[pairState]
}

// pairState is replaced, never modified.
type pairState struct {
	storedPair
	active bool // see [pair.Status]

	heard   lease.Instant // the last exchange, in either direction
	theirs  pair.Ledger   // the peer's, from that exchange
	earlier bool          // the peer runs a release without pairs
	whole   lease.Instant // when the last call was sent, if its answer had [pairReport.Whole]; else 0

	tookOver lease.Instant // when this process last did; 0 if never
	reason   string        // and why
	yielded  lease.Instant // when this process last gave up a lease to the peer's takeover; 0 if never
}

// storedPair has a key of its own, which earlier releases leave alone.
type storedPair struct {
	Ledger pair.Ledger              `json:"ledger"`
	Splits map[string]cluster.Split `json:"splits,omitempty"` // not in the history yet, by the ID of the group
	// Discard says that the logs have diverged from those of the ledger's takeover, until the next [Open] has emptied them.
	Discard bool     `json:"discard,omitempty"`
	Keep    []string `json:"keep,omitempty"` // with Discard: except those of these groups, by ID
}

// kept returns the groups whose logs outlast the pending discard.
func (p storedPair) kept() []string {
	if !p.Discard {
		return nil
	}
	return p.Keep
}

func (p storedPair) with(l pair.Ledger) storedPair {
	p.Ledger = l
	return p
}

const keyPair = "vipd/pair"

// loadPair fails on a ledger that it cannot read, since a new one would claim votes that were given away.
func loadPair(st *datadir.Store) (p storedPair, err error) {
	b, err := st.Get([]byte(keyPair))
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil && err.Error() != "not found" { // the text that Raft requires of a store
		return p, hint.New("data directory: read the votes of the pair: "+err.Error(), rejoin.Hint)
	}
	return p, nil
}

func savePair(st *datadir.Store, p storedPair) error {
	b, err := json.Marshal(p)
	if err == nil {
		err = st.Set([]byte(keyPair), b)
	}
	if err != nil {
		return fmt.Errorf("store the votes of the pair: %w", err)
	}
	return nil
}

func newPairing(h *localHost, stored storedPair, cfg Config) *pairing {
	p := &pairing{host: h, started: cfg.Now(), due: make(chan struct{}, 1)}
	p.state.Store(&pairState{storedPair: stored, active: cfg.Resume != nil && cfg.Resume.Paired})
	return p
}

// Pair returns this host's part in its pair.
func (n *Node) Pair() pair.Votes { return n.host.pairing }

// update replaces the state in memory.
func (p *pairing) update(change func(*pairState)) {
	p.mu.Lock()
	next := *p.state.Load()
	change(&next)
	p.state.Store(&next)
	p.mu.Unlock()
}

// store writes to the disk, and only then updates the state. The caller must hold p.writing.
func (p *pairing) store(stored storedPair, change func(*pairState)) error {
	if err := savePair(p.host.cluster.data, stored); err != nil {
		return err
	}
	p.update(func(s *pairState) {
		s.storedPair = stored
		change(s)
	})
	p.announce()
	return nil
}

// announce wakes all that wait for a vote.
func (p *pairing) announce() {
	for _, g := range p.host.logs() {
		g.changed.send()
	}
}

// current returns the state, and whether its ledger is that of the cluster's present voters.
func (p *pairing) current() (*pairState, bool) {
	s := p.state.Load()
	voters, _ := pair.New(p.host.cluster.view.Voters())
	return s, s.Ledger.SamePair(voters)
}

// begin starts a ledger if the cluster's voters are a new pair. The caller must hold p.writing.
func (p *pairing) begin() error {
	first, isPair := pair.New(p.host.cluster.view.Voters())
	if !isPair || p.state.Load().Ledger.SamePair(first) || !slices.Contains(first.Hosts[:], string(p.host.cluster.self)) {
		return nil
	}
	return p.store(storedPair{Ledger: first}, func(s *pairState) { s.active, s.heard, s.theirs = false, p.host.cluster.now(), pair.Ledger{} })
}

// peer returns the other host of a ledger.
func (p *pairing) peer(l pair.Ledger) raft.ServerID {
	return raft.ServerID(l.Other(string(p.host.cluster.self)))
}

// lastContact returns the time of the last sign of the peer, in any group, or else of the start.
func (p *pairing) lastContact(s *pairState) lease.Instant {
	last, peer := max(p.started, s.heard), p.peer(s.Ledger)
	for _, g := range p.host.logs() {
		heard, _ := g.protocol.LastHeard()
		last = max(last, heard, g.protocol.LastAcked(peer))
	}
	return last
}

func (p *pairing) silentFor(s *pairState) time.Duration {
	last := p.lastContact(s)
	return p.host.cluster.now().Sub(last)
}

// keepsNone reports whether the ledger has all votes with the peer.
func (p *pairing) keepsNone(s *pairState) bool {
	return !slices.ContainsFunc(p.host.logs(), func(g *raftGroup) bool { return s.Ledger.Vote(g.group.ID).Keeper == string(g.self) })
}

// fencesFirst is [pair.Status.First]. The own ledger does not show that the peer lacks no vote, since a move may be
// on its way. So the peer must have said so, after this host last led.
func (p *pairing) fencesFirst(s *pairState) bool {
	peer := p.peer(s.Ledger)
	return p.host.cluster.self < peer || s.whole != 0 && s.Ledger.Agrees(s.theirs) && p.keepsNone(s) &&
		!slices.ContainsFunc(p.host.logs(), func(g *raftGroup) bool { return g.protocol.LastAcked(peer) > s.whole })
}

// Silence implements [pair.Votes].
func (p *pairing) Silence() (time.Duration, bool) {
	if s, isPair := p.current(); isPair && !p.host.isRemoved() {
		return p.silentFor(s), true
	}
	return 0, false
}

// Status implements [pair.Votes].
func (p *pairing) Status() pair.Status {
	s, isPair := p.current()
	if !isPair || p.host.isRemoved() {
		return pair.Status{Yielded: p.host.restore().Yielded}
	}
	peer := p.peer(s.Ledger)
	_, m, _ := p.host.cluster.find(string(peer))
	last := p.lastContact(s)
	status := pair.Status{
		Mode: pair.ModeOf(s.Ledger.Voter), Peer: pair.Host{ID: m.ID, Name: m.Name, Address: m.Address},
		Silent: p.host.cluster.now().Sub(last), Contact: int64(last), First: p.fencesFirst(s), Active: s.active, Yielded: p.host.restore().Yielded,
	}
	needsLog := p.host.cluster.casting.lacks() && !p.host.cluster.casting.hasVIPs()
	for _, g := range p.host.logs() {
		lacks := g.casting.lacks()
		if lacks {
			status.Lacks = append(status.Lacks, g.group.Name)
		}
		if me := g.casting.reporter.reported(); (lacks || needsLog) && g.casting.hasVIPs() && me.Able {
			if status.Wants = status.Wants || me.Healthy; !me.Healthy {
				status.LastResort = append(status.LastResort, g.group.Name)
			}
		}
		status.Restarts = status.Restarts || g.protocol.AwaitsLeader()
	}
	status.Lacks = append(status.Lacks, p.lackedDormant(s)...)
	return status
}

// lackedDormant names the dormant groups whose vote is with the peer. A change of members wakes them.
func (p *pairing) lackedDormant(s *pairState) (names []string) {
	n := p.host.cluster
	st := n.machine.State()
	for _, g := range st.Groups {
		if st.Rests(g.ID) && s.Ledger.Vote(g.ID).Keeper != string(n.self) {
			names = append(names, g.Name)
		}
	}
	return names
}

var (
	errPeerAnswers = hint.New("the other host has been in contact since", "see `vipd status`")
	errBehind      = hint.New("this host has not caught up with the other since its log was restored or discarded",
		"start vipd on the other host; if that is lost for good, see `vipd recover --help`")
)

// TakeOver implements [pair.Votes] (Rule "take over").
func (p *pairing) TakeOver(contact int64, reason string) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	n := p.host.cluster
	s, isPair := p.current()
	switch {
	case !isPair || p.host.isRemoved():
		return errors.New("this host is not in a pair")
	case (int64(p.lastContact(s)) > contact || p.silentFor(s) < n.detect()) && !leftOut(ruleTakeOver):
		return errPeerAnswers
	case n.Restored():
		return errBehind
	}
	logs := make(map[string]pair.Log)
	for _, g := range p.host.logs() {
		logs[g.group.ID] = pair.Log{Last: g.position(), Term: g.raft.CurrentTerm(), Leading: g.leading()}
	}
	next := s.with(s.Ledger.TakeOver(string(n.self), logs, time.Now()))
	if err := p.store(next, func(s *pairState) { s.active, s.tookOver, s.reason = true, n.now(), reason }); err != nil {
		return err
	}
	p.host.port.DropAll() // new connections compare the takeovers
	for _, g := range p.host.logs() {
		g.protocol.StandAlone(g.raft, g.log)
	}
	_, m, _ := n.find(string(p.peer(s.Ledger)))
	event.PairTookOver.Warn(n.log, zap.String("member", m.Name), zap.String("reason", reason))
	return nil
}

// Suspend implements [pair.Votes]. The leases that rest on the votes then expire.
func (p *pairing) Suspend() { p.update(func(s *pairState) { s.active = false }) }

// isAlone reports whether this process has taken over, and has not heard of its peer since.
func (p *pairing) isAlone() bool {
	s := p.state.Load()
	return s.heard < s.tookOver
}

// ground returns why this host took over, if term is the first that a group has held since its last holder.
func (p *pairing) ground(last, term uint64) string {
	if s := p.state.Load(); s.Ledger.Takeover.By == string(p.host.cluster.self) && last < s.Ledger.Takeover.Term && term > s.Ledger.Takeover.Term {
		return s.reason
	}
	return ""
}

// position returns the last entry of the log.
func (m *raftGroup) position() (p pair.Position) {
	p.Index, p.Term = m.view.LastEntry()
	return p
}
